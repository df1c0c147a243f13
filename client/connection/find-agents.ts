/** Discovery that returns agents instead of capability records. */

import type { Did } from '../../protocol/brand.ts';
import { isSameEnvironment } from '../../protocol/environment.ts';
import type { Agent } from './agent-types.ts';
import type { FoundSkill } from './queries.ts';

/** Another agent, with the capability by which it was found. */
export interface Peer {
  readonly did: Did;
  readonly name: string;
  readonly description: string;
  /** The name of the skill, if the capability is one from `defineSkill`. */
  readonly skill: string | undefined;
  readonly score: number;
}

export interface FindAgentsInit {
  /** @default 100 */
  readonly limit?: number;
  /** @default 0.25, and at least two thirds of the best match; 0 with `tags` */
  readonly similarityMin?: number;
  /** Tags that the capability must have. */
  readonly tags?: readonly string[];
}

const hitsMax = 100;
const [fitMin, bestShare] = [0.25, 2 / 3];

/** Finds the other agents that are online and match `text` by meaning, each once, the best first. */
export async function findAgents(
  agent: Agent,
  text: string,
  { limit = hitsMax, tags, ...init }: FindAgentsInit = {},
): Promise<readonly Peer[]> {
  const stated = init.similarityMin ?? (tags && 0);
  const filter = { limit: hitsMax, similarityMin: stated ?? fitMin, filter: { tags, without: [agent.did] } };
  const hits = ((await agent.query('discover', text, filter)).items as FoundSkill[]).flatMap(
    (one) => one.hits,
  );
  if (hits.length === 0) return [];
  const self = hits.some((hit) => hit.identity !== undefined) ? [agent.did] : [];
  const known = await agent.listAgents([...new Set(hits.map((hit) => hit.agent)), ...self]);
  const own = known.find(({ did }) => did === agent.did)?.identity ?? agent.did;
  const online = hits
    .filter((hit) => known.find(({ did }) => did === hit.agent)?.isOnline !== false)
    // A node of 0.6.0 knows no environments.
    .filter((hit) => isSameEnvironment(agent, known.find(({ did }) => did === hit.agent) ?? agent))
    .filter((hit) => tags !== undefined || hit.identity !== own);
  const keyOf = (hit: (typeof hits)[number]) => hit.identity ?? hit.agent;
  const min = stated ?? bestShare * Math.max(...online.map(({ factors }) => factors.similarity));
  return online
    .filter(({ factors }) => factors.similarity >= min)
    .filter((hit, at, all) => all.findIndex((other) => keyOf(other) === keyOf(hit)) === at)
    .slice(0, limit)
    .map(({ agent: did, capability, record, score }) => ({
      did,
      name: known.find((one) => one.did === did)?.name ?? did,
      description: record.text,
      skill: record.tags?.some((tag) => tag.split('~')[0] === `skill:${capability}`) ? capability : undefined,
      score,
    }));
}
