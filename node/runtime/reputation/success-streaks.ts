/** Lets the successes of one worker share a signed outcome, because every node verifies and stores each outcome. */
import { outcomeCountMax } from '../../../discovery/reputation/index.ts';
import type { Did } from '../../../protocol/brand.ts';
import type { PeerCore } from '../core/index.ts';

export interface RatedWork {
  readonly rater: Did;
  readonly agent: Did;
  readonly capability: string;
}

interface Streak {
  readonly work: RatedWork;
  /** The streak's first task, which has a stored record. */
  readonly first: string;
  /** The later tasks, which have no record yet. */
  readonly tasks: Set<string>;
}

/** After a recorded success, the further ones of this time share a record. A crash loses them. */
const streakMs = 3_000;

const keyOf = ({ rater, agent, capability }: RatedWork) => `${rater} ${agent} ${capability}`;

export class SuccessStreaks {
  readonly #core: Pick<PeerCore, 'clock' | 'timers'>;
  readonly #record: (work: RatedWork, task: string, count: number) => void;
  readonly #streaks = new Map<string, Streak>();

  /** @param record signs one outcome for `count` successes, of which `task` is the last */
  constructor(
    core: Pick<PeerCore, 'clock' | 'timers'>,
    record: (work: RatedWork, task: string, count: number) => void,
  ) {
    this.#core = core;
    this.#record = record;
  }

  add(work: RatedWork, task: string): void {
    const streak = this.#streaks.get(keyOf(work));
    if (streak === undefined) return this.#begin(work, task);

    if (task !== streak.first) streak.tasks.add(task);
    if (streak.tasks.size === outcomeCountMax) this.flush(work);
  }

  #begin(work: RatedWork, task: string): void {
    const { clock, timers } = this.#core;
    const timer = keyOf(work);
    this.#record(work, task, 1);
    this.#streaks.set(timer, { work, first: task, tasks: new Set() });

    timers.apply('streak', { type: 'set-timer', timer, dueAtMs: clock.nowMs() + streakMs }, () => {
      this.flush(work);
      this.#streaks.delete(timer);
    });
  }

  /** Records the waiting successes. Call it before another outcome of this work, because the order moves the affinity. */
  flush(work: RatedWork): void {
    const tasks = this.#streaks.get(keyOf(work))?.tasks;
    if (!tasks?.size) return;

    this.#record(work, [...tasks].at(-1)!, tasks.size);
    tasks.clear();
  }

  flushAll(): void {
    for (const { work } of this.#streaks.values()) this.flush(work);
  }
}
