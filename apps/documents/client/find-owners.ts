/** Ranks the owners of documents for a query, by the summaries that they announce. */
import type { Agent } from '../../../client/connection/index.ts';
import { identify, readRequesterIdentity } from '../../../client/internal.ts';
import type { Did } from '../../../protocol/brand.ts';
import {
  documentsCapability,
  documentsTag,
  noDocumentsTag,
  noSummaryTag,
} from '../../../protocol/own-marks.ts';
import {
  type Delegation,
  isInAudience,
  readAudienceTags,
  readEpoch,
  teamGuarantee,
} from '../../../protocol/privacy/index.ts';
import { recordsTag } from '../../../protocol/sources/index.ts';
import { queryCharsMax } from './passage.ts';
import { type DirectoryInit, type ListedSource, type Placement, readDirectory } from './read-directory.ts';

export interface Owner {
  readonly agent: Did;
  /** The similarity between the query and the nearest topic of the owner's summary, from 0 to 1. */
  readonly similarity: number;
  /** False if the owner announces no summary or a provisional one, so only a search can reveal its contents. */
  readonly hasSummary: boolean;
  /** Absent for the agent's own documents. */
  readonly placement?: Placement | undefined;
  readonly hasOnlyRecords?: boolean;
  /** The source also has logs, rows, commits or a command's output. */
  readonly hasRecords?: boolean;
  /** The guarantees name the operations that the source answers. */
  readonly guarantees?: readonly string[] | undefined;
  /** The folder is private, and only its owner knows whether this agent may use it. */
  readonly isRestricted?: boolean;
  /** The audience that a private folder announces. */
  readonly audience?: readonly string[] | undefined;
}

/** A node returns the best record of each owner. */
const recordsMax = 1_000;
/** Callers that need no ranking pass this text. */
const anyText = 'documents';

/** Owners that are online and may share with this agent, the most promising first. */
export async function findOwners(
  agent: Agent,
  wanted: string,
  { delegation, ...init }: DirectoryInit & { readonly delegation?: Delegation | undefined } = {},
): Promise<readonly Owner[]> {
  const { sources } = await readDirectory(agent, init);
  const online = sources
    .filter((source) => !source.isCode && source.isOnline && source.agent !== agent.did)
    .filter((source) => delegation?.folders?.includes(source.agent) ?? true);

  // Discovery may send its text to other nodes and to an embedding service.
  const text = delegation?.owners.length ? delegation.request : wanted;
  const needsRanking = wanted !== anyText && online.some(({ tags }) => !tags.includes(noDocumentsTag));
  const similarities = needsRanking ? await rankSummaries(agent, text) : undefined;
  const ranked = online
    .map((source) => ({ ...source, similarity: similarities?.get(source.agent) ?? 0 }))
    .sort((a, b) => b.similarity - a.similarity);

  // The instances of one agent have the same documents.
  return [...Map.groupBy(ranked, (owner) => owner.identity ?? owner.agent).values()].map(([first]) =>
    toOwner(first!),
  );
}

async function rankSummaries(agent: Agent, text: string): Promise<Map<Did, number>> {
  const init = { limit: recordsMax, similarityMin: 0, without: [agent.did], needs: { tags: [documentsTag] } };
  const [near] = await agent.discover(text.slice(0, queryCharsMax), init);
  const similarities = new Map<Did, number>();
  for (const { agent: did, capability, factors } of near?.hits ?? []) {
    if (capability !== documentsCapability.capability) {
      similarities.set(did, Math.max(factors.similarity, similarities.get(did) ?? 0));
    }
  }
  return similarities;
}

function toOwner(source: ListedSource & Pick<Owner, 'similarity'>): Owner {
  const { agent, similarity, placement, tags, guarantees, isHidden } = source;
  return {
    agent,
    similarity,
    placement,
    guarantees,
    hasSummary: !tags.includes(noSummaryTag),
    ...(tags.includes(noDocumentsTag) && { hasOnlyRecords: true }),
    ...(guarantees.includes(recordsTag) && { hasRecords: true }),
    ...((isHidden || readEpoch(tags) !== undefined) && { isRestricted: true, ...readAudienceTags(tags) }),
  };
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
  const isOwn = owner.guarantees?.includes(teamGuarantee) && requester?.signer === host?.node;
  return requester !== undefined && !isOwn && !isInAudience(owner, requester);
}
