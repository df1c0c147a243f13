/** Federated search: asks the most promising owners first, and more of them while the results are weak. */

import type { Did } from '../../protocol/brand.ts';
import { AmpError } from '../../protocol/errors.ts';
import { documentsCapability } from '../../protocol/own-marks.ts';
import type { Agent, AttachedAgent } from '../connection/index.ts';
import { findOwners, type Owner } from './find-owners.ts';
import { type OwnerReply, queryCharsMax, searchOwner } from './owner-protocol.ts';
import { goodScore, type Passage, passagesMax, relevantScoreMin, titleBonus } from './passage.ts';
import { findTitlesIn } from './select-evidence.ts';

export interface SearchInit {
  /** Passages to return, at most 50. @default 10 */
  readonly limit?: number | undefined;
  /** Passages to request from each owner, at most 50. @default limit */
  readonly ownerLimit?: number | undefined;
  /** The search widens until a passage has this score. @default 0.48 */
  readonly scoreWanted?: number | undefined;
  /** Query every owner, regardless of its summary. @default false */
  readonly all?: boolean | undefined;
  /** How long to wait for each owner. @default 5,000 */
  readonly timeoutMs?: number | undefined;
  readonly signal?: AbortSignal | undefined;
}

export interface SearchResult {
  /** The best first. */
  readonly passages: readonly Passage[];
  /** The number of owners that were contacted. */
  readonly asked: number;
  /** The number of owners that are online. */
  readonly owners: number;
  /** Owners that were contacted and gave no result, and owners that are offline. */
  readonly unanswered: readonly { readonly agent: Did; readonly name: string; readonly reason: string }[];
  /** The number of files that the contacted owners could not read. */
  readonly unreadFiles: number;
  /** The owners of those files, each with its number of unread files. */
  readonly unreadBy: readonly { readonly agent: Did; readonly name: string; readonly count: number }[];
  /** Owners that share answers only, with the score of their best passage. */
  readonly answersOnly: readonly { readonly agent: Did; readonly name: string; readonly score: number }[];
}

// The thresholds were chosen with `bench documents` on XQuAD and HotpotQA.
/** An owner is asked at once if its summary is so similar to the query, or nearly as similar as the best one. */
const promising = { similarity: 0.28, shareOfBest: 0.8 };
const firstRoundMax = 8;
/** Maximum owners that one search contacts, unless `all` is set. */
const askedMax = 64;

/**
 * Searches the documents of all other agents. No LLM is involved.
 * @throws AmpError AMP-1502 for an empty or overlong query
 */
export async function searchDocuments(
  agent: Agent,
  text: string,
  init: SearchInit = {},
): Promise<SearchResult> {
  const { limit = 10, ownerLimit = limit, scoreWanted = goodScore, timeoutMs = 5_000, signal } = init;
  if (text.trim() === '' || text.length > queryCharsMax)
    throw new AmpError('AMP-1502', `A search needs a text of 1 to ${queryCharsMax} characters.`);
  if (![limit, ownerLimit].every((count) => Number.isInteger(count) && count >= 1 && count <= passagesMax))
    throw new AmpError('AMP-1502', `A search returns 1 to ${passagesMax} passages.`);
  const owners = await findOwners(agent, text);
  const candidates = init.all === true ? owners : owners.slice(0, askedMax);
  const replies = new Map<Did, OwnerReply | string>();
  const isNamed = findTitlesIn(text);
  // A matching title shows that one subject was found, not that the question is answered.
  const isGood = ({ score, passages: [best] }: OwnerReply) =>
    score - (best !== undefined && isNamed(best) ? titleBonus : 0) >= scoreWanted;
  let round = init.all === true ? owners : chooseFirstRound(owners);
  while (round.length > 0) {
    const ask = ({ agent: owner }: Owner) =>
      searchOwner(agent, owner, { text, limit: ownerLimit }, { timeoutMs, signal });
    const latest = await Promise.all(round.map(ask));
    for (const [at, reply] of latest.entries()) replies.set(round[at]!.agent, reply);
    const rest = candidates.filter((owner) => !replies.has(owner.agent));
    round = shouldWiden([...replies.values()], latest, isGood) ? rest.slice(0, replies.size + 1) : [];
  }
  const [merged, offline] = await Promise.all([
    mergeReplies(agent, replies, limit),
    listOfflineOwners(agent),
  ]);
  const unanswered = [...merged.unanswered, ...offline.filter((owner) => !replies.has(owner.agent))];
  return { ...merged, unanswered, asked: replies.size, owners: owners.length };
}

/** Nodes remember an owner for a day after it left. */
async function listOfflineOwners(agent: Agent): Promise<SearchResult['unanswered']> {
  const { items } = await agent.askNode({ type: 'query', what: 'agents', limit: 1_000 });
  return (items as readonly AttachedAgent[])
    .filter(({ isOnline, capabilities }) => !isOnline && capabilities.includes(documentsCapability.text))
    .map(({ did, name }) => ({ agent: did, name, reason: 'it is offline' }));
}

function chooseFirstRound(owners: readonly Owner[]): readonly Owner[] {
  const similarityMin = Math.min(promising.similarity, promising.shareOfBest * (owners[0]?.similarity ?? 0));
  return [
    ...owners
      .filter((owner) => owner.hasSummary && owner.similarity >= similarityMin)
      .slice(0, firstRoundMax),
    ...owners.filter((owner) => !owner.hasSummary).slice(0, askedMax - firstRoundMax),
  ];
}

/**
 * The search goes on while nothing good is found. It also goes on while new owners keep adding relevant passages: the
 * subject is then spread over the mesh, and a second fact may lie anywhere.
 */
function shouldWiden(
  all: readonly (OwnerReply | string)[],
  latest: typeof all,
  isGood: (reply: OwnerReply) => boolean,
): boolean {
  const count = (replies: typeof all, scoreMin: number) =>
    replies.filter((reply) => typeof reply !== 'string' && reply.score >= scoreMin).length;
  return (
    !all.some((reply) => typeof reply !== 'string' && isGood(reply)) ||
    (count(all, relevantScoreMin) > 1 && count(latest, relevantScoreMin) > 0)
  );
}

async function mergeReplies(agent: Agent, replies: ReadonlyMap<Did, OwnerReply | string>, limit: number) {
  const answered = [...replies].flatMap(([owner, reply]) =>
    typeof reply === 'string' ? [] : [{ owner, ...reply }],
  );
  const failed = [...replies].flatMap(([owner, reason]) =>
    typeof reason === 'string' ? [{ owner, reason }] : [],
  );
  const known = failed.length === 0 ? [] : await agent.listAgents(failed.map(({ owner }) => owner));
  return {
    passages: answered
      .flatMap(({ owner, name, passages }) => passages.map((passage) => ({ agent: owner, name, ...passage })))
      .sort((a, b) => b.score - a.score)
      .slice(0, limit),
    unanswered: failed.map(({ owner, reason }) => ({
      agent: owner,
      name: known.find(({ did }) => did === owner)?.name ?? owner,
      reason,
    })),
    answersOnly: answered
      .filter((one) => one.isWithheld)
      .map(({ owner, name, score }) => ({ agent: owner, name, score })),
    unreadFiles: answered.reduce((sum, { unreadCount = 0 }) => sum + unreadCount, 0),
    unreadBy: answered
      .map(({ owner, name, unreadCount = 0 }) => ({ agent: owner, name, count: unreadCount }))
      .filter(({ count }) => count > 0),
  };
}
