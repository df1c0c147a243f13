/**
 * The per-node state of the gossip index: each node's lease and its records. They are always looked up together, and
 * every node has an entry for every other, so entries are as small as possible.
 */

import type { NodeId } from '../../protocol/brand.ts';
import type { Verified } from '../../protocol/signing/signing.ts';
import type { SealedCapability } from '../capability-record.ts';
import type { SealedBeacon } from '../presence.ts';
import type { SealedAnnex } from '../vector-annex.ts';

/** The busy and offline agents listed in a node's last heartbeat. */
export interface Named {
  readonly loads: ReadonlyMap<string, number>;
  /** Since when heartbeats have listed each one. */
  readonly away: ReadonlyMap<string, number>;
}

export interface KnownNode {
  /** The last heartbeat, or `undefined` if only records are known. `PresenceLeases` manages the lease fields. */
  beacon: Verified<SealedBeacon> | undefined;
  /** The lease duration in ms. It grows with the mesh if the heartbeat states no interval. */
  grantedMs: number;
  untilMs: number;
  /**
   * The sequence number is remembered until this time, because a replayed older heartbeat could pass the time check.
   */
  forgetAtMs: number;
  isUp: boolean;
  /** `undefined` if the heartbeat lists no agents, which is the common case. */
  named: Named | undefined;
  /** The node's records, managed by `RecordTable`. */
  records: RecordGroup | undefined;
  /** SHA-256 over the sorted hashes of the public records; made when asked for. */
  recordsHash: string | undefined;
}

export class KnownNodes {
  readonly #byNode = new Map<string, KnownNode>();

  get(node: string): KnownNode | undefined {
    return this.#byNode.get(node);
  }

  /** Returns a node's entry, creating it if necessary. */
  entryOf(node: string): KnownNode {
    let known = this.#byNode.get(node);
    if (known === undefined) {
      known = {
        beacon: undefined,
        grantedMs: 0,
        untilMs: Number.NEGATIVE_INFINITY,
        forgetAtMs: Number.NEGATIVE_INFINITY,
        isUp: false,
        named: undefined,
        records: undefined,
        recordsHash: undefined,
      };
      this.#byNode.set(node, known);
    }
    return known;
  }

  /** Deletes a node's entry if it has neither a heartbeat nor a record. */
  sweep(node: string, known: KnownNode): void {
    if (known.beacon === undefined && known.records === undefined) this.#byNode.delete(node);
  }

  forEach(visit: (known: KnownNode, node: NodeId) => void): void {
    this.#byNode.forEach(visit as (known: KnownNode, node: string) => void);
  }

  entries(): IterableIterator<[NodeId, KnownNode]> {
    return this.#byNode.entries() as IterableIterator<[NodeId, KnownNode]>;
  }
}

export interface HeldRecord {
  readonly key: string;
  readonly sealed: Verified<SealedCapability>;
  /** The embedding that the announcing node computed for exactly this record, if it sent one. Set by `GossipIndex`. */
  annex?: Verified<SealedAnnex>;
}

/** The non-empty records of one node or agent. Most have one, which is stored without a Map to save memory. */
export type RecordGroup = HeldRecord | Map<string, HeldRecord>;
