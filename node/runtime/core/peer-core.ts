/** The ports and infrastructure that all services of one peer share. */

import type { NodeId } from '../../../protocol/brand.ts';
import { CompactMap } from '../../../protocol/compact-map.ts';
import type { Clock, Keys, Rng, Store, Transport } from '../../../protocol/ports.ts';
import { planTravelMs } from '../../../protocol/travel-time.ts';
import { createDecoding, type Decoding } from './decoding.ts';
import { EventLog, type MeshEventBody } from './events.ts';
import { GuardedTransport } from './guarded-transport.ts';
import { InstanceTable } from './instance-table.ts';
import { MessageTrail } from './message-trail.ts';
import { PrivateSpaces } from './private-spaces.ts';
import { PublicationService } from './publication-service.ts';
import { ReplayService } from './replay-service.ts';
import { ServerTable } from './server-table.ts';
import { Timers } from './timers.ts';
import { type Topics, topicsOf } from './topics.ts';
import { Turn } from './turn.ts';

export interface PeerCoreComponents {
  readonly clock: Clock;
  readonly rng: Rng;
  readonly keys: Keys;
  readonly store: Store;
  readonly transport: Transport;
  /** Simulated peers share one decoder. By default each node creates its own. */
  readonly decoding?: Decoding | undefined;
}

export interface PeerCoreInit {
  /** @see meshIdOf */
  readonly mesh: string;
  /** A display name for people and logs. */
  readonly nodeName: string;
  /** Returns the display name of another node, if it is known. */
  readonly nameOfNode?: ((node: string) => string | undefined) | undefined;
  /** Called when a disk write fails. The process must stop. */
  readonly onFatal: (error: unknown) => void;
  /** Maximum number of stored events; the oldest are deleted first. @default 20,000 */
  readonly eventsMax?: number | undefined;
  /** Maximum number of messages recorded for the `why` command; the oldest are deleted first. @default 0 (off) */
  readonly trailMax?: number | undefined;
}

export class PeerCore {
  readonly self: NodeId;
  readonly mesh: string;
  readonly clock: Clock;
  readonly rng: Rng;
  readonly keys: Keys;
  readonly store: Store;
  readonly transport: GuardedTransport;
  readonly servers: ServerTable;
  readonly decoding: Decoding;
  readonly turn: Turn;
  readonly timers: Timers;
  readonly events: EventLog;
  readonly trail: MessageTrail;
  readonly replay: ReplayService;
  readonly publications: PublicationService;
  readonly nameOfNode: (node: string) => string | undefined;
  readonly privateSpaces = new PrivateSpaces();
  /** Counts of ignored inputs, by state machine and reason. */
  readonly ignoredCounts = new CompactMap<string, number>();
  #instances: InstanceTable | undefined;

  constructor(
    components: PeerCoreComponents,
    { mesh, nodeName, nameOfNode, onFatal, eventsMax, trailMax }: PeerCoreInit,
  ) {
    const { clock, rng, keys, store, transport } = components;
    this.self = transport.self;
    this.mesh = mesh;
    this.servers = new ServerTable(this.self);
    this.nameOfNode = (node) =>
      this.servers.find(node)?.name ?? (node === this.self ? nodeName : nameOfNode?.(node));
    this.clock = clock;
    this.rng = rng;
    this.keys = keys;
    this.store = store;
    this.transport = new GuardedTransport(transport);
    this.decoding = components.decoding ?? createDecoding();
    this.turn = new Turn(components, { onStoreFailed: onFatal });
    this.timers = new Timers(clock);
    const parts = { clock, store, transport, turn: this.turn };
    this.events = new EventLog(parts, { nodeName, eventsMax });
    this.trail = new MessageTrail(
      { ...parts, privateSpaces: this.privateSpaces },
      { nodeName, messagesMax: trailMax ?? 0 },
    );
    this.replay = new ReplayService(parts);
    this.publications = new PublicationService(parts);
  }

  /** Created at first use, because a simulation has thousands of nodes. */
  get instances(): InstanceTable {
    this.#instances ??= new InstanceTable(this);
    return this.#instances;
  }

  get topics(): Topics {
    return topicsOf(this.mesh);
  }

  /** The neighbours that share the graph, reputation, votes and stored work with this node: all but servers. */
  fullPeers(): readonly NodeId[] {
    const peers = this.transport.peers();
    return this.servers.isEmpty ? peers : peers.filter((node) => !this.servers.separates(node));
  }

  /** The time that a request to a node and its reply spend on the network, in ms. @see planTravelMs */
  travelMs(node?: NodeId): number {
    return node === this.self ? 0 : planTravelMs(this.transport.roundTrips?.(), node);
  }

  /** Appends an event to the event log and notifies its subscribers. */
  note(event: MeshEventBody): void {
    this.events.note(this.privateSpaces.redact(event));
  }

  /** Counts an input that a state machine ignored, by state machine and reason. */
  countIgnored(machine: string, reason: string): void {
    const key = `${machine} ${reason}`;
    this.ignoredCounts.set(key, (this.ignoredCounts.get(key) ?? 0) + 1);
  }
}
