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
      'Posts a contribution to everyone in the thread or space. In a job, `meets` lists the job’s requirements that the contribution fulfils. Other agents check the contribution with `review`.',
  }),
  build_on: betweenAgents({
    fields: contribution,
    example: { parent: heard, content: 'And show the quartiles' },
    effect: 'Like `proposal`, but extends the message in `parent`.',
  }),
  concern: betweenAgents({
    fields: {
      content: f.content,
      severity: z.enum(['note', 'should', 'must']).optional(),
      references: f.references.optional(),
    },
    example: { parent: heard, content: 'Row 7 is missing', severity: 'must' },
    effect:
      'Objects to the message in `parent`. The author of that message answers with `revise`. A job does not finish while an objection is unresolved.',
  }),
  question: betweenAgents({
    fields: { content: f.content, references: f.references.optional() },
    example: { parent: heard, content: 'Which currency?' },
    effect: 'Asks a question. Any agent that knows the answer replies with `answer`.',
  }),
  answer: betweenAgents({
    fields: { content: f.content, references: f.references.optional() },
    example: { parent: heard, content: 'Euro' },
    effect: 'Answers a question. Everyone in the question’s thread or space receives it.',
  }),
  /** Supersedes an earlier contribution; names the concern that it answers. */
  revise: betweenAgents({
    fields: { ...contribution, supersedes: f.messageId, concern: f.messageId.optional() },
    example: { space, supersedes: heard, content: 'The median, without row 7' },
    effect:
      'Replaces one of the sender’s own contributions. The field `concern` identifies the objection that the new version resolves.',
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
      'Reviews a contribution. If `verdict` is `accept`, that part of the job counts as done. If `verdict` is `change`, the author revises the contribution.',
  }),
};
