/**
 * A key-value store replicated with Raft on up to five voting nodes, called keepers. It survives the loss of any
 * minority. The leader runs a service that changes the rows and replies once a majority has stored the change:
 * `rows.set(key, value); rows.whenCommitted(answer)`.
 */
export { isMajority } from './choose-keepers.ts';
export { isEntry, type ReplicatedRow, rowsOfEntry, writeEntry } from './entry.ts';
export { SeparateLog } from './external/separate-log.ts';
export type { StorageNeed } from './external/storage-quota.ts';
export {
  logHeadSchema,
  noStorageForFile,
  type Padding,
  type StoredEntry,
  type StoreStatus,
  type WorkStore,
} from './external/work-store.ts';
export {
  erasureKey,
  fileRowPrefix,
  keeperBuckets,
  keyBeyond,
  restoreMarker,
  rolledBackKey,
  type StoreReader,
  scrubbedKey,
} from './keeper-disk.ts';
export { type KeeperInput, KeeperMachine } from './keeper-machine.ts';
export type { LeaderRows } from './leader-rows.ts';
export type { Gathering, ReplicatedService, ReplicatedServiceParts } from './leader-term.ts';
export { keeperTickMs } from './leadership.ts';
export {
  isKeeperPacket,
  type KeeperGroup,
  type KeeperPacket,
  nameOfKeeper,
  packetLength,
  packLines,
  type RaftMessageOf,
  readKeeperPacket,
  readLine,
  type WorkStoreKind,
  workStoreKinds,
  writeKeeperPacket,
} from './messages.ts';
