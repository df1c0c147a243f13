/** What a lead without research tools can rest its answer on. */

import { fitMin } from '../../../../client/internal.ts';
import type { Evidence } from '../../../../protocol/job/messages.ts';
import { oneLine } from '../../../../protocol/models/fence.ts';
import { citePassage } from '../../../documents/client/index.ts';
import { readAttachments } from './attachments.ts';
import { type Member, teamOf } from './member.ts';
import { findFurtherPassages } from './prompts.ts';

/**
 * True if the lead answers only from documents, no document matches, and no member fits the request otherwise. An LLM
 * could then only guess.
 */
export function isNotFound(member: Member, evidence: readonly Evidence[]): boolean {
  const { bids, conversation, vote } = teamOf(member);
  const { documents, tools = [], search, memory } = member.init;
  const { files, context } = member.job.space.view();
  const hasOtherMeans = tools.length + files.length + evidence.length > 0 || search === true;
  return (
    documents !== undefined &&
    !hasOtherMeans &&
    (conversation ?? vote ?? memory ?? context.known) === undefined &&
    bids.every(({ fit, knowledge }) => Math.max(fit, knowledge) < fitMin)
  );
}

/** The lead's own passages and the attached files, as further sources. `texts` includes passages that must not leave. */
export async function listFurtherSources(member: Member, given: readonly Evidence[]) {
  const { job, init } = member;
  const found = await findFurtherPassages(member, job.space.view().goal);
  const own = found
    .map((passage) => ({
      by: job.agent.name,
      place: citePassage(passage),
      text: init.documents?.share === 'passages' ? passage.text : '',
    }))
    .filter(({ by, place }) => !given.some((passage) => passage.by === by && passage.place === place));
  // A list of sources without the attachments would suggest that the answer came from the other sources alone.
  const isShared = ({ text }: Evidence) => teamOf(member).passages?.some((passage) => passage.text === text);
  const isListed = (found.length > 0 || given.some(isShared)) && !given.some(({ by }) => by === 'attached');
  const attached = (isListed ? await readAttachments(member) : [])
    .filter((block) => typeof block !== 'string')
    .slice(0, 8)
    .map(({ label }) => ({ by: 'attached', place: oneLine(label.replace(/^file /, ''), 200), text: '' }));
  return { sources: [...own, ...attached], texts: found.map(({ text }) => text) };
}
