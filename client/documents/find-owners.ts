/** Ranks the owners of documents for a query, by the summaries that they announce. */
import type { Did } from '../../protocol/brand.ts';
import { documentsCapability, documentsTag, noSummaryTag } from '../../protocol/own-marks.ts';
import type { Agent } from '../connection/index.ts';
import { queryCharsMax } from './passage.ts';

export interface Owner {
  readonly agent: Did;
  /** The similarity between the query and the nearest topic of the owner's summary, from 0 to 1. */
  readonly similarity: number;
  /** False if the owner announces no summary, so only a search can reveal its contents. */
  readonly hasSummary: boolean;
}

/** A node returns the best record of each owner. */
const recordsMax = 1_000;

/** Owners that are online and share with this agent, the most promising first. */
export async function findOwners(agent: Agent, text: string): Promise<readonly Owner[]> {
  const init = { limit: recordsMax, similarityMin: 0, without: [agent.did] };
  const [[near], [all]] = await Promise.all([
    agent.discover(text.slice(0, queryCharsMax), { ...init, needs: { tags: [documentsTag] } }),
    agent.discover(documentsCapability.text, { ...init, needs: { tags: documentsCapability.tags } }),
  ]);
  const owners = new Map<Did, Owner>();
  for (const { agent: did, record } of all?.hits ?? [])
    owners.set(did, { agent: did, similarity: 0, hasSummary: record.tags?.includes(noSummaryTag) !== true });
  for (const { agent: did, capability, factors } of near?.hits ?? [])
    if (
      capability !== documentsCapability.capability &&
      factors.similarity > (owners.get(did)?.similarity ?? 0)
    )
      owners.set(did, { agent: did, similarity: factors.similarity, hasSummary: true });
  return [...owners.values()].sort((a, b) => b.similarity - a.similarity);
}
