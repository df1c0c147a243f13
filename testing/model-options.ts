/** The options of `mesh.shareModel`. */
import * as z from 'zod';
import { aFunction } from '../client/define/index.ts';

const count = z.int().positive().optional();
const rate = z.number().positive().optional();
const dollars = z.number().min(0);
const limit = z.strictObject({ tokens: count, cost: dollars.optional() });

export const modelOptions = {
  node: z.int().optional(),
  model: z.string().min(1).max(200).optional(),
  reply: z.union([z.string(), z.number().min(1), aFunction]).optional(),
  slots: count,
  tokensPerSecond: rate,
  promptTokensPerSecond: rate,
  cacheTokens: count,
  window: count,
  streamIntervalMs: rate,
  callsPerMinute: rate,
  price: z.strictObject({ in: dollars, out: dollars, cacheRead: dollars.optional() }).optional(),
  hosted: z.boolean().optional(),
  concurrency: z.int().min(1).max(1_000).optional(),
  budget: z.union([limit, z.literal('none')]).optional(),
  personBudget: limit.optional(),
};
