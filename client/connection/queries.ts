/** What a program asks its node about the mesh, and what it is answered. */

import type { Did, NodeId } from '../../protocol/brand.ts';
import type { Envelope } from '../../protocol/messages.ts';
import type { ResourceNeeds } from '../../protocol/own-marks.ts';

export interface DiscoverInit {
  /** Agents for each skill. */
  readonly limit?: number;
  /** Least similarity of what an agent says it can do, 0 to 1. */
  readonly similarityMin?: number;
  /** Agents to leave out. */
  readonly without?: readonly Did[];
  readonly needs?: ResourceNeeds | undefined;
  /** Where the node looks. @default as the mesh is set up */
  readonly via?: 'gossip' | 'dht';
}

export interface FoundSkill {
  readonly skill: string;
  /** Whether anybody was found. */
  readonly isCovered: boolean;
  /** The best first. */
  readonly hits: readonly FoundAgent[];
}

export interface FoundAgent {
  readonly agent: Did;
  readonly node: NodeId;
  /** The agent's own name for what it can do. */
  readonly capability: string;
  /** The product of the factors. */
  readonly score: number;
  /** False when the similarity is so low that it may be chance. Nodes of earlier releases do not say. */
  readonly isFit?: boolean;
  /** Each from 0 to 1. */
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
  readonly record: { readonly text: string; readonly tags?: readonly string[] };
}

export interface AttachedAgent {
  readonly did: Did;
  readonly name: string;
  readonly node: NodeId;
  /** Whether that is the node which answers. */
  readonly isHere: boolean;
  readonly isOnline: boolean;
  readonly capabilities: readonly string[];
  /** Of the capabilities that name one. */
  readonly versions?: readonly string[];
  /** When its attachment ends unless it is renewed, Unix ms. */
  readonly expiresAt: number;
}

export interface Queries {
  /** Who can do this, by meaning? Several skills get an answer each. */
  discover(skills: string | readonly string[], init?: DiscoverInit): Promise<readonly FoundSkill[]>;
  /** Agents that the node knows; only `named` ones when given. */
  listAgents(named?: readonly Did[]): Promise<readonly AttachedAgent[]>;
  /** Nodes that the node is connected with. */
  listPeers(): Promise<readonly NodeId[]>;
  /** What was said lately in a thread, as far as it passed the node. */
  readThread(thread: string): Promise<readonly Envelope[]>;
}

type Ask = (what: string, text?: string, filter?: Record<string, unknown>) => Promise<{ items: unknown[] }>;

export function createQueries(ask: Ask): Queries {
  const list = async <Item>(...asked: Parameters<Ask>) => (await ask(...asked)).items as readonly Item[];
  return {
    discover(skills, { without, needs, ...init } = {}) {
      const filter = { ...init, ...((without ?? needs) && { filter: { ...needs, without } }) };
      return typeof skills === 'string'
        ? list('discover', skills, filter)
        : list('discover', undefined, { ...filter, skills });
    },
    listAgents: (named) => list('agents', undefined, named === undefined ? undefined : { agents: named }),
    listPeers: () => list('peers'),
    readThread: (thread) => list('thread', thread),
  };
}
