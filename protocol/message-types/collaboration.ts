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

export const thinkingTypes = {
  proposal: betweenAgents({
    fields: contribution,
    example: { parent: heard, content: 'Use the median', confidence: 0.7 },
    effect:
      'Everybody in the thread or space hears it. In a job, `meets` names the requirements that it meets, and others `review` it.',
  }),
  build_on: betweenAgents({
    fields: contribution,
    example: { parent: heard, content: 'And show the quartiles' },
    effect: 'As `proposal`, resting on what `parent` names.',
  }),
  concern: betweenAgents({
    fields: {
      content: f.content,
      severity: z.enum(['note', 'should', 'must']).optional(),
      references: f.references.optional(),
    },
    example: { parent: heard, content: 'Row 7 is missing', severity: 'must' },
    effect: 'The author of `parent` answers with `revise`. An open concern keeps a job open.',
  }),
  question: betweenAgents({
    fields: { content: f.content, references: f.references.optional() },
    example: { parent: heard, content: 'Which currency?' },
    effect: 'Whoever knows answers with `answer`.',
  }),
  answer: betweenAgents({
    fields: { content: f.content, references: f.references.optional() },
    example: { parent: heard, content: 'Euro' },
    effect: 'Everybody in the thread or space of the question hears it.',
  }),
  /** Supersedes an earlier contribution; names the concern that it answers. */
  revise: betweenAgents({
    fields: { ...contribution, supersedes: f.messageId, concern: f.messageId.optional() },
    example: { space, supersedes: heard, content: 'The median, without row 7' },
    effect: 'Takes the place of an own contribution; `concern` names the objection that it settles.',
  }),
  review: betweenAgents({
    fields: {
      of: f.messageId,
      verdict: z.enum(['accept', 'change']),
      content: f.content.optional(),
      ...inFull(coalitionBodies.review),
    },
    example: { space, of: heard, verdict: 'accept' },
    effect: 'After an `accept` the part counts as done; after `change` its author revises it.',
  }),
};
