/**
 * Where a queue's tasks are stored. A queue begins in the shared log. On a work store it can move to partitions, each a
 * log of its own. The shared log then holds only this description.
 */
import * as z from 'zod';
import { hashShare } from '../../collections/hash-share.ts';
import { isCodeNamed, type Refusal, refuse } from '../../errors.ts';
import { queueLimits } from '../requests.ts';
import type { TaskRecord } from '../task-record.ts';

/** The logs that one move has created. Ids are never used again. A count of 0 stands for the shared log. */
export const partitionSetSchema = z.object({
  id: z.string().regex(/^[a-z0-9]{1,24}$/),
  count: z.int().min(0).max(queueLimits.partitionsMax),
});
export type PartitionSet = z.infer<typeof partitionSetSchema>;

export interface QueueLayout {
  /** Increases when a move begins and when it ends. */
  readonly version: number;
  /** Unset while the queue is in the shared log. */
  readonly current?: PartitionSet | undefined;
  /** The target of a move that has begun. */
  readonly next?: PartitionSet | undefined;
  /** Logs that are to be deleted. */
  readonly unused: readonly PartitionSet[];
  /**
   * `lost` has the logs that a recovery has abandoned. `missing` has the lost logs of which no node has returned a
   * copy yet.
   */
  readonly lost?: readonly string[] | undefined;
  readonly missing?: readonly string[] | undefined;
  /** Whether a user has chosen the number of partitions, so that the queue never moves by itself. */
  readonly isChosen?: boolean | undefined;
}

/** A row in a partition's log: the version of the last move that read it. Only a later version may serve it again. */
export const frozenKey = 'frozen';

export function listLogNames({ id, count }: PartitionSet): readonly string[] {
  return Array.from({ length: count }, (_, index) => `${id}_${index}`);
}

type Placed = Pick<TaskRecord, 'id' | 'key' | 'keys' | 'after' | 'stage'>;

/** Tasks with one `key` share a partition, and all tasks with locks are in the first. The result must never change. */
export function partitionOf({ id, key, keys }: Placed, count: number): number {
  return count <= 1 || keys !== undefined ? 0 : Math.floor(hashShare(key ?? id) * count);
}

/** Returns what a task needs that a queue with several partitions cannot guarantee. */
export function findUnsupported({ key, keys, after, stage }: Omit<Placed, 'id'>): string | undefined {
  if (stage !== undefined) return 'a stage, as on a task board';
  if (key !== undefined && keys !== undefined) return 'both `key` and `keys`';
  return after?.length && key === undefined
    ? '`after` without a `key` that its predecessors share'
    : undefined;
}

/** Tells the node that forwarded a request to ask the queue's partitions. An agent simply repeats the request. */
export const moved = {
  ok: false,
  refusal: { code: 'AMP-2007', message: 'The queue is moving to other nodes.', path: 'queue' },
} as const;

export function isMoved(refusal: Refusal | undefined): boolean {
  return isCodeNamed(refusal?.code, 'keepers-busy') && refusal?.path === 'queue';
}

/** Separates the parts of a cursor that pages through several partitions. */
export const cursorSeparator = '|';
export const outdatedCursor = refuse(
  'AMP-2004',
  'The number of partitions changed while the tasks were listed. Start again.',
  'with.after',
);
