/**
 * How a batch is stored. It is one task of `@flows`. The task's files hold the inputs, each input that has begun has one
 * record, and the owner's latest note says whether the batch is cancelled or retried.
 */

import * as z from 'zod';
import type { CallKeeper, QueueLink, SkillContract } from '../../client/internal.ts';
import { readSpending, type Spending } from '../../protocol/budget/spending.ts';
import { readUtf8 } from '../../protocol/bytes.ts';
import { parseJsonExactly, parseJsonObject } from '../../protocol/json.ts';
import type { FileReference } from '../../protocol/messages.ts';
import type { Bill } from '../../protocol/models/bill.ts';
import type { Spent } from '../../protocol/models/thinking.ts';
import { credentialSchema } from '../../protocol/privacy/index.ts';
import { type QueueWith, restoredNote, type TaskPayload } from '../../protocol/queue/requests.ts';
import type { TaskNote } from '../../protocol/queue/task-record.ts';
import type { BatchPace } from './batch-pace.ts';

/** Workflows have format 1. */
export const batchFormat = 2;

export const batchLimits = {
  inputsMax: 100_000,
  /** The inputs of one file. A runner holds one file in memory, and a task has at most 256. */
  inputsOfFile: 500,
  bytesMax: 256 * 2 ** 20,
  concurrencyMax: 50_000,
} as const;

const limit = z.number().positive().optional();

export const batchOrderForm = z.object({
  format: z.literal(batchFormat),
  skill: z.string(),
  environment: z.string(),
  count: z.int().min(1).max(batchLimits.inputsMax),
  /** The inputs that have the result of an earlier batch. */
  reusedCount: z.int().min(0).optional(),
  concurrency: z.int().min(1).max(batchLimits.concurrencyMax),
  /** Nobody has chosen `concurrency`, so it is only where the batch begins. */
  grows: z.boolean().optional(),
  budget: z.strictObject({ calls: limit, tokens: limit, cost: limit }).optional(),
  /** The batches of one owner that name the same ledger have one budget, which each of them states. @default its own */
  ledger: z.string().optional(),
  timeoutMs: z.int().positive().optional(),
  /** The user has named the batch, so the keepers keep it until it is deleted. */
  isNamed: z.boolean().optional(),
  /** At its start, the skill was neither read-only nor idempotent. */
  hasEffects: z.boolean().optional(),
  /** With these, an audience sees the batch's owner. */
  mandates: z.object({ skill: credentialSchema, state: credentialSchema.optional() }).optional(),
  /**
   * The batch is a shard of `run`, where its first input has the number `first`. With `key`, the shard continues
   * the stored calls of that runner's key.
   */
  shard: z.object({ run: z.string(), first: z.int(), key: z.string().optional() }).optional(),
});
export type BatchOrder = Omit<z.infer<typeof batchOrderForm>, 'budget'> & {
  readonly budget?: Spending | undefined;
};

/** An item of a file of inputs. */
export interface StoredInput {
  readonly input: unknown;
  readonly key?: string | undefined;
  /** Values that appear in the input's result. The skill does not get them. */
  readonly kept?: Readonly<Record<string, unknown>> | undefined;
  /** With `repeat`: which sample of its input this is, from 1. */
  readonly sample?: number | undefined;
  /** In a shard that repeats an input: its number in the run, and what its earlier shards have recorded. */
  readonly origin?: ({ readonly number: number } & Pick<InputRecord, 'tries' | 'bill'>) | undefined;
  /** The runner records this result, and makes no call. */
  readonly reused?: (ReusedResult & Pick<InputRecord, 'ms'> & { readonly output: unknown }) | undefined;
}

export interface ReusedResult {
  /** The id of the batch that has made the call. */
  readonly from: string;
  /** What the earlier batch paid for this result. */
  readonly bill?: Bill | undefined;
}

/** `unknown`: its call has begun and has no outcome, so it may have acted. */
export const inputStates = ['waiting', 'running', 'done', 'failed', 'unknown'] as const;
export type InputState = (typeof inputStates)[number];

export interface InputRecord {
  readonly state: InputState;
  /** Increases with each record of the input. */
  readonly serial: number;
  /** The `round` in which it was written. */
  readonly round: number;
  /** The calls that have ended. */
  readonly tries: number;
  readonly error?: string | undefined;
  readonly traceId?: string | undefined;
  /** For a skill with a state: the id of the stored call. */
  readonly call?: string | undefined;
  readonly ms?: number | undefined;
  /** Of all its tries. */
  readonly bill?: Bill | undefined;
  /** The amount that counts against the budget beyond the bill, because a try has not stated its whole usage. */
  readonly forfeited?: Spending | undefined;
  /** The try that is under way. The state is then `running`, or `waiting` if the input is safe to repeat. */
  readonly open?: OpenTry | undefined;
  /** Its outcome is unknown, but it is safe to repeat. */
  readonly isSafe?: boolean | undefined;
  /** The number of workers that were lost while they had this input. */
  readonly lostCount?: number | undefined;
  /** Set if the input failed through no fault of its own: the number of inputs that were done at that time. */
  readonly faultAt?: number | undefined;
}

export interface OpenTry {
  readonly name: string;
  readonly startedAt: number;
  /** Absent if its worker keeps no calls. */
  readonly keeper?: CallKeeper | undefined;
  /** What counts as used if the try never reports again. */
  readonly ceiling?: Spending | undefined;
  /** The part of the record's bill that this try has reported. */
  readonly bill?: Bill | undefined;
}

export interface BatchCheckpoint {
  /** Every runner uses this key, so that stored calls find their accounts again. */
  readonly key: string;
  readonly startedAt?: number | undefined;
  /** Release 0.13.0 has no leases in its records, and stores here the most that has been spent. */
  readonly ceiling: Spent;
  /** The amount that a runner of release 0.13.0 may have spent beyond the bill. */
  readonly forfeited?: Spending | undefined;
  /**
   * Spending that the ledgers of shared models show and the records do not: the calls of lost workers, and
   * cancelled calls.
   */
  readonly unrecorded?: Spent | undefined;
}

export interface BatchPause {
  /**
   * `budget`: its own. `model`: an account behind its LLM calls. `service`: a model or the mesh is unavailable.
   * `worker`: no agent takes its calls. `failures`: many in a row. `store`: its outputs cannot be stored.
   * `restore`: the keepers have returned to a backup. `feeder`: no process feeds its shards.
   */
  readonly cause: 'budget' | 'model' | 'service' | 'worker' | 'failures' | 'store' | 'restore' | 'feeder';
  readonly reason: string;
  /** When the account's budget starts again, in Unix ms. */
  readonly resetsAt?: number | undefined;
  /** The number of pauses with this cause in a row. */
  readonly count: number;
}

export interface ErrorGroup {
  readonly error: string;
  readonly count: number;
  /** The lowest number of an input with this error. */
  readonly first: number;
}

/** The limit that keeps a running batch from being faster. `option`: its own `concurrency`, or the default of 16. */
export type BatchLimit =
  'servers' | 'outage' | 'growth' | 'workers' | 'rate' | 'budget' | 'option' | 'inputs';

/** The running inputs that a progress names. */
export const slowestMax = 20;

/** The progress of the task. */
export interface BatchProgress {
  readonly round: number;
  readonly counts: Readonly<Record<InputState, number>>;
  readonly bill?: Bill | undefined;
  /** The part of the budget that lost workers may have spent beyond the bill. */
  readonly forfeited?: Spending | undefined;
  /** The most frequent errors. */
  readonly errors: readonly ErrorGroup[];
  /** No input with a lower number waits. */
  readonly firstWaiting?: number | undefined;
  readonly pace?: BatchPace | undefined;
  readonly perSecond?: number | undefined;
  readonly limit?: BatchLimit | undefined;
  /** The inputs that may run at once now. */
  readonly window?: number | undefined;
  /** The running inputs that wait for a person or sleep, and so do not count against the window. */
  readonly parkedCount?: number | undefined;
  /** The running inputs that began first. */
  readonly slowest?: readonly { readonly number: number; readonly startedAt: number }[] | undefined;
  readonly pause?: BatchPause | undefined;
  readonly isCancelled?: boolean | undefined;
}

/** The owner's latest instructions for the batch. */
export interface BatchWish {
  /** Increases with each retry. The inputs that have failed in an earlier round are called again. */
  readonly round: number;
  /** The latest round that repeats the inputs which may have acted. */
  readonly forcedRound: number;
  readonly isCancelled: boolean;
  /** The keepers have returned to a backup, and no retry has been forced since. */
  readonly isRestored: boolean;
  readonly budget: Spending;
  /** Replaces the concurrency in the batch's order. */
  readonly concurrency?: number | undefined;
}

/** The note of a retry has the whole wish, beside the whole budget. */
const retryForm = z.object({
  isForced: z.boolean().optional(),
  forcedRound: z.int().optional(),
  concurrency: batchOrderForm.shape.concurrency.optional(),
});

export function writeRetry(
  earlier: BatchWish,
  changes: Pick<BatchOrder, 'budget'> & Pick<BatchWish, 'concurrency'>,
  isForced: boolean,
): string {
  const { forcedRound, budget, concurrency } = earlier;
  return JSON.stringify({
    ...budget,
    ...changes.budget,
    concurrency: changes.concurrency ?? concurrency,
    isForced,
    forcedRound,
  });
}

export function readWish(notes: readonly TaskNote[], order: Pick<BatchOrder, 'budget'>): BatchWish {
  const retry = notes.find(({ about }) => about === 'retry');
  const cancel = notes.find(({ about }) => about === 'cancel');
  const stated = retry?.text ? parseJsonObject(retry.text) : undefined;
  const round = retry?.number ?? 0;
  const {
    isForced,
    forcedRound = 0,
    concurrency,
  } = retryForm.safeParse(stated?.ok && stated.value).data ?? {};
  const latestForced = isForced ? round : forcedRound;
  return {
    round,
    concurrency,
    forcedRound: latestForced,
    isRestored: notes.some(({ about, number }) => about === restoredNote && number > latestForced),
    isCancelled: (cancel?.number ?? 0) > round,
    budget: stated?.ok ? readSpending(stated.value) : (order.budget ?? {}),
  };
}

export const hasEffects = ({ readOnly, idempotent }: SkillContract) => !readOnly && !idempotent;

export const hasFailed = ({ state }: Pick<InputRecord, 'state'>) => state === 'failed' || state === 'unknown';

/** A retry writes no record, so a failure of an earlier round stands for a waiting input. */
export function applyRound(record: InputRecord, { round, forcedRound }: BatchWish): InputRecord {
  const mayHaveActed = record.state === 'unknown' && !record.isSafe;
  const isRepeated = hasFailed(record) && record.round < (mayHaveActed ? forcedRound : round);
  return isRepeated ? { ...record, state: 'waiting', lostCount: undefined, faultAt: undefined } : record;
}

/** Inputs count from 1. Their records sort in that order. */
export const stepOf = (number: number) => String(number).padStart(6, '0');

/** The output is JSON text. A long one is a file. */
export async function packRecord(
  link: QueueLink,
  record: InputRecord,
  output?: string,
): Promise<TaskPayload> {
  const { value, long } = await link.pack(output);
  return { value: JSON.parse(JSON.stringify({ ...record, output: value })), long };
}

export interface ReadRecord {
  readonly number: number;
  readonly record: InputRecord;
  readOutput(): Promise<unknown>;
}

export async function* readRecords(link: QueueLink, terms: QueueWith<'history'>): AsyncGenerator<ReadRecord> {
  for await (const { step, value, long } of link.page<TaskPayload & { step: string }>('history', terms)) {
    const { output, ...record } = value as InputRecord & { readonly output?: string };

    async function readOutput(): Promise<unknown> {
      const text = await link.unpack<string | undefined>({ value: output, long });
      return text === undefined ? undefined : parseJsonExactly(text);
    }
    yield { number: Number(step), record, readOutput };
  }
}

/** Returns a function that reads an input by its number. It keeps the latest file. */
export function openInputs(agent: QueueLink['agent'], files: readonly FileReference[]) {
  let latest: { readonly at: number; readonly inputs: Promise<readonly StoredInput[]> } | undefined;
  const load = async (at: number) => parseJsonExactly(readUtf8(await agent.blobs.get(files[at]!))!) as never;

  return async (number: number): Promise<StoredInput> => {
    const at = Math.floor((number - 1) / batchLimits.inputsOfFile);
    if (latest?.at !== at) latest = { at, inputs: load(at) };
    return (await latest.inputs)[(number - 1) % batchLimits.inputsOfFile]!;
  };
}
