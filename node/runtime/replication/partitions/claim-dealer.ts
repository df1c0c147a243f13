/**
 * Chooses the partition for each claim of this node's workers. The partitions report the highest priority that they
 * have ready, and workers wait here while none has a task.
 */
import type { RoutedCall } from './routed-call.ts';

interface Hint {
  /** `null` if nothing is ready, and `undefined` until the partition has reported. */
  priority: number | null | undefined;
  /** Counts the reports. */
  version: number;
  usedAtMs: number;
  /** When each worker last got nothing here. The ready tasks may be meant for other workers. */
  readonly emptyAtMs: Map<string, number>;
}

export interface Waiter {
  readonly call: RoutedCall;
  readonly untilMs: number;
  /** Set when a later claim with the same ticket takes its place. */
  isReplaced?: boolean;
  wake?: (() => void) | undefined;
}

/**
 * Partitions take turns, but one on this node, or one that gets the worker's report anyway, counts as unused for this
 * much longer. So busy workers mostly stay on their own node, and still visit every partition a few times a second.
 */
const headStartMs = { local: 250, reported: 100 } as const;
/** A worker counts as present for this long after its last request. Claims wait at most 10 s. */
const workerMs = 15_000;
/** A claim that got tasks wakes this many others, so a burst reaches all workers in a few round trips. */
const wokenAtOnce = 3;
/** Soon enough that the partition still counts the worker as present. */
const askAgainMs = 1_000;

const mayHaveTask = ({ priority, emptyAtMs }: Hint, worker: string) =>
  priority !== null && !emptyAtMs.has(worker);

export class ClaimDealer {
  readonly #hints: Hint[];
  readonly #findPlace: (index: number) => 'local' | 'remote' | undefined;
  /** When each worker was last seen. A worker that is not in this map may hold tasks whose reply it never got. */
  readonly workers = new Map<string, number>();
  /** By agent and ticket. */
  readonly #waiters = new Map<string, Waiter>();

  /** `findPlace` returns `undefined` for a partition that no node serves. */
  constructor(count: number, findPlace: (index: number) => 'local' | 'remote' | undefined) {
    this.#hints = Array.from({ length: count }, () => ({
      priority: undefined,
      version: 0,
      usedAtMs: 0,
      emptyAtMs: new Map(),
    }));
    this.#findPlace = findPlace;
  }

  /** Returns the partition to ask, with a function to call if it turns out to be empty. */
  pick(worker: string, atMs: number, isReported: (index: number) => boolean = () => false) {
    let best: { index: number; priority: number; idleMs: number } | undefined;
    for (const [index, hint] of this.#hints.entries()) {
      const place = this.#findPlace(index);
      if (!mayHaveTask(hint, worker) || place === undefined) continue;
      const priority = hint.priority ?? Number.MIN_SAFE_INTEGER;
      const localBonusMs = place === 'local' ? headStartMs.local : 0;
      const reportedBonusMs = isReported(index) ? headStartMs.reported : 0;
      const headStart = localBonusMs + reportedBonusMs;
      const idleMs = atMs - hint.usedAtMs + headStart;
      if (best === undefined || (priority - best.priority || idleMs - best.idleMs) > 0) {
        best = { index, priority, idleMs };
      }
    }
    if (best === undefined) return undefined;
    const hint = this.#hints[best.index]!;
    const { version } = hint;
    hint.usedAtMs = atMs;
    const noteEmpty = () => {
      // A report that arrived meanwhile may be newer than the reply.
      if (hint.version === version) hint.emptyAtMs.set(worker, atMs);
      this.wake(1);
    };
    return { index: best.index, noteEmpty };
  }

  hear(index: number, priority: Hint['priority']): void {
    const hint = this.#hints[index]!;
    hint.priority = priority;
    hint.version += 1;
    hint.emptyAtMs.clear();
    if (priority !== null) this.wake(1);
  }

  /** Registers a claim, and ends an earlier one with its ticket. */
  enter(waiter: Waiter): () => void {
    const key = `${waiter.call.caller.attachment.agent} ${waiter.call.message.ticket}`;
    const earlier = this.#waiters.get(key);
    if (earlier !== undefined) earlier.isReplaced = true;
    earlier?.wake?.();
    this.#waiters.set(key, waiter);
    return () => this.#waiters.get(key) === waiter && this.#waiters.delete(key);
  }

  wait(waiter: Waiter): Promise<void> {
    return new Promise((resolve) => {
      waiter.wake = () => {
        waiter.wake = undefined;
        resolve();
      };
    });
  }

  wakeAll(): void {
    for (const { wake } of this.#waiters.values()) wake?.();
  }

  /** Wakes the claims that have waited longest, among those for which there may be a task. */
  wake(count = wokenAtOnce): void {
    const ready = this.#hints.filter(
      ({ priority }, index) => priority !== null && this.#findPlace(index) !== undefined,
    );
    if (ready.length === 0) return;
    const sleeping = this.#waiters
      .values()
      .filter(
        ({ wake, call }) =>
          wake !== undefined && ready.some((hint) => mayHaveTask(hint, call.caller.attachment.agent)),
      );
    for (const waiter of sleeping.take(count)) waiter.wake!();
  }

  tick(atMs: number): void {
    for (const { untilMs, call, wake } of this.#waiters.values()) {
      if (atMs >= untilMs || call.isGone) wake?.();
    }
    for (const [worker, seenAtMs] of this.workers) {
      if (atMs - seenAtMs > workerMs) this.workers.delete(worker);
    }
    for (const { emptyAtMs } of this.#hints) {
      for (const [worker, sinceMs] of emptyAtMs) if (atMs - sinceMs >= askAgainMs) emptyAtMs.delete(worker);
    }
    // Without workers this node stops watching, so the reports become outdated.
    if (this.workers.size === 0) for (const hint of this.#hints) hint.priority = undefined;
    else this.wake(1);
  }
}
