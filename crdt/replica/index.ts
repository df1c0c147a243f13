/**
 * The replica machine of one space: frames in, entries out, and synchronization with peers.
 *
 * ```ts
 * const replica = createReplica({ hash: keys.hash, membership }, { mesh, space });
 * for (const effect of replica.step({ type: 'start', atMs })) runtime.do(effect);
 * ```
 */

export { type ChainState, type ChainStore, isResident, type StoredChain } from './chain-store.ts';
export { copyBytesMax, measureEntry } from './copies.ts';
export {
  checkpointBucket,
  frameBucket,
  frameRowKey,
  newerFormatOf,
  proofBucket,
  readCheckpointRow,
  readRow,
  spaceRange,
  writerBucket,
} from './frame-rows.ts';
export { createReplica, type Replica } from './replica.ts';
export type {
  Compaction,
  Copy,
  EntryChange,
  EpochFacts,
  Head,
  Membership,
  ReplicaEffect,
  ReplicaInit,
  ReplicaInput,
} from './replica-types.ts';
export { isIndexOfLog, readEpoch, readStoredLog, replayLog, type StoredLog } from './stored-log.ts';
export { readRanges, readSummary } from './summary-form.ts';
export { headsMax } from './sync.ts';
export { clockLeadMaxMs, normalizeEdits } from './writer.ts';
