/** Queries about the mesh that an agent can send to its node, and their result types. */
import type { Did, NodeId } from '../../protocol/brand.ts';
import type { Envelope } from '../../protocol/messages.ts';
import type { ResourceNeeds } from '../../protocol/own-marks.ts';

export interface DiscoverInit {
  /** The maximum number of agents per skill. */
  readonly limit?: number;
  /** Minimum similarity between the skill and an agent's capability, 0 to 1. */
  readonly similarityMin?: number;
  /** Agents to leave out. */
  readonly without?: readonly Did[];
  readonly needs?: ResourceNeeds | undefined;
  /** Returns a hit for each instance of a deployed or autoscaled agent, instead of one for all. */
  readonly eachInstance?: boolean;
  /** The index that the node searches. @default the node's setting */
  readonly via?: 'gossip' | 'dht';
}

export interface FoundSkill {
  readonly skill: string;
  /** True if at least one agent was found for the skill. */
  readonly isCovered: boolean;
  /** The best first. */
  readonly hits: readonly FoundAgent[];
}

export interface FoundAgent {
  readonly agent: Did;
  readonly node: NodeId;
  /** For an instance of a deployed or autoscaled agent: its lasting identity, and the instances that this hit stands for. */
  readonly identity?: Did;
  readonly instances?: readonly Pick<FoundAgent, 'agent' | 'node' | 'score'>[];
  /** The agent's own name for what it can do. */
  readonly capability: string;
  /** The product of the factors. */
  readonly score: number;
  /** False if the similarity is so low that it may be coincidental. */
  readonly isFit?: boolean;
  /** The factors of the hit's score, each from 0 to 1. */
  readonly factors: {
    readonly similarity: number;
    readonly availability: number;
    readonly reputation: number;
    readonly confidence: number;
    readonly affinity: number;
    readonly because: {
      readonly reputationMean?: number;
      readonly confidenceRaw?: number;
      readonly confidenceCalibrated?: number;
    };
  };
  readonly record: {
    readonly text: string;
    readonly tags?: readonly string[];
    readonly guarantees?: readonly string[];
    readonly audience?: 'mesh' | readonly string[];
    readonly version?: { readonly name: string };
  };
}

export interface AttachedAgent {
  readonly did: Did;
  readonly name: string;
  /** For an instance of a deployed or autoscaled agent: that agent's lasting DID and name. */
  readonly identity?: Did | undefined;
  readonly identityName?: string | undefined;
  /** For such an instance: the names of its skills. */
  readonly skills?: readonly string[];
  readonly node: NodeId;
  /** Whether the agent is attached to the node that answered the query. */
  readonly isHere: boolean;
  /** The agent is a source on another machine, which is serve-only. */
  readonly isServeOnly?: boolean;
  readonly isOnline: boolean;
  /** Set if it has left without withdrawing these skills, while its node runs or has stopped in order. */
  readonly away?: { readonly forMs: number; readonly skills: readonly string[] };
  /** `verdict` and `machine` are set while the agent's machine is silent. */
  readonly verdict?: 'suspect' | 'lost';
  readonly machine?: string;
  readonly capabilities: readonly string[];
  /** The versions of the capabilities that declare one. */
  readonly versions?: readonly string[];
  /** For an LLM agent that need not hear a request: its capability's text, and the labels that state its bid. */
  readonly bid?: { readonly offer: string; readonly labels: readonly string[] };
  /** The agent is an LLM with instructions or documents, even if it has stopped. */
  readonly hasNotes?: boolean;
  /** The agent is a coding assistant that has announced work or skills. */
  readonly isAssistant?: boolean;
  /** When the agent's attachment ends unless it is renewed, Unix ms. */
  readonly expiresAt: number;
  /** The measured round trip to its node in ms, if the answering node is connected to that. */
  readonly roundTripMs?: number;
  /** The time to allow for a request and its reply on the network, in ms. Absent if the agent is near. */
  readonly travelMs?: number;
}

export interface Queries {
  /** Finds agents by semantic search. Returns one result per skill. */
  discover(skills: string | readonly string[], init?: DiscoverInit): Promise<readonly FoundSkill[]>;
  /** Agents that the node knows; only `named` ones when given. */
  listAgents(named?: readonly Did[]): Promise<readonly AttachedAgent[]>;
  /** Nodes that the node is connected with. */
  listPeers(): Promise<readonly NodeId[]>;
  /** Recent messages of a thread, limited to those that passed through this node. */
  readThread(thread: string): Promise<readonly Envelope[]>;
}

type Ask = (what: string, text?: string, filter?: Record<string, unknown>) => Promise<{ items: unknown[] }>;

export function createQueries(ask: Ask): Queries {
  const list = async <Item>(...asked: Parameters<Ask>) => (await ask(...asked)).items as readonly Item[];
  return {
    async discover(skills, { without, needs, eachInstance, ...init } = {}) {
      const filter = { ...init, ...((without ?? needs) && { filter: { ...needs, without } }) };
      const found = await (typeof skills === 'string'
        ? list<FoundSkill>('discover', skills, filter)
        : list<FoundSkill>('discover', undefined, { ...filter, skills }));
      return eachInstance
        ? found.map((part) => ({ ...part, hits: part.hits.flatMap(listInstances) }))
        : found;
    },
    listAgents: (named) => list('agents', undefined, named === undefined ? undefined : { agents: named }),
    listPeers: () => list('peers'),
    readThread: (thread) => list('thread', thread),
  };
}

/** The instance that the node has chosen comes first. */
function listInstances(hit: FoundAgent): FoundAgent[] {
  const others = hit.instances?.filter(({ agent }) => agent !== hit.agent) ?? [];
  return [hit, ...others.map((agent) => ({ ...hit, ...agent }))];
}
