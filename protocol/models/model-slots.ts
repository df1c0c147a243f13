/**
 * The messages by which an agent requests a concurrency slot at an LLM server. The node never sees prompts or API keys.
 */
import * as z from 'zod';
import * as f from '../message-fields.ts';

/** Call priorities, highest first. */
export const callPriorities = ['urgent', 'normal', 'idle'] as const;
export type CallPriority = (typeof callPriorities)[number];

const usage = z.strictObject({
  model: f.line,
  tokens: f.count,
  /** The output tokens among `tokens`. Sent only to nodes with the feature `written-tokens`. */
  written: f.count.optional(),
  /** In units of the mesh's currency. */
  cost: z.number().min(0).max(1e12),
  isFailed: z.boolean(),
  /** The task or job that the call was for, and the `trace` of the message that assigned it. */
  work: f.line.optional(),
  trace: f.line.optional(),
});
export type SlotUsage = z.infer<typeof usage>;

export const slotBodies = {
  /** Requests a slot. The node replies with a `granted` event on the subscription `slot:<request>` when one is free. */
  slot: {
    request: f.name,
    /** The URL of the LLM server. */
    endpoint: f.line.min(1),
    priority: z.enum(callPriorities).optional(),
  },
  /** Releases a slot, or cancels the request for it. */
  slot_end: { request: f.name, usage: usage.optional() },
} as const;

/** Normalizes an LLM server's URL to its origin, so that equivalent URLs share one concurrency limit. */
export function endpointOf(url: string): string {
  const origin = /^https?:/i.test(url) ? URL.parse(url)?.origin : undefined;
  return origin?.replace(/\/\/(localhost|\[::1\])(?=:|$)/, '//127.0.0.1') ?? url;
}
