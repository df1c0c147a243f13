/** How an agent takes turns with the others of its node at a model server. The node sees no prompt and no key. */
import * as z from 'zod';
import * as f from './message-fields.ts';

/** The most pressing first. */
export const callPriorities = ['urgent', 'normal', 'idle'] as const;
export type CallPriority = (typeof callPriorities)[number];

const usage = z.strictObject({
  model: f.line,
  tokens: f.count,
  /** Those of them that the model wrote. Only to nodes with the feature `written-tokens`. */
  written: f.count.optional(),
  /** In units of the mesh's currency. */
  cost: z.number().min(0).max(1e12),
  isFailed: z.boolean(),
  /** The task or job that the call was for, and the `trace` of the message that gave it. */
  work: f.line.optional(),
  trace: f.line.optional(),
});
export type SlotUsage = z.infer<typeof usage>;

export const slotBodies = {
  /** Answered by the event `granted` under the subscription `slot:<request>`, when it is the agent's turn. */
  slot: {
    request: f.name,
    /** The address of the model server. */
    endpoint: f.line.min(1),
    priority: z.enum(callPriorities).optional(),
  },
  /** Give a slot back, or stop waiting for it. */
  slot_end: { request: f.name, usage: usage.optional() },
} as const;

/** One name for one server, however its address is written. */
export function endpointOf(url: string): string {
  const origin = /^https?:/i.test(url) ? URL.parse(url)?.origin : undefined;
  return origin?.replace(/\/\/(localhost|\[::1\])(?=:|$)/, '//127.0.0.1') ?? url;
}
