/** Computes the statistics of a queue, and adds up those of its partitions. */
import type { QueueStateMachine } from './queue-state.ts';
import type { Schedules } from './schedules.ts';
import { defaultSettingsOf, type QueueStats } from './task-record.ts';
import type { WaitingCalls } from './waiting-calls.ts';

export interface OpenQueue {
  readonly book: QueueStateMachine;
  readonly waiting: WaitingCalls;
  readonly schedules: Schedules;
  /** Samples of the number of finished tasks, taken about once a second. */
  readonly samples: { readonly atMs: number; readonly done: number }[];
  /** When a worker was last told to wait for storage. */
  fullAtMs?: number;
}

/** A worker that waits for storage asks again much sooner. */
const fullForMs = 5_000;

export function describeQueue(queue: OpenQueue, atMs: number): QueueStats {
  const { book, schedules, waiting } = queue;
  const { kept, totals } = book.rows.head;
  let delayed = 0;
  let oldestAt = atMs;
  for (const { state, dueAt } of book.line.open.values()) {
    if (state === 'waiting' && dueAt > atMs) delayed += 1;
    else if (state === 'waiting') oldestAt = Math.min(oldestAt, dueAt);
  }
  const workers = new Set([...waiting.idleWorkers, ...[...book.working].map((task) => task.lease!.worker)]);
  const avoided = book.workers.listAvoided(book.name, atMs);
  const machines = book.partition === undefined ? book.workers.listMachines(workers) : [];
  return {
    queue: book.name,
    waiting: book.openCount - book.working.size,
    delayed,
    working: book.working.size,
    ...kept,
    oldestMs: atMs - oldestAt,
    donePerSecond: measureRate(queue, atMs),
    totals: { ...totals },
    workers: Math.max(workers.size, book.partition?.countWorkers() ?? 0),
    ...(machines.length > 0 && { machines }),
    ...(avoided.length > 0 && { avoided }),
    settings: book.settings,
    ...(book.rows.head.owner && { owner: book.rows.head.owner }),
    schedules: [...schedules.byName.values()],
    ...(atMs - (queue.fullAtMs ?? -Infinity) < fullForMs && { isStoreFull: true }),
  };
}

/** Tasks done per second, over the last ten seconds. */
export function measureRate({ book, samples }: OpenQueue, atMs: number): number {
  const { done } = book.rows.head.totals;
  const [first = { atMs, done }] = samples;
  return Math.round(((done - first.done) * 10_000) / Math.max(1_000, atMs - first.atMs)) / 10;
}

export function addStats(queue: string, parts: readonly QueueStats[]): QueueStats {
  const sum = (read: (part: QueueStats) => number) => parts.reduce((all, part) => all + read(part), 0);
  const max = (read: (part: QueueStats) => number) => Math.max(0, ...parts.map(read));
  const avoided = new Map(
    parts.flatMap((part) => part.avoided ?? []).map((report) => [report.agent, { ...report, kind: queue }]),
  );
  return {
    queue,
    waiting: sum((part) => part.waiting),
    delayed: sum((part) => part.delayed),
    working: sum((part) => part.working),
    done: sum((part) => part.done),
    dead: sum((part) => part.dead),
    cancelled: sum((part) => part.cancelled),
    oldestMs: max((part) => part.oldestMs),
    donePerSecond: Math.round(sum((part) => part.donePerSecond) * 10) / 10,
    totals: {
      added: sum(({ totals }) => totals.added),
      done: sum(({ totals }) => totals.done),
      errors: sum(({ totals }) => totals.errors),
    },
    // Every partition knows all workers.
    workers: max((part) => part.workers),
    ...(avoided.size > 0 && { avoided: [...avoided.values()] }),
    settings: parts[0]?.settings ?? defaultSettingsOf(queue),
    schedules: parts.flatMap((part) => part.schedules),
    ...(parts.some((part) => part.isStoreFull) && { isStoreFull: true }),
  };
}
