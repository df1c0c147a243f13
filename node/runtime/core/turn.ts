/**
 * Group commit. All writes from one event-loop turn go into one transaction, and outgoing messages and receipts are
 * sent only afterwards, in order. State that a message depends on is therefore durable before the message is sent.
 */
import type { Clock, Store, Write } from '../../../protocol/ports.ts';

export interface TurnComponents {
  readonly clock: Pick<Clock, 'defer' | 'nowMs'>;
  readonly store: Pick<Store, 'commit'>;
}

export interface TurnInit {
  /** Called when a commit fails. Nothing from that turn is sent, and the peer must stop signing and acknowledging. */
  readonly onStoreFailed: (error: unknown) => void;
}

/** One commit can be slow on any disk. */
const commitsPerSample = 3;

export class Turn {
  /** The duration of the fastest of a few recent commits. */
  commitMs = 0;
  #fastestMs = Infinity;
  #commitCount = 0;
  readonly #clock: TurnComponents['clock'];
  readonly #store: TurnComponents['store'];
  readonly #onStoreFailed: TurnInit['onStoreFailed'];
  #writes: Write[] = [];
  #actions: (() => void)[] = [];
  #gathers: (() => void)[] = [];
  #isScheduled = false;
  #isRidingAlong = false;
  /** A disk may have space again, but the peer's memory is then ahead of it. */
  #hasFailed = false;

  constructor({ clock, store }: TurnComponents, init: TurnInit) {
    this.#clock = clock;
    this.#store = store;
    this.#onStoreFailed = init.onStoreFailed;
  }

  /** Schedules a commit at the end of this event-loop turn. */
  schedule(): void {
    if (this.#isScheduled || this.#isRidingAlong) return;
    this.#isScheduled = true;
    this.#clock.defer(() => this.flush());
  }

  /** Runs `work` without scheduling a commit. Its writes and sends join the next one, which the caller must ensure. */
  rideAlong<Result>(work: () => Result): Result {
    this.#isRidingAlong = true;
    try {
      return work();
    } finally {
      this.#isRidingAlong = false;
    }
  }

  /** Commits pending writes and runs the after-commit actions immediately, for example at shutdown. */
  flush(): void {
    const toGather = this.#gathers;
    this.#gathers = [];
    for (const gather of toGather) gather();
    this.#isScheduled = false;
    if (this.#gathers.length > 0) this.schedule();
    const toCommit = this.#writes;
    const toRun = this.#actions;
    this.#writes = [];
    this.#actions = [];
    if (toCommit.length > 0 && !this.#commit(toCommit)) return;
    for (const action of toRun) action();
  }

  #commit(toCommit: readonly Write[]): boolean {
    if (this.#hasFailed) return false;
    try {
      const startMs = this.#clock.nowMs();
      this.#store.commit(toCommit);
      this.#noteCommit(this.#clock.nowMs() - startMs);
      return true;
    } catch (error) {
      this.#hasFailed = true;
      this.#onStoreFailed(error);
      return false;
    }
  }

  #noteCommit(tookMs: number): void {
    this.#fastestMs = Math.min(this.#fastestMs, tookMs);
    if (++this.#commitCount % commitsPerSample !== 0) return;
    this.commitMs = this.#fastestMs;
    this.#fastestMs = Infinity;
  }

  /** Writes a value in this turn's commit. `null` deletes the key. */
  persist(bucket: string, key: string, value: string | Uint8Array | null): void {
    this.#writes.push({ bucket, key, value });
    this.schedule();
  }

  /** Runs `action` once just before this turn's commit. Use it to batch many small updates into one row. */
  beforeCommit(action: () => void): void {
    this.#gathers.push(action);
    this.schedule();
  }

  /** Runs `action` after this turn's commit. Actions run in the order they were added. */
  afterCommit(action: () => void): void {
    this.#actions.push(action);
    this.schedule();
  }
}
