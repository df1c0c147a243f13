/** Reads a stored batch: its state, its inputs with their results, and how it differs from another. */

import type { Agent } from '../../client/connection/index.ts';
import type { QueueLink } from '../../client/internal.ts';
import type { Spending } from '../../protocol/budget/spending.ts';
import type { TaskRecord, TaskShown } from '../../protocol/queue/task-record.ts';
import { BatchTally } from './batch-tally.ts';
import type { ShardsShown } from './shards/stored-shards.ts';
import {
  applyRound,
  type BatchOrder,
  type BatchPause,
  type BatchProgress,
  type BatchWish,
  type InputRecord,
  type InputState,
  openInputs,
  type ReadRecord,
  type ReusedResult,
  readRecords,
  readWish,
  type StoredInput,
  stepOf,
} from './stored-batch.ts';

export interface BatchShown
  extends Omit<BatchOrder, 'format' | 'budget' | 'mandates'>,
    Omit<BatchProgress, 'round' | 'pause'> {
  /** The limits in force, after any retry. */
  readonly budget: Spending;
  /** `untilAt` is absent if only the owner can end the pause. */
  readonly pause?: (BatchPause & { readonly untilAt?: number | undefined }) | undefined;
  /** The estimated time until its last input ends. */
  readonly leftMs?: number | undefined;
  /** The time of its latest retry. */
  readonly retriedAt?: number | undefined;
  /** Set for a run of shards. The run's `count` and `counts` then cover only the inputs that were read so far. */
  readonly shards?: ShardsShown | undefined;
}

type InnerField = 'open' | 'forfeited' | 'isSafe' | 'lostCount' | 'faultAt';

export interface BatchInput
  extends Omit<StoredInput, 'reused'>,
    Omit<InputRecord, 'serial' | 'round' | InnerField> {
  /** Counts from 1. */
  readonly number: number;
  readonly output?: unknown;
  readonly reused?: ReusedResult | undefined;
}

export interface ListInputsInit {
  /** Begins with the input after this number. */
  readonly after?: number | undefined;
  /** Lists only the inputs in these states. */
  readonly states?: readonly InputState[] | undefined;
}

/** A skill filters an input out by returning null. */
export const isNullResult = ({ state, output }: BatchInput) => state === 'done' && output === null;

export async function* withoutNulls(inputs: AsyncIterable<BatchInput>): AsyncGenerator<BatchInput> {
  for await (const input of inputs) if (!isNullResult(input)) yield input;
}

/** Whether a pause ends as soon as a worker, a model, a feeder or free space is back. */
export const passesByItself = ({ cause }: BatchPause) =>
  ['worker', 'service', 'store', 'feeder'].includes(cause);

/** Whether only the owner can end a pause. */
export const needsOwner = ({ cause }: BatchPause) => cause === 'budget' || cause === 'restore';

/** A pause holds only until the owner has answered it, or a runner has the batch again. */
export function readPause({ state, dueAt, notes = [], progress }: TaskRecord): BatchShown['pause'] {
  const { pause, round } = (progress ?? {}) as Partial<BatchProgress>;
  const wish = readWish(notes, {});
  if (pause === undefined || wish.isCancelled) return undefined;
  // A retry makes no room.
  if (wish.round !== round && pause.cause !== 'store') return undefined;
  if (state === 'working') return passesByItself(pause) ? pause : undefined;
  return state === 'waiting' ? { ...pause, untilAt: needsOwner(pause) ? undefined : dueAt } : undefined;
}

export async function showBatch(link: QueueLink, task: TaskShown): Promise<BatchShown> {
  const { format: _format, mandates: _mandates, ...order } = await link.unpack<BatchOrder>(task.input);
  const wish = readWish(task.notes ?? [], order);
  const told = task.progress as BatchProgress | undefined;
  // A runner that was stopped from outside has left no last report, and a retry changes the counts.
  const isCurrent = told?.round === wish.round && task.state !== 'cancelled' && task.state !== 'dead';
  const { round: _round, ...progress } = isCurrent
    ? told
    : { ...told, ...(await countRecords(link, task, order.count, wish)) };

  const { counts, perSecond } = progress;
  const isRunning = task.state === 'working' && perSecond !== undefined && perSecond > 0;
  return {
    ...order,
    ...progress,
    budget: wish.budget,
    concurrency: wish.concurrency ?? order.concurrency,
    grows: order.grows === true && wish.concurrency === undefined,
    limit: task.state === 'working' ? progress.limit : undefined,
    pause: readPause(task),
    retriedAt: task.notes?.find(({ about }) => about === 'retry')?.at,
    isCancelled: task.state === 'cancelled' || (wish.isCancelled && counts.done < order.count),
    perSecond: isRunning ? perSecond : undefined,
    leftMs: isRunning ? Math.round((1_000 * (counts.waiting + counts.running)) / perSecond) : undefined,
  };
}

export async function countRecords(
  link: QueueLink,
  { id }: Pick<TaskRecord, 'id'>,
  count: number,
  wish: BatchWish,
) {
  const tally = new BatchTally(count);
  for await (const { number, record } of readRecords(link, { id, isBrief: true })) {
    tally.load(number, applyRound(record, wish));
  }
  return { ...tally.summarize(), firstWaiting: tally.findFirstWaiting(), round: wish.round };
}

const showState = ({ state, open }: InputRecord) => (open === undefined ? state : 'running');

/** Lists the inputs in their order. It reads only as far as the caller does. */
export async function* listInputs(
  agent: Agent,
  link: QueueLink,
  task: TaskShown,
  { after = 0, states }: ListInputsInit = {},
): AsyncGenerator<BatchInput> {
  const order = await link.unpack<BatchOrder>(task.input);
  const wish = readWish(task.notes ?? [], order);
  const readStored = openInputs(agent, task.input.files ?? []);
  const hasWaiting = states?.includes('waiting') ?? true;
  let next = after + 1;

  async function readInput(number: number) {
    const { reused, ...input } = await readStored(number);
    return reused === undefined ? input : { ...input, reused: { from: reused.from, bill: reused.bill } };
  }

  /** An input that has not begun has no record. */
  async function* listUntil(end: number): AsyncGenerator<BatchInput> {
    for (; hasWaiting && next < end; next += 1) {
      yield { number: next, ...(await readInput(next)), state: 'waiting', tries: 0 };
    }
  }

  async function toInput({ number, readOutput }: ReadRecord, record: InputRecord): Promise<BatchInput> {
    const { tries, error, traceId, call, ms, bill } = record;
    const facts = Object.entries({ tries, error, traceId, call, ms, bill }).filter(
      ([, fact]) => fact !== undefined,
    );
    const shown = { state: showState(record), output: await readOutput() };
    return {
      number,
      ...(await readInput(number)),
      ...shown,
      ...(Object.fromEntries(facts) as { tries: number }),
    };
  }

  // A running input that is safe to repeat is stored as waiting.
  const stored = states?.flatMap((state) => (state === 'running' ? [state, 'waiting' as const] : state));
  const terms = { id: task.id, after: stepOf(after), ...(stored && !hasWaiting && { states: stored }) };
  for await (const read of readRecords(link, terms)) {
    yield* listUntil(read.number);
    next = read.number + 1;

    const record = applyRound(read.record, wish);
    if (states?.includes(showState(record)) ?? true) yield await toInput(read, record);
  }
  yield* listUntil(order.count + 1);
}
