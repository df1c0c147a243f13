/**
 * Batches take turns at a runner. When all its slots are taken and no other runner takes a waiting batch, the batch that
 * has run longest gives up its slot. It finishes its running inputs, and then waits behind the others.
 */
import type { QueueStats } from '../../protocol/queue/task-record.ts';

export interface Turn {
  readonly isOver: boolean;
}

interface HeldTurn {
  isOver: boolean;
  readonly startedAt: number;
  readonly ended: Promise<unknown>;
}

export interface RunnerTurnsInit {
  readonly slotCount: number;
  readStats(): Promise<Pick<QueueStats, 'waiting' | 'delayed' | 'oldestMs'>>;
  /** Lets the runner take one more batch during the wait. */
  freeDuring(wait: () => Promise<unknown>): Promise<unknown>;
}

/** Each turn begins by reading the batch's records, which takes seconds for the largest. */
const turnMs = 20_000;
/** The leader tells a runner nothing of the tasks that it has no slot for, so a full runner polls. */
const lookMs = 5_000;
/** A runner with a free slot takes a batch much sooner. */
const neglectedMs = 1_000;

export class RunnerTurns {
  readonly #init: RunnerTurnsInit;
  /** The oldest first. */
  readonly #turns = new Set<HeldTurn>();
  #timer: ReturnType<typeof setInterval> | undefined;

  constructor(init: RunnerTurnsInit) {
    this.#init = init;
  }

  async run<Value>(work: (turn: Turn) => Promise<Value>): Promise<Value> {
    const { promise: ended, resolve } = Promise.withResolvers<void>();
    const turn = { isOver: false, startedAt: Date.now(), ended };
    this.#turns.add(turn);
    // After an error, the next look asks again.
    this.#timer ??= setInterval(() => void Promise.allSettled([this.#makeRoom()]), lookMs);

    try {
      return await work(turn);
    } finally {
      resolve();
      this.#turns.delete(turn);
      if (this.#turns.size === 0) {
        clearInterval(this.#timer);
        this.#timer = undefined;
      }
    }
  }

  async #makeRoom(): Promise<void> {
    const { slotCount, readStats, freeDuring } = this.#init;
    const listHolders = () => [...this.#turns].filter(({ isOver }) => !isOver);
    if (listHolders().length < slotCount) return;

    const { waiting, delayed, oldestMs } = await readStats();
    if (oldestMs < neglectedMs) return;

    // At most as many batches finish their inputs as have a slot.
    const count = Math.min(waiting - delayed, 2 * slotCount - this.#turns.size);
    const due = listHolders().filter(({ startedAt }) => Date.now() - startedAt >= turnMs);
    for (const turn of due.slice(0, Math.max(0, count))) {
      turn.isOver = true;
      void freeDuring(() => turn.ended);
    }
  }
}
