/** The message metadata that a node records for timelines and for the `why` command. */

import { voteOnlyMark } from '../../../protocol/crowds.ts';
import { fieldsOf } from '../../../protocol/fields-of.ts';
import { isDid } from '../../../protocol/identity/did.ts';
import { readPooling } from '../../../protocol/job/pooling.ts';
import { readRecordPart } from '../../../protocol/job/record.ts';
import { contentOf } from '../../../protocol/message-types/content-of.ts';
import type { Envelope } from '../../../protocol/messages.ts';
import { cutText } from '../../../protocol/text/cut-text.ts';

/** Returns a message's type, sender and causal references, and a short excerpt of its content. */
export function describeMessage(envelope: Envelope): Readonly<Record<string, unknown>> {
  const given = contentOf(envelope);
  const isRecord = (readRecordPart(envelope) ?? readPooling(envelope)) !== undefined;
  const content = isRecord ? 'The record of a job' : given;
  const excerpt = typeof content === 'string' || content === undefined ? content : JSON.stringify(content);
  const references = 'references' in envelope ? envelope.references : undefined;
  const { type, id: message, from, name, space, parent, at } = envelope;
  const { supersedes, concern, of, task } = envelope as Readonly<Record<string, unknown>>;
  const isFormCheck =
    envelope.type === 'review' && envelope.verdict === 'accept' && envelope.ext?.judged !== true;
  // `ext.for` is the sender's unverified claim, so a reader must show the sender too.
  const postedFor: unknown = fieldsOf(envelope.ext?.for).agent;
  return {
    type,
    message,
    from,
    name,
    space,
    thread: envelope.thread,
    parent,
    at,
    references,
    supersedes,
    concern,
    of,
    task,
    ...(envelope.ext?.[voteOnlyMark] === true && { isVoteOnly: true }),
    ...(isFormCheck && { isFormCheck }),
    ...(typeof postedFor === 'string' && isDid(postedFor) && { postedFor }),
    excerpt: excerpt && cutText(excerpt, 160),
  };
}
