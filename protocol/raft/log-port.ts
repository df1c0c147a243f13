/**
 * The port between the application service and the replicated log. It has two implementations: Raft among the nodes
 * (`keeper.ts`, `leadership.ts`) and a log in an external work store (`external/store-member.ts`).
 */
import type { NodeId } from '../brand.ts';
import type { ReplicatedRow } from './entry.ts';
import type { StorageQuota } from './external/storage-quota.ts';
import type { KeeperDisk } from './keeper-disk.ts';
import type { KeeperEffects, RaftMessageOf } from './messages.ts';

export interface KeeperParts {
  readonly self: NodeId;
  readonly group: string;
  readonly disk: KeeperDisk;
  readonly effects: KeeperEffects;
  /** How long this node's recent commits have taken at least. */
  readonly commitMs?: (() => number) | undefined;
}

export type TermMessage = RaftMessageOf<
  'elect' | 'vote' | 'append' | 'copy' | 'stored' | 'behind' | 'copied'
>;

/** One node's part in a replicated log. The member appends the entries that it learns of to the node's disk. */
export interface LogMember {
  /** The current leader, if known. Clearing it starts an election early. */
  leader: NodeId | undefined;
  /** Set while this node is the leader. Each term has its own object. */
  readonly leadership: LogLeader | undefined;
  /** The last index that is durable and will never change. */
  readonly committed: number;
  /** `chance` is uniform in [0, 1). */
  tick(chance: number, atMs: number): void;
  receive?(from: NodeId, word: TermMessage, lines: readonly string[]): void;
  endTurn(): void;
}

/** The right to append to the log, for one term. */
export interface LogLeader {
  readonly committed: number;
  /** Whether no membership change is pending. */
  readonly isSettled: boolean;
  /** Whether a membership change has been appended and is not committed yet. */
  readonly isChanging: boolean;
  /** Keepers that are shutting down and that the group no longer needs. */
  readonly released: readonly NodeId[];
  /** Set for a log in a work store, which may have a quota. */
  readonly quota?: StorageQuota;
  /** Appends an entry and returns its index. The entry is lost if the term ends before it is committed. */
  append(rows: Iterable<ReplicatedRow>): number;
  /** Advances the commit index, if it depends on this node's own copy. */
  countStored?(): void;
  /** Starts replicating the appended entries. `isOverdue` means that their commit takes longer than usual. */
  send(isOverdue?: boolean): void;
  /** Makes at most one membership change. */
  regroup?(known: MembershipFacts): void;
  isAvailable(node: NodeId): boolean;
  noteDisconnect?(node: NodeId): void;
}

/** What the leader knows about nodes apart from the log. */
export interface MembershipFacts {
  /** Stable nodes that may become keepers, best first. */
  readonly candidates: readonly NodeId[];
  readonly zoneOf?: (node: NodeId) => string | undefined;
  isRemoved(node: NodeId): boolean;
  isRetiring(node: NodeId): boolean;
  isLeaving(node: NodeId): boolean;
  /** Whether a node that is shutting down may be gone already, because it was released or has disconnected. */
  hasLeft(node: NodeId): boolean;
}
