/**
 * One peer of the mesh: composes the machines of `protocol/` and `discovery/` over the ports. The real node and
 * the simulator drive the very same code. Agents reach it through {@link AgentLink}s, other nodes through the
 * transport; whoever watches reads its event log.
 */

import type { Independence } from '../../crdt/index.ts';
import type { VectorSource } from '../../discovery/vector-source.ts';
import type { Did, NodeId } from '../../protocol/brand.ts';
import type { Checked } from '../../protocol/errors.ts';
import type { JsonObject } from '../../protocol/json.ts';
import type { Envelope } from '../../protocol/messages.ts';
import type { Directory, TransportEvent } from '../../protocol/ports.ts';
import type { Attachment } from '../../protocol/records.ts';
import type {
  Decoding,
  EventLog,
  MessageTrail,
  PeerCoreComponents,
  PeerCoreInit,
  SealedEnvelope,
  TimerOwner,
} from './core/index.ts';
import { PeerCore } from './core/index.ts';
import type { ApprovalDesk, ConsensusDesk, DecisionDesk, VoteFault } from './decisions/index.ts';
import { DecidingRoom } from './decisions/index.ts';
import { type DeliveryDesk, DeliveryRoom } from './delivery/index.ts';
import { CapabilityDesk, type DenseEmbedder, type IndexChoice } from './discovery/index.ts';
import { type MemoryDesk, MemoryRoom } from './graph/index.ts';
import { type AgentDesk, TalkRoom } from './messaging/index.ts';
import type { Rooms } from './modules.ts';
import { PacketRouter } from './packet-router.ts';
import { type LocalAgents, WhereaboutsRoom } from './presence/index.ts';
import { type KeepingInit, KeepingRoom } from './replication/index.ts';
import { ExperienceRoom, type LearningDesk, type OutcomeDesk } from './reputation/index.ts';
import { type SpaceDesk, SpacesRoom } from './spaces/index.ts';
import { TokenDesk } from './tokens/index.ts';
import { UpwardCalls } from './upward-calls.ts';

export interface MeshPeerComponents extends PeerCoreComponents {
  readonly vectors: VectorSource;
  /** A model chosen beside the built-in embedder. */
  readonly embedder?: DenseEmbedder | undefined;
  /** Where agents beyond the reach of gossip are looked up. */
  readonly directory?: Directory;
  /** Reads what others send. Default the peer's own; a simulated world shares one. */
  readonly decoding?: Decoding | undefined;
}

export interface MeshPeerInit extends PeerCoreInit, KeepingInit {
  /** Least similarity at which a broadcast wakes an agent that states none. @default 0.2 */
  readonly wakeThreshold?: number;
  /** In what supporters of a claim must differ, where a space does not say. */
  readonly independence?: Independence | undefined;
  /** Types of messages, and named actions, of this node's agents that wait for a person. @default none */
  readonly gates?: readonly string[] | undefined;
  /**
   * Where records are kept and sought; the same on every node of the mesh. With 'dht', who is where lies in the
   * directory too, and only neighbours hear beacons. @default 'gossip'
   */
  readonly index?: IndexChoice | undefined;
  /** Longest time in which a vote is expected to arrive, ms; timeouts of agreements grow from it. @default 250 */
  readonly voteDelayMs?: number | undefined;
  /** Who answers for a node, so that nobody has more than f members in an agreement. @default the node itself */
  readonly ownerOf?: ((node: NodeId) => Did) | undefined;
  /** @see DeliveryMachineInit */
  readonly deadLettersMax?: number | undefined;
  /** @see LocalAgentsInit */
  readonly attachmentLifetimeMs?: number | undefined;
  /** Nodes whose tokens are good here too. @default none */
  readonly operators?: readonly Did[] | undefined;
  /** A message for an agent of this node has long content, in this blob. */
  readonly onLongContent?: ((sha256: string, from: Did) => void) | undefined;
  /** A Byzantine fault on purpose, for experiments and demonstrations. */
  readonly voteFault?: VoteFault | undefined;
}

/** How often attachments are renewed and old memory is swept. */
const sweepMs = 60_000;

export function createMeshPeer(components: MeshPeerComponents, init: MeshPeerInit): MeshPeer {
  return new MeshPeer(makeRooms(components, init), components.directory);
}

/** Each room is made of those before it, and tells those above it by `above`. */
function makeRooms(components: MeshPeerComponents, init: MeshPeerInit): Rooms {
  const { vectors, embedder, directory } = components;
  const above = new UpwardCalls();
  const core = new PeerCore(components, init);
  const tokens = new TokenDesk(core, init);
  const whereabouts = new WhereaboutsRoom(
    { core, directory, listener: above },
    { isLookedUp: init.index === 'dht', attachmentLifetimeMs: init.attachmentLifetimeMs },
  );
  const delivery = new DeliveryRoom({
    core,
    whereabouts,
    deadLettersMax: init.deadLettersMax,
    listener: above,
  });
  const meeting = new SpacesRoom({ core, whereabouts, listener: above });
  const { desk: spaces, handover } = meeting;
  const capabilities = new CapabilityDesk(
    { core, whereabouts, spaces, vectors, embedder, directory, standings: above },
    { index: init.index },
  );
  const experience = new ExperienceRoom({
    core,
    whereabouts,
    spaces,
    vectors,
    capabilities,
    speaker: above,
    claims: above,
  });
  const deciding = new DecidingRoom({ core, whereabouts, spaces, speaker: above, heldListener: above }, init);
  const memory = new MemoryRoom(
    { core, whereabouts, spaces, handover, vectors, dense: capabilities.dense, speaker: above },
    init,
  );
  const keeping = new KeepingRoom(core, tokens, init);
  const talk = new TalkRoom(
    { core, whereabouts, delivery, spaces, handover, capabilities, experience, deciding, memory, keeping },
    init,
  );
  const rooms = {
    core,
    tokens,
    whereabouts,
    delivery,
    spaces: meeting,
    capabilities,
    experience,
    deciding,
    memory,
    keeping,
    talk,
  };
  above.join(rooms);
  return rooms;
}

export class MeshPeer implements TimerOwner {
  readonly #rooms: Rooms;
  readonly #directory: Directory | undefined;
  readonly #packets: PacketRouter;
  #isStarted = false;
  #isStopped = false;

  constructor(rooms: Rooms, directory: Directory | undefined) {
    this.#rooms = rooms;
    this.#directory = directory;
    this.#packets = new PacketRouter(rooms);
  }

  // Life.

  start(): void {
    if (this.#isStarted) return;
    this.#isStarted = true;
    const { core, whereabouts, delivery, spaces, capabilities, experience, deciding, memory } = this.#rooms;
    for (const agent of whereabouts.local.list()) whereabouts.attachments.see(agent.attachment);
    delivery.mail.start();
    delivery.deadLetters.look();
    for (const topic of [core.topics.commons, core.topics.presence]) core.transport.subscribe(topic);
    core.transport.start((event) => this.#routeTransportEvent(event));
    // On the network first: whoever looks itself up is answered by others.
    this.#directory?.start((event) => {
      if (!capabilities.applyDirectoryEvent(event)) whereabouts.attachments.applyDirectoryEvent(event);
    });
    capabilities.start();
    experience.start();
    const { machine } = spaces.desk;
    for (const space of machine.spaces()) spaces.topics.look(space, machine.members(space));
    memory.start();
    this.keeping.start();
    for (const outcome of deciding.concluded()) memory.desk.learnDecision(outcome);
    this.onTimer();
    core.note({ kind: 'node-started', self: core.self });
  }

  /** Say goodbye, commit what is pending, stop all timers. Idempotent. */
  stop(): void {
    if (this.#isStopped || !this.#isStarted) return;
    const { core, capabilities, experience, memory } = this.#rooms;
    core.note({ kind: 'node-stopping', self: core.self });
    experience.stop();
    capabilities.stop();
    memory.made?.stop();
    this.keeping.made?.stop();
    this.#rooms.delivery.mail.endGathering();
    core.turn.flush();
    this.#isStopped = true;
    core.timers.cancelAll();
    core.turn.flush();
  }

  onTimer(): void {
    const { core, tokens, whereabouts, spaces } = this.#rooms;
    tokens.sweep();
    whereabouts.attachments.sweep(() => spaces.desk.companions());
    core.replay.sweep();
    core.decoding.records.sweep(core.clock.nowMs());
    const dueAtMs = core.clock.nowMs() + sweepMs;
    core.timers.apply('peer', { type: 'set-timer', timer: 'sweep', dueAtMs }, this);
  }

  // What the network brings.

  #routeTransportEvent(event: TransportEvent): void {
    if (this.#isStopped) return;
    const { core, tokens, whereabouts, capabilities, delivery } = this.#rooms;
    switch (event.type) {
      case 'peer-up':
        return this.#greet(event.node);
      case 'peer-down':
        core.note({ kind: 'peer-down', peer: event.node });
        whereabouts.attachments.sync?.forget(event.node);
        this.keeping.made?.peerChanged('peer-down', event.node);
        return capabilities.peerChanged('peer-down', event.node);
      case 'direct':
        if (!tokens.admissions.admits(event.from)) return core.countIgnored('packet', 'not-admitted');
        return this.#packets.receive(event.from, event.bytes);
      case 'published':
        // A neighbour that has not heard of a removal may still pass on what the removed node says.
        if (!tokens.admissions.admits(event.origin)) return event.verdict('ignore');
        return event.verdict(this.#packets.judgePublished(event.origin, event.bytes));
      case 'send-failed':
        capabilities.sendFailed(event.to);
        return delivery.mail.step({ type: 'send-failed', node: event.to, atMs: core.clock.nowMs() });
      case 'publish-failed':
        capabilities.publishFailed(event.topic);
        core.countIgnored('transport', `publish-failed ${event.reason}`);
    }
  }

  #greet(node: NodeId): void {
    const { core, tokens, whereabouts, delivery, spaces, capabilities, experience, memory } = this.#rooms;
    const { attachments } = whereabouts;
    core.note({ kind: 'peer-up', peer: node });
    tokens.greet(node);
    (attachments.lookup ?? attachments.sync)?.greet(node);
    capabilities.peerChanged('peer-up', node);
    memory.made?.greetNode(node);
    this.keeping.made?.peerChanged('peer-up', node);
    experience.evidence.greet(node);
    delivery.mail.step({ type: 'peer-up', node, atMs: core.clock.nowMs() });
    for (const space of spaces.desk.machine.spaces()) spaces.desk.greet(space, node);
  }

  // What whoever runs the peer may see and use.

  get self(): NodeId {
    return this.#rooms.core.self;
  }

  get agents(): AgentDesk {
    return this.#rooms.talk.agents;
  }

  get local(): LocalAgents {
    return this.#rooms.whereabouts.local;
  }

  get capabilities(): CapabilityDesk {
    return this.#rooms.capabilities;
  }

  get delivery(): DeliveryDesk {
    return this.#rooms.delivery.mail;
  }

  get spaces(): SpaceDesk {
    return this.#rooms.spaces.desk;
  }

  get memory(): MemoryDesk {
    return this.#rooms.memory.desk;
  }

  get keeping(): KeepingRoom {
    return this.#rooms.keeping;
  }

  get events(): EventLog {
    return this.#rooms.core.events;
  }

  get trail(): MessageTrail {
    return this.#rooms.core.trail;
  }

  get outcomes(): OutcomeDesk {
    return this.#rooms.experience.outcomes;
  }

  get learning(): LearningDesk {
    return this.#rooms.experience.learning;
  }

  get consensus(): ConsensusDesk {
    return this.#rooms.deciding.consensus;
  }

  get decisions(): DecisionDesk {
    return this.#rooms.deciding.decisions;
  }

  get approvals(): ApprovalDesk {
    return this.#rooms.deciding.approvals;
  }

  get tokens(): TokenDesk {
    return this.#rooms.tokens;
  }

  get ignoredCounts(): ReadonlyMap<string, number> {
    return this.#rooms.core.ignoredCounts;
  }

  /** Check an envelope from elsewhere: form, mesh, time and signatures. */
  openEnvelope(object: JsonObject): Checked<SealedEnvelope> {
    return this.#rooms.whereabouts.envelopes.open(object);
  }

  /** Where an agent is attached, as far as this node knows. */
  nodeOf(agent: Did): NodeId | undefined {
    return this.#rooms.whereabouts.registry.locate(agent)?.node as NodeId | undefined;
  }

  /** All attachments known, by agent. */
  attachments(): readonly Attachment[] {
    return this.#rooms.whereabouts.registry.list();
  }

  /** Integer Unix ms, by the peer's clock. */
  nowMs(): number {
    return this.#rooms.core.clock.nowMs();
  }

  /** A message whole, as long as its thread is remembered or its space is held here. */
  findMessage(id: string): Envelope | undefined {
    return this.#rooms.talk.threads.find(id, undefined);
  }

  /** Nodes with an open connection. */
  peers(): readonly NodeId[] {
    return this.#rooms.core.transport.peers();
  }
}
