/** The settings of a peer, and the wiring of its modules. */

import type { Independence } from '../../crdt/index.ts';
import type { VectorSource } from '../../discovery/vector-source.ts';
import type { Did, NodeId } from '../../protocol/brand.ts';
import type { Directory } from '../../protocol/ports.ts';
import type { Decoding, PeerCoreComponents, PeerCoreInit } from './core/index.ts';
import { PeerCore } from './core/index.ts';
import type { VoteFault } from './decisions/index.ts';
import { DecisionsModule } from './decisions/index.ts';
import { DeliveryModule } from './delivery/index.ts';
import { CapabilityService, type DenseEmbedder, type IndexChoice } from './discovery/index.ts';
import { type CompactionThresholds, type GraphHost, GraphModule } from './graph/index.ts';
import { MessagingModule } from './messaging/index.ts';
import type { Modules } from './modules.ts';
import { PresenceModule } from './presence/index.ts';
import { type ReplicationInit, ReplicationModule } from './replication/index.ts';
import { applyRules, type LearningRules, type OnRuleFailure, ReputationModule } from './reputation/index.ts';
import { type RosterInit, RosterService } from './roster/index.ts';
import { SpacesModule } from './spaces/index.ts';
import { TokenService } from './tokens/index.ts';
import { UpwardCalls } from './upward-calls.ts';

export interface MeshPeerComponents extends PeerCoreComponents {
  readonly vectors: VectorSource;
  /** An optional embedding model, used in addition to the built-in embedder. */
  readonly embedder?: DenseEmbedder | undefined;
  readonly graphHost?: GraphHost | undefined;
  /** The DHT, for looking up agents that gossip does not cover. */
  readonly directory?: Directory;
  /** Decodes and verifies incoming data. Each peer has its own by default; simulated peers share one. */
  readonly decoding?: Decoding | undefined;
}

export interface MeshPeerInit extends PeerCoreInit, ReplicationInit, RosterInit {
  /** Minimum similarity for a broadcast to reach an agent that sets no threshold of its own. @default 0.2 */
  readonly wakeThreshold?: number;
  /** How the supporters of a claim must be independent of each other, for spaces without their own policy. */
  readonly independence?: Independence | undefined;
  /** When the knowledge graph compacts. Tests lower these. */
  readonly compaction?: CompactionThresholds | undefined;
  /** Message types and action names that need human approval when a local agent sends them. @default none */
  readonly gates?: readonly string[] | undefined;
  /**
   * Where capability records are stored and searched. 'auto' can be mixed with any other choice. With 'dht', agent
   * locations are stored in the DHT too, and only neighbours receive heartbeats. @default 'gossip'
   */
  readonly index?: IndexChoice | undefined;
  /** @see CapabilityServiceInit */
  readonly gossipNodesMax?: number | undefined;
  /** Expected maximum network delay of a vote, in ms. BFT timeouts are derived from it. @default 250 */
  readonly voteDelayMs?: number | undefined;
  /** Maps a node to its owner, so that no owner controls more than f BFT members. @default the node itself */
  readonly ownerOf?: ((node: NodeId) => Did) | undefined;
  /** @see DeliveryMachineInit */
  readonly deadLettersMax?: number | undefined;
  /** @see LocalAgentsInit */
  readonly attachmentLifetimeMs?: number | undefined;
  /** @see LocalAgentsInit */
  readonly absentAgentsMax?: number | undefined;
  /** Nodes whose access tokens this node also accepts. @default none */
  readonly operators?: readonly Did[] | undefined;
  /** Called when a message for a local agent has content so large that it is stored in this blob. */
  readonly onLongContent?: ((sha256: string, from: Did) => void) | undefined;
  readonly rules?: LearningRules | undefined;
  readonly onRuleFailure?: OnRuleFailure | undefined;
  /** Injects a Byzantine fault, for experiments and demonstrations. */
  readonly voteFault?: VoteFault | undefined;
}

/** Creates the modules in dependency order. A module notifies later modules through `above`. */
export function createModules(components: MeshPeerComponents, init: MeshPeerInit): Modules {
  const { vectors, embedder, directory } = components;
  const above = new UpwardCalls();
  const core = new PeerCore(components, init);
  const tokens = new TokenService(core, init);
  const presence = new PresenceModule(
    { core, directory, listener: above },
    {
      isLookedUp: init.index === 'dht',
      attachmentLifetimeMs: init.attachmentLifetimeMs,
      absentAgentsMax: init.absentAgentsMax,
    },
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
    { core, tokens, presence, spaces, vectors, embedder, directory, standings: above, listener: above },
    { index: init.index, gossipNodesMax: init.gossipNodesMax },
  );
  const roster = new RosterService({ core, tokens, presence, capabilities }, init);
  const rules = init.rules && applyRules(init.rules, init.onRuleFailure);
  const experience = new ReputationModule({
    core,
    presence,
    spaces,
    vectors,
    capabilities,
    speaker: above,
    claims: above,
    rules,
  });
  const mayWitness = (node: string) => tokens.identities.mayMachine(node, 'store');
  const deciding = new DecisionsModule(
    { core, presence, spaces, tokens, mayWitness, speaker: above, heldListener: above },
    init,
  );
  const keeping = new ReplicationModule(core, tokens, { ...init, listLabels: () => roster.own.labels });
  const memory = new GraphModule(
    {
      core,
      tokens,
      host: components.graphHost,
      presence,
      spaces,
      handover,
      vectors,
      dense: capabilities.dense,
      histories: keeping,
      speaker: above,
    },
    {
      independence: init.independence,
      ownerOf: init.ownerOf,
      traceRule: rules?.trace,
      compaction: init.compaction,
    },
  );
  const messaging = new MessagingModule(
    {
      core,
      tokens,
      presence,
      delivery,
      spaces,
      handover,
      capabilities,
      roster,
      experience,
      deciding,
      memory,
      keeping,
    },
    init,
  );
  const modules = {
    core,
    tokens,
    presence,
    delivery,
    spaces: meeting,
    capabilities,
    roster,
    experience,
    deciding,
    memory,
    keeping,
    messaging,
  };
  above.join(modules);
  return modules;
}
