/**
 * A node that starts from an earlier disk lacks entries that its peers have, and a restarted agent brings none along. So
 * the first writes of counters and sets wait until the peers' frames have arrived. Likewise, writes whose time decides
 * their order wait until the neighbours have judged the clock.
 */
import type { SpaceId } from '../../../../protocol/brand.ts';
import type { PeerCore } from '../../core/index.ts';
import { readRestoreTime } from '../compaction/restored-logs.ts';
import type { MemorySpace } from '../memory-space.ts';

/** From the node's start. A client waits longer for an answer. */
const holdMsMax = 5_000;
/** Time for a comparison of heads. No message marks its end, so the hold polls. */
const comparisonMs = 500;
const pollMs = 100;

export class StartHold {
  readonly #core: PeerCore;
  readonly #awaited: 'frames' | 'clock';
  readonly #untilMs: number;
  readonly #isRestored: boolean;
  readonly #waiting = new Map<SpaceId, (() => void)[]>();

  constructor(core: PeerCore, awaited: 'frames' | 'clock' = 'frames') {
    this.#core = core;
    this.#awaited = awaited;
    this.#untilMs = core.clock.nowMs() + holdMsMax;
    this.#isRestored = readRestoreTime(core.store) > 0;
  }

  /** Returns whether a request must wait, and then calls `goOn` later. Requests behind a waiting one keep their order. */
  delays(space: MemorySpace, needsPeers: boolean, goOn: () => void): boolean {
    const waiting = this.#waiting.get(space.id);
    waiting?.push(goOn);
    if (waiting !== undefined) return true;
    if (!needsPeers || !this.#isBehind(space)) return false;

    this.#waiting.set(space.id, [goOn]);
    this.#release(space);
    return true;
  }

  #isBehind({ wasStored, compactor }: MemorySpace): boolean {
    if (this.#core.clock.nowMs() >= this.#untilMs) return false;
    if (this.#awaited === 'clock') return !compactor.isCaughtUp && !this.#core.clocks.isJudged;
    return (wasStored || this.#isRestored) && !compactor.hasFetchedAll(comparisonMs);
  }

  #release(space: MemorySpace): void {
    const { clock, timers } = this.#core;
    if (this.#isBehind(space)) {
      const timer = { type: 'set-timer', timer: space.id, dueAtMs: clock.nowMs() + pollMs } as const;
      return timers.apply(`start-hold ${this.#awaited}`, timer, () => this.#release(space));
    }

    const held = this.#waiting.get(space.id)!;
    this.#waiting.delete(space.id);
    for (const goOn of held) goOn();
  }
}
