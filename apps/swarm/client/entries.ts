/** What a swarm search writes to the knowledge graph. Each entry is the JSON value of one signed claim. */
import * as z from 'zod';
import { sha256 } from '../../../client/internal.ts';
import type { Did } from '../../../protocol/brand.ts';
import { toHex, utf8 } from '../../../protocol/bytes.ts';

/** A frame of the graph holds 32 KiB. */
export const entryBytesMax = 30_000;
export const textCharsMax = 600;
export const outputCharsMax = 1_500;
export const parentsMax = 8;
export const startId = 'start';

const id = z.string().regex(/^\w{1,32}$/);
const text = z.string().max(textCharsMax);
const output = z.string().max(outputCharsMax);
const amount = z.number().min(0).exactOptional();
export const spendingSchema = z.object({ tokens: amount, cost: amount, calls: amount });

export const termsSchema = z.object({
  format: z.literal(1),
  nonce: z.string(),
  title: z.string(),
  problem: z.string(),
  goal: z.enum(['minimize', 'maximize']),
  exact: z.boolean(),
  data: z.unknown().optional(),
  start: z.unknown(),
  startScore: z.number(),
  startOutput: output.optional(),
  /** `false`: the score does not depend on a machine's speed or load. */
  timing: z.boolean().optional(),
  thorough: z.boolean().optional(),
  minGain: z.number().min(0).optional(),
  minGainShare: z.number().min(0).optional(),
  endsAt: z.number(),
  attempts: z.number().optional(),
  target: z.number().optional(),
  budget: spendingSchema.optional(),
  byzantine: z.boolean().optional(),
  /** The earlier search whose attempts and verdicts it inherits. */
  continues: id.optional(),
  /** How long others wait for a verifier that has won a bid. */
  leaseMs: z.number().min(1_000).max(86_400_000),
});

export const entrySchema = z.discriminatedUnion('kind', [
  z.object({
    kind: z.literal('attempt'),
    nonce: z.string(),
    worker: text,
    parents: z.array(id).min(1).max(parentsMax),
    idea: text,
    lesson: text.optional(),
    direction: text.optional(),
    strategy: text.optional(),
    /** The earlier attempt that this one combines or repairs. */
    source: id.optional(),
    candidate: z.unknown().optional(),
    /** On the scale of `startScore`, whatever the speed of the author's machine. A failed attempt has none. */
    score: z.number().optional(),
    failure: text.optional(),
    diff: z.string().optional(),
    /** The end of what the scorer, or a failed test, printed. */
    output: output.optional(),
    isMerge: z.boolean().optional(),
    spent: spendingSchema.optional(),
  }),
  z.object({ kind: z.literal('bid'), attempt: id, nonce: z.string() }),
  z.object({
    kind: z.literal('verdict'),
    attempt: id,
    against: id,
    /** `false`: the author's score is wrong. `unable`: the verifier could not measure, which says nothing about the attempt. */
    outcome: z.enum(['confirmed', 'no-gain', 'invalid', 'false', 'unable']),
    score: z.number().optional(),
    reason: text.optional(),
  }),
  z.object({
    kind: z.literal('member'),
    session: z.string(),
    phase: z.enum(['working', 'verifying', 'left']),
  }),
  z.object({ kind: z.literal('end'), reason: z.enum(['cancelled', 'budget', 'target', 'concluded']) }),
]);

export type SwarmTerms = z.infer<typeof termsSchema>;
export type Entry = z.infer<typeof entrySchema>;
export type EntryOf<Kind> = Extract<Entry, { kind: Kind }>;

export interface Origin {
  /** A hash of the author and the content, so that a rewritten claim inherits no verdict. */
  readonly id: string;
  readonly author: Did;
  /** The node through which it was written, as that node states. */
  readonly node: string;
  readonly at: number;
}

export function hashOf(...parts: readonly string[]): string {
  return toHex(sha256(utf8(parts.join('\n')))).slice(0, 32);
}

export function parseValue<Value>(schema: z.ZodType<Value>, json: unknown): Value | undefined {
  try {
    return schema.parse(JSON.parse(json as string));
  } catch {
    // Any agent can write any claim.
    return undefined;
  }
}
