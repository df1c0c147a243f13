/** Watches the open shards, finds the run's concurrency, and tells each shard its share and a cancellation. */
import type { Agent } from '../../client/connection/index.ts';
import { fetchRunLoad, type QueueLink } from '../../client/internal.ts';
import { isErrorNamed } from '../../protocol/errors.ts';
import { BatchWindow } from '../batches/batch-window.ts';
import { cancelNote, tellShard } from '../batches/shards/shard-tasks.ts';
import { writeShare } from '../batches/shards/shard-window.ts';
import { lookAtShard, type ShardLook } from '../batches/shards/show-shards.ts';
import type { FeedProgress, OpenShard } from '../batches/shards/stored-shards.ts';
import { type BatchWish, readWish } from '../batches/stored-batch.ts';
import { divideWindow, laneCount, type ShardDemand } from './divide-window.ts';
import type { HeadTask } from './shard-store.ts';

export interface ShardSteeringInit {
  readonly agent: Agent;
  readonly link: QueueLink;
  readonly task: HeadTask;
  /** A retry begins a new attempt, so only its cancellation can change. */
  readonly wish: BatchWish;
  listOpen(): readonly OpenShard[];
  mayAdd(): boolean;
}

/** Each takes one of the 64 places of a runner. */
const openMax = 32;

export class ShardSteering {
  readonly #init: ShardSteeringInit;
  readonly #window: BatchWindow;
  #looks: readonly ShardLook[] = [];
  #looking: Promise<unknown> = Promise.resolve();

  constructor(init: ShardSteeringInit) {
    const { agent, task, wish } = init;
    this.#init = init;
    this.#window = new BatchWindow({
      concurrency: wish.concurrency ?? task.value.concurrency,
      grows: task.value.grows === true && wish.concurrency === undefined,
      lastSize: (task.lastProgress as FeedProgress | undefined)?.window,
      // The window stays as it is until the node answers again.
      readLoad: () => fetchRunLoad(agent, task.id).catch(() => undefined),
    });
  }

  /** Each lane has a shard with waiting inputs, and one more is ready to take over. Together they can fill the window. */
  get wantsShard(): boolean {
    const waiting = this.#looks.map(({ progress }) => progress.counts.waiting).filter((count) => count > 0);
    const waitingCount = waiting.reduce((sum, count) => sum + count, 0);
    const isFull = this.#looks.length >= openMax || (waiting.length > laneCount && this.#isPaused);
    return !isFull && (waiting.length <= laneCount || waitingCount < this.#window.size);
  }

  get #isPaused(): boolean {
    return this.#looks.some(({ pause }) => pause !== undefined);
  }

  /** Gives the window the number of running inputs in all shards. Call this once a second. */
  tick(): void {
    this.#window.tick(this.#looks.reduce((sum, look) => sum + demandOf(look).runningCount, 0));
  }

  describe(): Pick<FeedProgress, 'limit' | 'window'> {
    const limits = this.#looks.map(({ progress }) => progress.limit);
    const isDraining =
      !this.#init.mayAdd() && this.#looks.every(({ progress }) => progress.counts.waiting === 0);
    const own = (['budget', 'workers'] as const).find((limit) => limits.includes(limit));
    return { window: this.#window.size, limit: isDraining ? 'inputs' : (own ?? this.#window.limit) };
  }

  /** Resolves with the open shards and their new shares. One look runs at a time. */
  look(): Promise<readonly ShardLook[]> {
    const looking = this.#looking.then(() => this.#steer());
    this.#looking = Promise.allSettled([looking]);
    return looking;
  }

  async #steer(): Promise<readonly ShardLook[]> {
    const { link, task, listOpen, mayAdd } = this.#init;
    const looks = (await Promise.all(listOpen().map((shard) => this.#lookAt(shard)))).flat();
    task.signal.throwIfAborted();
    this.#looks = looks;

    const { isCancelled } = readWish(task.notes(), {});
    const shares = divideWindow(this.#window.size, looks.map(demandOf), mayAdd() && this.wantsShard);

    async function tell(look: ShardLook, share: number): Promise<ShardLook> {
      const { id, endedAt, notes = [] } = look.task;
      if (endedAt !== undefined || readWish(notes, {}).isCancelled) return look;

      if (isCancelled) await tellShard(link, id, cancelNote);
      else if (share !== look.share) await tellShard(link, id, writeShare(notes, share));
      return { ...look, share };
    }
    return Promise.all(looks.map((look, at) => tell(look, shares[at]!)));
  }

  async #lookAt(shard: OpenShard): Promise<ShardLook | []> {
    try {
      return await lookAtShard(this.#init.link, shard);
    } catch (error) {
      const isClosed = !this.#init.listOpen().some(({ id }) => id === shard.id);
      if (isClosed && isErrorNamed(error, 'no-such-task')) return [];
      throw error;
    }
  }
}

/** A note would wake a paused shard before its time. */
function demandOf({ task, share, pause, progress: { counts, parkedCount = 0 } }: ShardLook): ShardDemand {
  if (task.endedAt !== undefined) return { share: 0, runningCount: 0, openCount: 0, isFixed: true };

  const runningCount = Math.max(0, counts.running - parkedCount);
  const isFixed = pause !== undefined && task.state === 'waiting';
  return { share, runningCount, openCount: runningCount + counts.waiting, isFixed };
}
