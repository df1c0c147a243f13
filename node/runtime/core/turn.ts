/**
 * One loop turn: inputs are taken in, their writes are gathered into one commit, and only then do their sends
 * and receipts leave, in order. So whatever a message rests on is on disk before the message goes.
 * Express letters are the one exception (`DeliveryService.admit`); their receipts are not.
 */
import type { Clock, Store, Write } from '../../../protocol/ports.ts';

export interface TurnComponents {
  readonly clock: Pick<Clock, 'defer'>;
  readonly store: Pick<Store, 'commit'>;
}

export interface TurnInit {
  /** The disk refused: the peer must stop signing and acknowledging. Nothing of the turn leaves. */
  readonly onStoreFailed: (error: unknown) => void;
}

export class Turn {
  readonly #clock: TurnComponents['clock'];
  readonly #store: TurnComponents['store'];
  readonly #onStoreFailed: TurnInit['onStoreFailed'];
  #writes: Write[] = [];
  #actions: (() => void)[] = [];
  #gathers: (() => void)[] = [];
  #isScheduled = false;
  #isRidingAlong = false;
  #isLettingGo = false;

  constructor({ clock, store }: TurnComponents, init: TurnInit) {
    this.#clock = clock;
    this.#store = store;
    this.#onStoreFailed = init.onStoreFailed;
  }

  /** Nothing waits for a commit, except what rides along. */
  get isAtRest(): boolean {
    return !this.#isScheduled && !this.#isRidingAlong && !this.#isLettingGo;
  }

  /** Have a commit at the end of this loop turn. */
  schedule(): void {
    if (this.#isScheduled || this.#isRidingAlong) return;
    this.#isScheduled = true;
    this.#clock.defer(() => this.flush());
  }

  /** What `work` writes and sends goes with the next commit, and causes none: the caller sees to it that one comes. */
  rideAlong<Result>(work: () => Result): Result {
    this.#isRidingAlong = true;
    try {
      return work();
    } finally {
      this.#isRidingAlong = false;
    }
  }

  /** Commit and let go now: at a shutdown. */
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
    this.#isLettingGo = true;
    if (toCommit.length > 0 && !this.#commit(toCommit)) return;
    for (const action of toRun) action();
    this.#isLettingGo = false;
  }

  #commit(toCommit: readonly Write[]): boolean {
    try {
      this.#store.commit(toCommit);
      return true;
    } catch (error) {
      this.#onStoreFailed(error);
      return false;
    }
  }

  /** Make a value durable with this turn's commit; `null` deletes. */
  persist(bucket: string, key: string, value: string | Uint8Array | null): void {
    this.#writes.push({ bucket, key, value });
    this.schedule();
  }

  /** Run once, just before this turn's commit: the place to gather many small facts into one row. */
  beforeCommit(action: () => void): void {
    this.#gathers.push(action);
    this.schedule();
  }

  /** Run after this turn's commit, in the order given. */
  afterCommit(action: () => void): void {
    this.#actions.push(action);
    this.schedule();
  }
}
