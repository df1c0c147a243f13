/** The two calls with which a requester pools what agents know. `README.md` specifies them. */
import * as z from 'zod';
import { fieldsOf } from '../fields-of.ts';
import * as f from '../message-fields.ts';
import { factsMax, pooledFactSchema, spendingSchema } from './messages.ts';

export const poolingSkills = { match: 'amp:match', facts: 'amp:facts' } as const;
export const questionCharsMax = 8_000;
export const factCharsMax = 2_000;
/** The most facts in one reply. */
export const sharedMax = 6;

const factText = z.string().min(1).max(factCharsMax);
const factTexts = z.array(factText).max(factsMax);

/** The input of `amp:match`. The output is a score for each clue, or for the question if there is no clue. */
export const matchCallSchema = z.object({
  question: z.string().max(questionCharsMax),
  clues: factTexts,
  /** The facts that the agent has given in this job. */
  own: factTexts,
});
export type MatchCall = z.infer<typeof matchCallSchema>;
export const matchReplySchema = z.array(z.number().min(0)).max(factsMax);

/** The input of `amp:facts`. Its clues are all facts of the other agents. */
export const factsCallSchema = matchCallSchema.extend({ job: f.messageId, budget: spendingSchema });
export type FactsCall = z.infer<typeof factsCallSchema>;

export const factsReplySchema = z.object({
  facts: z
    .array(
      z.object({
        text: factText,
        place: z.string().max(1_000).optional(),
        /** The position of the clue that it contradicts. */
        disputes: z.int().min(0).optional(),
      }),
    )
    .max(sharedMax),
  spent: spendingSchema,
  /** Why the agent could not choose its facts. */
  problem: z.string().max(1_000).optional(),
  /** The agent has tools, a memory or documents that this reply has not used. A lead may still ask it. */
  hasMore: z.boolean().optional(),
});
export type FactsReply = z.infer<typeof factsReplySchema>;

const poolingSchema = z.object({
  facts: z.array(pooledFactSchema).max(factsMax),
  /** The holders that are being asked, each with the position of the fact that led to it. */
  asking: z.array(z.object({ name: z.string().max(64), clue: z.int().min(0).optional() })).max(factsMax),
});
/** The state of a job's pooling. The requester sends it to its own node, as the `pooling` of a note in the job's record. */
export type Pooling = z.infer<typeof poolingSchema>;

export function readPooling({ type, content }: { readonly type: string; readonly content?: unknown }) {
  const { pooling } = fieldsOf(content);
  return type === 'progress' && pooling !== undefined ? poolingSchema.safeParse(pooling).data : undefined;
}
