/** The bodies of a handoff's messages, as raw zod shapes for the message table. */
import * as z from 'zod';
import { amountSchema } from '../budget/amount.ts';
import { didField, fencingField, taskField } from '../contract-net/bodies.ts';
import * as f from '../message-fields.ts';

const contextEntrySchema = z.strictObject({
  tags: z.array(f.line).max(32),
  audience: z.enum(['any', 'team', 'private']),
  content: f.content,
});

/** Maximum number of handoffs of one task, as recommended in the literature on agent design patterns. */
export const handoffsMax = 10;

const handoffKey = { task: taskField, handoff: taskField };

export const handoffBodies = {
  /** Offers the task. The sender remains responsible for it until it confirms the handoff. */
  handoff: {
    ...handoffKey,
    content: f.content,
    /** True if `entries` is the sender's full context, and false if it was filtered by relevance. */
    full: z.boolean(),
    entries: z.array(contextEntrySchema).max(256),
    /** Everyone who has held the task, oldest first, the sender last. */
    path: z
      .array(didField)
      .min(1)
      .max(handoffsMax + 1),
    fencing: fencingField,
    grant: amountSchema,
    /** Without an answer by then the sender takes the task back. */
    answerBy: f.unixMs,
  },
  /** `accept` or `refuse` from the receiver; then `confirm` from the sender, or `rollback` from either side. */
  handoff_response: {
    ...handoffKey,
    answer: z.enum(['accept', 'refuse', 'confirm', 'rollback']),
    reason: f.line.optional(),
  },
} as const;
