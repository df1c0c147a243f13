/**
 * A key-value store replicated with Raft on up to five voting nodes, called keepers. It survives the loss of any
 * minority. The leader runs a service that changes the rows and replies once a majority has stored the change:
 * `rows.set(key, value); rows.whenCommitted(answer)`.
 */
export { isMajority } from './choose-keepers.ts';
export { type ReplicatedRow, rowsOfEntry } from './entry.ts';
export { fileRowPrefix, keeperBuckets, keyBeyond, restoreMarker } from './keeper-disk.ts';
export {
  type KeeperInput,
  KeeperMachine,
  type ReplicatedService,
  type ReplicatedServiceParts,
} from './keeper-machine.ts';
export type { LeaderRows } from './leader-rows.ts';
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
  writeKeeperPacket,
} from './messages.ts';
