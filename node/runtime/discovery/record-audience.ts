/**
 * Sends restricted records directly to the nodes of their audience. In DHT mode it also sends beacons to neighbours
 * instead of gossiping them, and retains the last one for nodes that connect later.
 */

import type { GossipIndex } from '../../../discovery/gossip/gossip-index.ts';
import type { GossipIndexEffect } from '../../../discovery/gossip/gossip-index-io.ts';
import type { HeldRecord } from '../../../discovery/gossip/known-nodes.ts';
import { splitPrivateRecords } from '../../../discovery/gossip/private-records.ts';
import { type IndexMessage, packEntry } from '../../../discovery/index-messages.ts';
import type { SealedBeacon } from '../../../discovery/presence.ts';
import { isInAudience } from '../../../discovery/query.ts';
import type { Did, NodeId, SpaceId } from '../../../protocol/brand.ts';
import { isDid } from '../../../protocol/identity/did.ts';
import { encodePacket, type PeerCore } from '../core/index.ts';
import type { PresenceModule } from '../presence/index.ts';
import type { SpaceService } from '../spaces/index.ts';
import type { IndexMode } from './capability-search.ts';
import { packBeacon } from './liveness-packets.ts';

export interface RecordAudienceComponents {
  readonly core: PeerCore;
  readonly presence: PresenceModule;
  readonly spaces: SpaceService;
}

export interface AudienceIndexes {
  readonly index: GossipIndex;
  readonly mode: IndexMode;
  send(to: NodeId, message: IndexMessage): void;
}

type PrivateRecord = Extract<GossipIndexEffect, { type: 'send-private' }>;

export class RecordAudience {
  readonly #parts: RecordAudienceComponents;
  readonly #core: PeerCore;
  readonly #indexes: AudienceIndexes;
  /** Kept with the DHT index only. */
  #lastBeacon: SealedBeacon | undefined;

  constructor(parts: RecordAudienceComponents, indexes: AudienceIndexes) {
    this.#parts = parts;
    this.#core = parts.core;
    this.#indexes = indexes;
  }

  /** Sends a beacon to the only nodes that need it: neighbours, and recipients of this node's restricted records. */
  tellNeighbours(beacon: SealedBeacon): void {
    this.#lastBeacon = beacon;
    const bytes = encodePacket(packBeacon(beacon));
    const audiences = this.#indexes.index
      .recordsOfNode(this.#core.self)
      .flatMap(({ sealed: { body } }) => body.audience);
    const near = [
      ...this.#core.transport.peers(),
      ...this.#nodesOf(audiences.filter((audience) => audience !== 'mesh')),
    ];
    for (const node of new Set(near)) this.sendBeacon(node, bytes);
  }

  /** Send the last beacon to a node that has just connected. */
  sendBeacon(node: NodeId, made?: Uint8Array): void {
    const beacon = this.#lastBeacon;
    if (beacon === undefined || this.#indexes.mode !== 'dht' || node === this.#core.self) return;
    const bytes = made ?? encodePacket(packBeacon(beacon));
    this.#core.turn.afterCommit(() => this.#core.transport.send(node, bytes));
  }

  /** Send a record to its audience, wherever that is. */
  send(effect: PrivateRecord): void {
    const records = [packEntry(effect.entry.capability, effect.entry.annex)];
    for (const agent of effect.audience) {
      if (
        this.#indexes.mode === 'dht' &&
        isDid(agent) &&
        this.#parts.presence.registry.locate(agent) === undefined
      ) {
        this.#parts.presence.attachments.lookUp(agent);
      }
    }
    for (const node of this.#nodesOf(effect.audience)) {
      if (node !== this.#core.self) this.#sendRecords(node, records);
    }
  }

  /** Sends restricted records after a beacon, because the recipient must know that this node is alive. */
  #sendRecords(node: NodeId, records: ReturnType<typeof packEntry>[]): void {
    this.sendBeacon(node);
    this.#core.turn.afterCommit(() => this.#indexes.send(node, { kind: 'records', records, isLast: true }));
  }

  /**
   * The nodes that host an audience: each agent's node from its attachment, and each space's nodes from its membership.
   */
  #nodesOf(audience: readonly string[]): ReadonlySet<NodeId> {
    const nodes = audience.flatMap((entry): readonly (NodeId | undefined)[] =>
      isDid(entry)
        ? [this.#parts.presence.registry.locate(entry)?.node as NodeId | undefined]
        : this.#parts.spaces.holders(entry as SpaceId),
    );
    return new Set(nodes.filter((node) => node !== undefined));
  }

  mayNodeSee(node: NodeId, { sealed }: HeldRecord): boolean {
    const { audience } = sealed.body;
    return audience === 'mesh' || this.#nodesOf(audience).has(node);
  }

  /**
   * Sends an agent the restricted records that are meant for it, after it has moved to another node or joined a
   * space.
   */
  moved(agent: Did): void {
    if (!this.#indexes.index.holdsPrivate) return;
    const node = this.#parts.presence.registry.locate(agent)?.node as NodeId | undefined;
    if (node === undefined || node === this.#core.self) return;
    const own = this.#indexes.index
      .recordsOfNode(this.#core.self)
      .filter(({ sealed: { body } }) => body.audience !== 'mesh');
    // Return early: this runs for every agent seen, and most nodes have no restricted records.
    if (own.length === 0) return;
    const spaces = this.#parts.spaces.membershipOf(agent);
    const records = own
      .filter(({ sealed: { body } }) => isInAudience(body, { agent, spaces }))
      .map((held) => packEntry(held.sealed, held.annex));
    for (const some of splitPrivateRecords(records)) this.#sendRecords(node, some);
  }
}
