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
import type { ApprovalService, ConsensusService, DecisionService, VoteFault } from './decisions/index.ts';
import { DecisionsModule } from './decisions/index.ts';
import { DeliveryModule, type DeliveryService } from './delivery/index.ts';
import { CapabilityService, type DenseEmbedder, type IndexChoice } from './discovery/index.ts';
import { GraphModule, type MemoryService } from './graph/index.ts';
import { type AgentService, MessagingModule } from './messaging/index.ts';
import type { Modules } from './modules.ts';
import { PacketRouter } from './packet-router.ts';
import { type LocalAgents, PresenceModule } from './presence/index.ts';
import { type KeepingInit, ReplicationModule } from './replication/index.ts';
import { type LearningService, type OutcomeService, ReputationModule } from './reputation/index.ts';
import { type SpaceService, SpacesModule } from './spaces/index.ts';
import { TokenService } from './tokens/index.ts';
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
  return new MeshPeer(createModules(components, init), components.directory);
}

/** Each room is made of those before it, and tells those above it by `above`. */
function createModules(components: MeshPeerComponents, init: MeshPeerInit): Modules {
  const { vectors, embedder, directory } = components;
  const above = new UpwardCalls();
  const core = new PeerCore(components, init);
  const tokens = new TokenService(core, init);
  const presence = new PresenceModule(
    { core, directory, listener: above },
    { isLookedUp: init.index === 'dht', attachmentLifetimeMs: init.attachmentLifetimeMs },
  );
  const delivery = new DeliveryModule({
    core,
    presence,
    deadLettersMax: init.deadLettersMax,
    listener: above,
  });
  const meeting = new SpacesModule({ core, presence, listener: above });
  const { service: spaces, handover } = meeting;
  const capabilities = new CapabilityService(
    { core, presence, spaces, vectors, embedder, directory, standings: above },
    { index: init.index },
  );
  const experience = new ReputationModule({
    core,
    presence,
    spaces,
    vectors,
    capabilities,
    speaker: above,
    claims: above,
  });
  const deciding = new DecisionsModule({ core, presence, spaces, speaker: above, heldListener: above }, init);
  const memory = new GraphModule(
    { core, presence, spaces, handover, vectors, dense: capabilities.dense, speaker: above },
    init,
  );
  const keeping = new ReplicationModule(core, tokens, init);
  const messaging = new MessagingModule(
    { core, presence, delivery, spaces, handover, capabilities, experience, deciding, memory, keeping },
    init,
  );
  const modules = {
    core,
    tokens,
    presence,
    delivery,
    spaces: meeting,
    capabilities,
    experience,
    deciding,
    memory,
    keeping,
    messaging,
  };
  above.join(modules);
  return modules;
}

export class MeshPeer implements TimerOwner {
  readonly #modules: Modules;
  readonly #directory: Directory | undefined;
  readonly #packets: PacketRouter;
  #isStarted = false;
  #isStopped = false;

  constructor(modules: Modules, directory: Directory | undefined) {
    this.#modules = modules;
    this.#directory = directory;
    this.#packets = new PacketRouter(modules);
  }

  // Life.

  start(): void {
    if (this.#isStarted) return;
    this.#isStarted = true;
    const { core, presence, delivery, spaces, capabilities, experience, deciding, memory } = this.#modules;
    for (const agent of presence.local.list()) presence.attachments.see(agent.attachment);
    delivery.mail.start();
    delivery.deadLetters.look();
    for (const topic of [core.topics.commons, core.topics.presence]) core.transport.subscribe(topic);
    core.transport.start((event) => this.#routeTransportEvent(event));
    // On the network first: whoever looks itself up is answered by others.
    this.#directory?.start((event) => {
      if (!capabilities.applyDirectoryEvent(event)) presence.attachments.applyDirectoryEvent(event);
    });
    capabilities.start();
    experience.start();
    const { machine } = spaces.service;
    for (const space of machine.spaces()) spaces.topics.look(space, machine.members(space));
    memory.start();
    this.keeping.start();
    for (const outcome of deciding.concluded()) memory.service.learnDecision(outcome);
    this.onTimer();
    core.note({ kind: 'node-started', self: core.self });
  }

  /** Say goodbye, commit what is pending, stop all timers. Idempotent. */
  stop(): void {
    if (this.#isStopped || !this.#isStarted) return;
    const { core, capabilities, experience, memory } = this.#modules;
    core.note({ kind: 'node-stopping', self: core.self });
    experience.stop();
    capabilities.stop();
    memory.made?.stop();
    this.keeping.made?.stop();
    this.#modules.delivery.mail.endGathering();
    core.turn.flush();
    this.#isStopped = true;
    core.timers.cancelAll();
    core.turn.flush();
  }

  onTimer(): void {
    const { core, tokens, presence, spaces } = this.#modules;
    tokens.sweep();
    presence.attachments.sweep(() => spaces.service.companions());
    core.replay.sweep();
    core.decoding.records.sweep(core.clock.nowMs());
    const dueAtMs = core.clock.nowMs() + sweepMs;
    core.timers.apply('peer', { type: 'set-timer', timer: 'sweep', dueAtMs }, this);
  }

  // What the network brings.

  #routeTransportEvent(event: TransportEvent): void {
    if (this.#isStopped) return;
    const { core, tokens, presence, capabilities, delivery } = this.#modules;
    switch (event.type) {
      case 'peer-up':
        return this.#greet(event.node);
      case 'peer-down':
        core.note({ kind: 'peer-down', peer: event.node });
        presence.attachments.sync?.forget(event.node);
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
    const { core, tokens, presence, delivery, spaces, capabilities, experience, memory } = this.#modules;
    const { attachments } = presence;
    core.note({ kind: 'peer-up', peer: node });
    tokens.greet(node);
    (attachments.lookup ?? attachments.sync)?.greet(node);
    capabilities.peerChanged('peer-up', node);
    memory.made?.greetNode(node);
    this.keeping.made?.peerChanged('peer-up', node);
    experience.evidence.greet(node);
    delivery.mail.step({ type: 'peer-up', node, atMs: core.clock.nowMs() });
    for (const space of spaces.service.machine.spaces()) spaces.service.greet(space, node);
  }

  // What whoever runs the peer may see and use.

  get self(): NodeId {
    return this.#modules.core.self;
  }

  get agents(): AgentService {
    return this.#modules.messaging.agents;
  }

  get local(): LocalAgents {
    return this.#modules.presence.local;
  }

  get capabilities(): CapabilityService {
    return this.#modules.capabilities;
  }

  get delivery(): DeliveryService {
    return this.#modules.delivery.mail;
  }

  get spaces(): SpaceService {
    return this.#modules.spaces.service;
  }

  get memory(): MemoryService {
    return this.#modules.memory.service;
  }

  get keeping(): ReplicationModule {
    return this.#modules.keeping;
  }

  get events(): EventLog {
    return this.#modules.core.events;
  }

  get trail(): MessageTrail {
    return this.#modules.core.trail;
  }

  get outcomes(): OutcomeService {
    return this.#modules.experience.outcomes;
  }

  get learning(): LearningService {
    return this.#modules.experience.learning;
  }

  get consensus(): ConsensusService {
    return this.#modules.deciding.consensus;
  }

  get decisions(): DecisionService {
    return this.#modules.deciding.decisions;
  }

  get approvals(): ApprovalService {
    return this.#modules.deciding.approvals;
  }

  get tokens(): TokenService {
    return this.#modules.tokens;
  }

  get ignoredCounts(): ReadonlyMap<string, number> {
    return this.#modules.core.ignoredCounts;
  }

  /** Check an envelope from elsewhere: form, mesh, time and signatures. */
  openEnvelope(object: JsonObject): Checked<SealedEnvelope> {
    return this.#modules.presence.envelopes.open(object);
  }

  /** Where an agent is attached, as far as this node knows. */
  nodeOf(agent: Did): NodeId | undefined {
    return this.#modules.presence.registry.locate(agent)?.node as NodeId | undefined;
  }

  /** All attachments known, by agent. */
  attachments(): readonly Attachment[] {
    return this.#modules.presence.registry.list();
  }

  /** Integer Unix ms, by the peer's clock. */
  nowMs(): number {
    return this.#modules.core.clock.nowMs();
  }

  /** A message whole, as long as its thread is remembered or its space is held here. */
  findMessage(id: string): Envelope | undefined {
    return this.#modules.messaging.threads.find(id, undefined);
  }

  /** Nodes with an open connection. */
  peers(): readonly NodeId[] {
    return this.#modules.core.transport.peers();
  }
}
