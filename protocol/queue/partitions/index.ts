/**
 * Queues in logs of their own, which different nodes serve. These are the rules; `node/runtime/replication/partitions/`
 * runs them, and its README explains the design.
 */
export {
  cursorSeparator,
  findUnsupported,
  frozenKey,
  isMoved,
  listLogNames,
  moved,
  outdatedCursor,
  type PartitionSet,
  partitionOf,
  type QueueLayout,
} from './layout.ts';
export {
  type Assignment,
  type HeldLog,
  type PartitionMessage,
  type PartitionMessageOf,
  type PartitionTable,
  partitionMessageSchema,
  type QueueRoute,
} from './messages.ts';
export { balance } from './placement.ts';
export { copyQueue, deleteQueueRows, type FileCopy } from './queue-copy.ts';
