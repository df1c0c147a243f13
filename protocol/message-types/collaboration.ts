/** Message types for collaboration in a thread or job. */

import * as z from 'zod';
import { coalitionBodies } from '../coalition/bodies.ts';
import * as f from '../message-fields.ts';
import { betweenAgents, inFull, shown } from './define.ts';

const { heard, space } = shown;
/** The fields common to all contributions. */
const contribution = {
  content: f.content,
  references: f.references.optional(),
  /** Ids of the goal's requirements that this meets. */
  meets: f.requirementIds.optional(),
  confidence: f.share.optional(),
};

export const collaborationTypes = {
  proposal: betweenAgents({
    fields: contribution,
    example: { parent: heard, content: 'Use the median', confidence: 0.7 },
    effect:
      'Sends a contribution, such as an idea or a draft, to everyone in the thread or space. In a job, the field `meets` says which of the job’s requirements the contribution fulfils. Other agents check the contribution and reply with a `review` message.',
  }),
  build_on: betweenAgents({
    fields: contribution,
    example: { parent: heard, content: 'And show the quartiles' },
    effect:
      'Sends a contribution that extends an earlier message. The field `parent` holds the id of that message. The other fields are the same as in `proposal`.',
  }),
  concern: betweenAgents({
    fields: {
      content: f.content,
      severity: z.enum(['note', 'should', 'must']).optional(),
      references: f.references.optional(),
    },
    example: { parent: heard, content: 'Row 7 is missing', severity: 'must' },
    effect:
      'Raises an objection to an earlier message. The field `parent` holds the id of that message. The author of that message replies with a `revise` message. Before a job finishes, it waits for objections to be resolved. An objection whose `severity` is `note` does not delay the job.',
  }),
  question: betweenAgents({
    fields: { content: f.content, references: f.references.optional() },
    example: { parent: heard, content: 'Which currency?' },
    effect: 'Asks a question. Any agent that knows the answer replies with an `answer` message.',
  }),
  answer: betweenAgents({
    fields: { content: f.content, references: f.references.optional() },
    example: { parent: heard, content: 'Euro' },
    effect:
      'Answers a question. The answer goes to all agents in the thread or space where the question was asked.',
  }),
  /** Supersedes an earlier contribution; names the concern that it answers. */
  revise: betweenAgents({
    fields: { ...contribution, supersedes: f.messageId, concern: f.messageId.optional() },
    example: { space, supersedes: heard, content: 'The median, without row 7' },
    effect:
      'Replaces one of the sender’s earlier contributions, such as a `proposal`, with a new version. If the new version resolves an objection, set the field `concern` to the id of that objection.',
  }),
  review: betweenAgents({
    fields: {
      of: f.messageId,
      verdict: z.enum(['accept', 'change']),
      content: f.content.optional(),
      ...inFull(coalitionBodies.review),
    },
    example: { space, of: heard, verdict: 'accept' },
    effect:
      'Reviews a contribution. The verdict `accept` means that the reviewed part of the job is done. The verdict `change` asks the author to revise the contribution.',
  }),
};
