/** The inputs, effects and options of the gossip index. */
import type { Did, NodeId } from '../../protocol/brand.ts';
import type { Ignored, MachineInput, Persist, SetTimer } from '../../protocol/machine.ts';
import type { Keys, StoredRow } from '../../protocol/ports.ts';
import type { Verified } from '../../protocol/signing/signing.ts';
import type { CapabilityRecord, SealedCapability } from '../capability-record.ts';
import type { IndexMessageOf, OpenedBeacon, OpenedEntry } from '../index-messages.ts';
import type { BeaconDraft, SealedBeacon } from '../presence.ts';
import type { VectorSource } from '../vector-source.ts';
import type { SendIndexMessage } from './anti-entropy.ts';
import type { HeldRecord } from './known-nodes.ts';

export interface GossipIndexComponents {
  readonly hash: Keys['hash'];
  /** SHA-256 of a string, in hex. Indexes in one process can pass a shared, caching implementation. */
  readonly hashText?: ((text: string) => string) | undefined;
  /** Returns a record's capability key. It can likewise be a shared, caching implementation. */
  readonly keyOf?: ((body: CapabilityRecord) => string) | undefined;
  readonly vectors: VectorSource;
  /** Whether a record with a restricted audience may be sent to a node. Default: never. */
  mayNodeSee?(node: NodeId, record: HeldRecord): boolean;
  /** @see planTravelMs @default 0 */
  travelMs?(node: NodeId): number;
}

export interface GossipIndexInit {
  readonly self: NodeId;
  readonly mesh: string;
  /** Interval of anti-entropy syncs when no difference is known. Default 30,000 ms. */
  readonly antiEntropyMs?: number;
  /**
   * False in a mesh that uses the DHT index, where only own records and neighbours' heartbeats are stored. Default
   * true.
   */
  readonly keepsForeignRecords?: boolean;
}

/** Unsigned fields beside a gossiped heartbeat. See `failure-detector.ts`. */
export interface BeaconNotes {
  /** The sender takes part in probes and roll calls. */
  readonly isProbing?: boolean;
  readonly isRollCall?: boolean;
}

/** The absent agents of a node. `values` may leave out all but those that a heartbeat names. */
export interface AwayAgents {
  has(agent: string): boolean;
  values(): Iterable<string>;
}

export type GossipIndexInput =
  | (MachineInput & { readonly type: 'start' })
  /** Sent before `start`, with the state that an earlier run persisted. The runtime has verified the records again. */
  | (MachineInput & {
      readonly type: 'load';
      readonly records: readonly Verified<SealedCapability>[];
      /** Stored records that are no longer valid, because they expired or their key is no longer authorized. */
      readonly lapsed: readonly SealedCapability[];
      /** The rows of `discovery/sequence` and of `discovery/beacon`. */
      readonly sequenceRows: readonly StoredRow[];
      readonly beaconRows: readonly StoredRow[];
    })
  /** A local agent announced, updated or withdrew a capability. */
  | (MachineInput & { readonly type: 'announce'; readonly entry: OpenedEntry })
  /** A record came by gossip. */
  | (MachineInput & { readonly type: 'record-received'; readonly entry: OpenedEntry })
  /** A heartbeat (beacon) arrived by gossip, or this node's own was just signed. */
  | (MachineInput &
      BeaconNotes & { readonly type: 'presence-received'; readonly beacon: Verified<SealedBeacon> })
  | (MachineInput & { readonly type: 'probe-received'; readonly from: NodeId; readonly isAnswer: boolean })
  /** The last heartbeat (beacon) reached no other node. */
  | (MachineInput & { readonly type: 'beacon-unheard' })
  /** The load and availability of this node's agents. It replaces the previous input. */
  | (MachineInput & {
      readonly type: 'load-changed';
      readonly busy: ReadonlyMap<Did, number>;
      readonly away: AwayAgents;
    })
  | (MachineInput & { readonly type: 'peer-up' | 'peer-down'; readonly node: NodeId })
  | (MachineInput & {
      readonly type: 'sync-received';
      readonly from: NodeId;
      readonly message: IndexMessageOf<'sync'>;
    })
  | (MachineInput & {
      readonly type: 'pull-received';
      readonly from: NodeId;
      readonly message: IndexMessageOf<'pull'>;
    })
  /** A `beacons` message whose beacons were opened by {@link openBeacons}. */
  | (MachineInput & {
      readonly type: 'beacons-received';
      readonly from: NodeId;
      readonly beacons: readonly OpenedBeacon[];
      readonly isLast: boolean;
    })
  /** A `records` message whose records were opened by {@link openEntries}. */
  | (MachineInput & {
      readonly type: 'records-received';
      readonly from: NodeId;
      readonly entries: readonly OpenedEntry[];
      readonly isLast: boolean;
    })
  | (MachineInput & { readonly type: 'timer-fired'; readonly timer: string })
  /** The mesh has switched between gossip and the DHT. See {@link GossipIndexInit.keepsForeignRecords}. */
  | (MachineInput & { readonly type: 'mode-changed'; readonly keepsForeignRecords: boolean })
  | (MachineInput & { readonly type: 'stop' });

export type GossipIndexEffect =
  /** Gossip these bytes to the mesh. */
  | { readonly type: 'publish-record'; readonly entry: OpenedEntry }
  /** Sends a record with a restricted audience to that audience's nodes, as a `records` message. */
  | { readonly type: 'send-private'; readonly entry: OpenedEntry; readonly audience: readonly string[] }
  /** The runtime must sign this heartbeat and pass it back immediately as `presence-received`, which publishes it. */
  | { readonly type: 'sign-beacon'; readonly draft: BeaconDraft }
  /** Gossips the heartbeat to the mesh or, in DHT mode, sends it to the neighbours. */
  | { readonly type: 'publish-beacon'; readonly beacon: Verified<SealedBeacon>; readonly isRollCall: boolean }
  | { readonly type: 'send-probe'; readonly to: NodeId; readonly isAnswer: boolean }
  | SendIndexMessage
  /** Notifies observers that a capability appeared, changed or disappeared. */
  | {
      readonly type: 'capability-changed';
      readonly change: 'added' | 'updated' | 'withdrawn' | 'expired' | 'evicted';
      readonly key: string;
      readonly record: SealedCapability;
    }
  | { readonly type: 'node-up'; readonly node: NodeId }
  | { readonly type: 'node-down'; readonly node: NodeId; readonly reason: 'lease-over' | 'left' }
  | SetTimer
  | Persist
  | Ignored;

/** The names of the timers that the index sets itself. */
export const timers = {
  repair: 'gossip-index/repair',
  expiry: 'gossip-index/expiry',
  antiEntropy: 'gossip-index/anti-entropy',
} as const;
