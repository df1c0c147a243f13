/** What the partition modules need from the node. */

import type { NodeId } from '../../../../protocol/brand.ts';
import type { PartitionMessage } from '../../../../protocol/queue/partitions/index.ts';
import type { KeeperGroup, KeeperPacket, WorkStore } from '../../../../protocol/raft/index.ts';
import type { PeerCore } from '../../core/index.ts';
import type { TokenService } from '../../tokens/index.ts';
import type { LeaderClock } from '../leader-clock.ts';
import type { FetchReplicatedFile } from '../replicated-files.ts';

export interface PartitionParts {
  readonly core: PeerCore;
  readonly workStore: WorkStore | undefined;
  readonly foldedLengthMax: number | undefined;
  readonly fetchFile: FetchReplicatedFile;
  /** The group of the shared log. */
  readonly findGroup: () => KeeperGroup | undefined;
  readonly tokens: TokenService;
  readonly leaderClock: LeaderClock;
  readonly isTrusted: (node: NodeId) => boolean;
  readonly isStopped: () => boolean;
  readonly send: (to: NodeId, packet: KeeperPacket) => void;
  /** Makes sure that the current turn ends with a call of `endTurn`. */
  readonly wake: () => void;
}

export function sendMessage(
  { send }: PartitionParts,
  to: NodeId,
  message: PartitionMessage,
  ...lines: readonly string[]
): void {
  send(to, { word: { kind: 'partitions' }, lines: [JSON.stringify(message), ...lines] });
}

/** How often nodes report to the leader, and renew their watches. */
export const reportMs = 1_000;
/** After this time without either, a node counts as gone. A closed connection says so at once. */
export const silenceMs = 6_000;
