/** A shard runs as many inputs at once as its feeder allows. So a shard that no feeder knows starts none. */
import type { QueuedTask } from '../../../client/queue/index.ts';
import type { TaskNote } from '../../../protocol/queue/task-record.ts';
import { BatchWindow, type BatchWindowInit } from '../batch-window.ts';
import { batchLimits, readWish } from '../stored-batch.ts';

/** A share holds for one round, because a retry gives the shard more to do than the feeder has counted on. */
export const writeShare = (notes: readonly TaskNote[], share: number) => ({
  about: 'share',
  text: `${readWish(notes, {}).round} ${share}`,
});

export function readShare(notes: readonly TaskNote[]): number {
  const text = notes.find(({ about }) => about === 'share')?.text ?? '';
  const [, round, share] = /^(\d+) (\d+)$/.exec(text) ?? [];
  return Number(round) === readWish(notes, {}).round ? Number(share) : 0;
}

/** On overload it still shrinks by itself. */
export class ShardWindow extends BatchWindow {
  #share = 0;

  constructor(task: Pick<QueuedTask, 'notes' | 'onNotes'>, readLoad: BatchWindowInit['readLoad']) {
    super({ concurrency: batchLimits.concurrencyMax, grows: false, lastSize: undefined, readLoad });
    this.#share = readShare(task.notes());
    task.onNotes(() => (this.#share = readShare(task.notes())));
  }

  override get size(): number {
    return Math.min(super.size, this.#share);
  }
}
