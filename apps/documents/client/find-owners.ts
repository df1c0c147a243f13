/** Ranks the owners of documents for a query, by the summaries that they announce. */
import type { Agent } from '../../../client/connection/index.ts';
import { identify, readRequesterIdentity } from '../../../client/internal.ts';
import type { Did } from '../../../protocol/brand.ts';
import { documentsCapability, documentsTag, noSummaryTag } from '../../../protocol/own-marks.ts';
import {
  type Delegation,
  isInAudience,
  readAudienceTags,
  readEpoch,
} from '../../../protocol/privacy/index.ts';
import { recordsTag } from '../../../protocol/sources/index.ts';
import { queryCharsMax } from './passage.ts';

export interface Owner {
  readonly agent: Did;
  /** The similarity between the query and the nearest topic of the owner's summary, from 0 to 1. */
  readonly similarity: number;
  /** False if the owner announces no summary or a provisional one, so only a search can reveal its contents. */
  readonly hasSummary: boolean;
  /** It also has logs, rows, commits or a command's output. */
  readonly hasRecords?: boolean;
  /** They name the operations that it answers. */
  readonly guarantees?: readonly string[] | undefined;
  /** The folder is private, and only its owner knows whether this agent may use it. */
  readonly isRestricted?: boolean;
  /** The audience that a private folder announces. */
  readonly audience?: readonly string[] | undefined;
}

/** A node returns the best record of each owner. */
const recordsMax = 1_000;

/** Owners that are online and may share with this agent, the most promising first. */
export async function findOwners(
  agent: Agent,
  wanted: string,
  { delegation }: { readonly delegation?: Delegation | undefined } = {},
): Promise<readonly Owner[]> {
  // Discovery may send its text to other nodes and to an embedding service.
  const text = delegation?.owners.length ? delegation.request : wanted;
  const init = { limit: recordsMax, similarityMin: 0, without: [agent.did] };
  const [[near], [all]] = await Promise.all([
    agent.discover(text.slice(0, queryCharsMax), { ...init, needs: { tags: [documentsTag] } }),
    agent.discover(documentsCapability.text, { ...init, needs: { tags: documentsCapability.tags } }),
  ]);
  const owners = new Map<Did, Owner>();
  for (const { agent: did, record } of all?.hits ?? [])
    owners.set(did, {
      agent: did,
      similarity: 0,
      hasSummary: record.tags?.includes(noSummaryTag) !== true,
      guarantees: record.guarantees,
      ...(record.guarantees?.includes(recordsTag) && { hasRecords: true }),
      ...((Array.isArray(record.audience) || readEpoch(record.tags) !== undefined) && {
        isRestricted: true,
        ...readAudienceTags(record.tags),
      }),
    });
  for (const { agent: did, capability, factors } of near?.hits ?? [])
    if (
      capability !== documentsCapability.capability &&
      factors.similarity > (owners.get(did)?.similarity ?? 0)
    )
      owners.set(did, { hasSummary: true, ...owners.get(did), agent: did, similarity: factors.similarity });
  return [...owners.values()]
    .filter((owner) => delegation?.folders?.includes(owner.agent) ?? true)
    .sort((a, b) => b.similarity - a.similarity);
}

/** Whether the announcement shows that the owner would have refused the requester, so that its silence is no gap. */
export async function excludesRequester(
  agent: Agent,
  owner: Owner,
  delegation?: Delegation,
): Promise<boolean> {
  if (owner.audience === undefined) return false;
  const credential = delegation?.requester ?? (await readRequesterIdentity(agent))?.credential;
  if (credential === undefined) return true;
  // A guest may not look identities up, and is told of the gap.
  const [requester, host] = await identify(agent, [
    { agent: credential.agent, credential },
    { agent: owner.agent },
  ]).catch(() => []);
  // A new share admits its own machine.
  return requester !== undefined && requester.signer !== host?.node && !isInAudience(owner, requester);
}
