/** Collects the names and capabilities of agents, for the check against a run's rules. */

import type { FoundAgent } from '../../../client/connection/index.ts';
import type { Did } from '../../../protocol/brand.ts';
import { isDid } from '../../../protocol/identity/did.ts';
import { oneLine } from '../../../protocol/models/fence.ts';
import type { StepRun } from './run-context.ts';

type Searcher = Pick<StepRun, 'agent' | 'rules'>;

/**
 * Returns one entry for each DID. With the DHT index, a node lists other nodes' agents without capabilities, or not at
 * all. Their capabilities then come from `known` hits and from a search for each rule.
 */
export async function describeAgents(run: Searcher, dids: readonly Did[], known: readonly FoundAgent[] = []) {
  const listed = dids.length === 0 ? [] : await run.agent.listAgents(dids);
  const agents = dids.map((did) => ({ did, ...listed.find((agent) => agent.did === did) }));
  const isComplete = agents.every(({ isHere, capabilities = [] }) => isHere || capabilities.length > 0);
  const hits = isComplete ? known : [...known, ...(await searchByRules(run))];
  return agents.map(({ did, name = did.slice(-8), capabilities = [] }) => ({
    did,
    name,
    can: [...capabilities, ...hits.filter((hit) => hit.agent === did).map(({ record }) => record.text)],
  }));
}

async function searchByRules({ agent, rules }: Searcher): Promise<readonly FoundAgent[]> {
  const phrases = new Set((await rules()).flatMap(({ never, person }) => [...never, ...person]));
  const hits: FoundAgent[] = [];
  for (const phrase of phrases) {
    if (isDid(phrase)) continue;
    const [found] = await agent.discover([oneLine(phrase, 500).toWellFormed()], {
      limit: 100,
      eachInstance: true,
    });
    hits.push(...(found?.hits ?? []));
  }
  return hits;
}
