/** Discovery that returns agents instead of capability records. */

import type { Did } from '../../protocol/brand.ts';
import type { Agent } from './agent-types.ts';
import { discoverAll } from './discover-all.ts';

/** Another agent, with the capability by which it was found. */
export interface Peer {
  readonly did: Did;
  readonly name: string;
  readonly description: string;
  /** The name of the skill, if the capability is one from `defineSkill`. */
  readonly skill: string | undefined;
  readonly score: number;
  /** The lasting DID of a deployed agent. Once this instance has stopped, calls and votes go to another. */
  readonly instanceOf?: Did;
}

export interface FindAgentsInit {
  /** @default all */
  readonly limit?: number;
  /** @default 0.25, and at least two thirds of the best match; 0 with `tags` */
  readonly similarityMin?: number;
  /** Tags that the capability must have. */
  readonly tags?: readonly string[];
  /** With the DHT index, waits until distant agents have proved to be online. @default false */
  readonly probe?: boolean;
}

/** `isCut` is true if more agents may match than the search has returned. */
export type Peers = readonly Peer[] & { readonly isCut?: boolean };

const fitMin = 0.25;
const bestShare = 2 / 3;

/** Finds the other agents that are online and match `text` by meaning, each once, the best first. */
export async function findAgents(
  agent: Agent,
  text: string,
  { limit, tags, probe, ...init }: FindAgentsInit = {},
): Promise<Peers> {
  const stated = init.similarityMin ?? (tags && 0);
  const filter = { tags, without: [agent.did] };
  const [found] = await discoverAll(agent, [text], { similarityMin: stated ?? fitMin, filter, probe });
  const { hits = [], isCut = false } = found ?? {};
  if (hits.length === 0) return Object.defineProperty([], 'isCut', { value: isCut });
  const self = hits.some((hit) => hit.identity !== undefined) ? [agent.did] : [];
  const listed = await agent.listAgents([...new Set(hits.map((hit) => hit.agent)), ...self]);
  const known = new Map(listed.map((attachedAgent) => [attachedAgent.did, attachedAgent]));
  const own = known.get(agent.did)?.identity ?? agent.did;
  const online = hits
    .filter((hit) => known.get(hit.agent)?.isOnline !== false)
    .filter((hit) => tags !== undefined || hit.identity !== own);
  const keyOf = (hit: (typeof hits)[number]) => hit.identity ?? hit.agent;
  const min = stated ?? bestShare * Math.max(...online.map(({ factors }) => factors.similarity));
  const near = online.filter(({ factors }) => factors.similarity >= min);
  const peers = [...Map.groupBy(near, keyOf).values()]
    .map(([best]) => best!)
    .slice(0, limit)
    .map(({ agent: did, capability, record, score, identity }) => ({
      did,
      ...(identity && { instanceOf: identity }),
      name: known.get(did)?.name ?? did,
      description: record.text,
      skill: record.tags?.some((tag) => tag.split('~')[0] === `skill:${capability}`) ? capability : undefined,
      score,
    }));
  return Object.defineProperty(peers, 'isCut', { value: isCut && peers.length !== limit });
}
