/** Federated search: asks the most promising owners first, and more of them while the results are weak. */
import type { Agent } from '../../../client/connection/index.ts';
import { findTravel, reasonOf } from '../../../client/internal.ts';
import type { Did } from '../../../protocol/brand.ts';
import { AmpError } from '../../../protocol/errors.ts';
import type { NamedSource } from '../../../protocol/machines/index.ts';
import { oneLine } from '../../../protocol/models/fence.ts';
import type { Delegation, Label, PrivateOwner } from '../../../protocol/privacy/index.ts';
import { askOwner } from './ask-owner.ts';
import { isLabelled, type Labelled, selectAdmitted } from './check-label.ts';
import { compareChoices } from './compare-choices.ts';
import { excludesRequester, findOwners, type Owner } from './find-owners.ts';
import { type AskOwner, followLinks, listPassages } from './follow-links.ts';
import { mergeCopies } from './merge-copies.ts';
import { answerRequest, type OwnerReply } from './owner-protocol.ts';
import {
  type DocumentSource,
  goodScore,
  type Passage,
  passagesMax,
  queryCharsMax,
  type ReferredDocument,
  relevantScoreMin,
  titleBonus,
} from './passage.ts';
import { type Directory, type ListedSource, nameSource, readDirectory } from './read-directory.ts';
import { checkFilter, type DocumentFilter, isOwnerNamed } from './search-filter.ts';
import { findTitlesIn } from './select-evidence.ts';
import { sharesOnlyNames } from './shares-only-names.ts';

export interface SearchInit extends DocumentFilter, Labelled {
  /** Search only these owners. Each is a DID or a name; `legal` also matches `legal-0`. */
  readonly owners?: readonly string[] | undefined;
  /** Search only these machines: names, patterns, labels or a cluster, as in `web*,role=db`. */
  readonly on?: string | undefined;
  /** Search only the owners among these DIDs. Unlike `owners`, it may list agents that share no documents. */
  readonly among?: readonly string[] | undefined;
  /** Search again for the rare names in the best passages. @default true */
  readonly followLinks?: boolean | undefined;
  /** Search only documents, and no logs, databases or history. @default false */
  readonly skipsRecords?: boolean | undefined;
  /** Looks for the documents that refer to this one. */
  readonly about?: ReferredDocument | undefined;
  /** The agent's own documents, to be searched like another owner's documents. */
  readonly own?: DocumentSource | undefined;
  /** Searches with the permissions of a job's requester. */
  readonly delegation?: Delegation | undefined;
  /** Passages to return, at most 50. @default 10 */
  readonly limit?: number | undefined;
  /** Passages to request from each owner, at most 50. @default limit */
  readonly ownerLimit?: number | undefined;
  /** How many of each owner's best passages are always returned, even if the result then exceeds `limit`. @default 0 */
  readonly keptPerOwner?: number | undefined;
  /** The search widens until a passage has this score. @default 0.48 */
  readonly scoreWanted?: number | undefined;
  /** Query every owner, regardless of its summary. @default false */
  readonly all?: boolean | undefined;
  /** How long to wait for each owner. @default 5,000 plus its travel time */
  readonly timeoutMs?: number | undefined;
  readonly signal?: AbortSignal | undefined;
  /** Searches for one request can pass the same empty object, so that the owners are looked up only once. */
  readonly directory?: { all?: Promise<Directory>; ranked?: readonly Owner[] } | undefined;
}

export interface SearchResult {
  /** The best first. */
  readonly passages: readonly Passage[];
  /** The number of owners that were contacted. */
  readonly asked: number;
  /** The number of owners that are online. */
  readonly owners: number;
  /** Owners that were contacted and gave no result, and owners that are offline. */
  readonly unanswered: readonly (NamedSource & { readonly agent: Did; readonly reason: string })[];
  /** The number of files that the contacted owners could not read. */
  readonly unreadFiles: number;
  /** The owners of the unread files, each with its number of unread files. */
  readonly unreadBy: readonly { readonly agent: Did; readonly name: string; readonly count: number }[];
  /** Owners that are still indexing, each with its number of files that were not searched: 0 if only embeddings are missing. */
  readonly pendingBy?: SearchResult['unreadBy'];
  /** Notices about the parts of their logs and databases that owners did not read. */
  readonly notices?: readonly string[];
  /** The search's filter, if no file of any owner that replied matches it. */
  readonly unmatchedFilter?: DocumentFilter;
  /** The owners that were not asked for the names in a private passage, because its source does not admit their hosts. */
  readonly heldBack?: readonly string[];
  /** The private folders that replied. */
  readonly privateOwners?: readonly (PrivateOwner & { readonly name: string })[];
  /** Owners that share answers only, with the score of their best passage. */
  readonly answersOnly: readonly { readonly agent: Did; readonly name: string; readonly score: number }[];
}

// The thresholds were chosen on XQuAD and HotpotQA.
/** An owner is asked at once if its summary is so similar to the query, or nearly as similar as the best one. */
const promising = { similarity: 0.28, shareOfBest: 0.8 };
const firstRoundMax = 8;
/** Owners that are asked before a passage that has only the query's names counts as good. Three rounds reach as many. */
const askedForNameMin = 7;
/** Maximum owners that one search contacts, unless `all` is set. */
const askedMax = 64;

/**
 * Searches the documents of all other agents. No LLM is involved.
 * @throws AmpError AMP-1502 for an empty or overlong query, an invalid filter or an unknown owner
 */
export async function searchDocuments(
  agent: Agent,
  text: string,
  init: SearchInit = {},
): Promise<SearchResult> {
  const { limit = 10, ownerLimit = limit, scoreWanted = goodScore, signal, delegation } = init;
  if (text.trim() === '' || text.length > queryCharsMax) {
    throw new AmpError('AMP-1502', `A search needs a text of 1 to ${queryCharsMax} characters.`);
  }
  if (![limit, ownerLimit].every((count) => Number.isInteger(count) && count >= 1 && count <= passagesMax)) {
    throw new AmpError('AMP-1502', `A search returns 1 to ${passagesMax} passages.`);
  }
  const filter = checkFilter(init);
  // Discovery may send its text to other nodes, and named agents need no ranking.
  const listed = await listOwners(
    agent,
    init.among === undefined && !isLabelled(init) ? text : 'documents',
    init,
  );
  const isAmong = (owner: { readonly agent: Did }) => init.among?.includes(owner.agent) ?? true;
  const owners = listed.owners.filter(isAmong);
  const offline = listed.offline.filter(isAmong);
  const placements = new Map(owners.map((owner) => [owner.agent, owner.placement]));
  // The logs of a fleet must not take the places of folders with documents.
  const wantsDocuments = init.about !== undefined || (init.skipsRecords && owners.length > askedMax);
  const searchable = wantsDocuments ? owners.filter((owner) => !owner.hasOnlyRecords) : owners;
  const travel = await findTravel(
    agent,
    searchable.slice(0, askedMax).map((owner) => owner.agent),
  );
  const ask: AskOwner = async (owner, request, ofClue) => {
    const label = ofClue ? [...ofClue, ...(init.label ?? [])] : init.label;
    const { timeoutMs = 5_000 + travel([owner]) } = init;
    const { about, skipsRecords } = init;
    const asked = { ...request, ...filter, ...(about && { about }), ...(skipsRecords && { skipsRecords }) };
    return owner === agent.did
      ? await answerRequest(init.own!, asked).then((answer) => ({ name: agent.name, ...answer }), reasonOf)
      : await askOwner(agent, owner, asked, {
          timeoutMs,
          signal,
          delegation,
          label,
          isClue: init.isClue,
          placement: placements.get(owner),
        });
  };
  const hasChosenOwners = (init.owners ?? init.among ?? init.about) !== undefined;
  const isAll = init.all === true || isLabelled(init) || hasChosenOwners || Object.keys(filter).length > 0;
  const candidates = init.all === true ? searchable : searchable.slice(0, askedMax);
  const replies = new Map<Did, OwnerReply | string>();
  const isNamed = findTitlesIn(text);
  // A matching title shows that one subject was found, not that the question is answered.
  // Nor does a matching name, and summaries say little about which other owners mention it.
  const isGood = ({ score, passages: [best] }: OwnerReply) => {
    if (best === undefined) return score >= scoreWanted;
    const scoreWithoutTitle = isNamed(best) ? score - titleBonus : score;
    const hasAskedEnough = replies.size >= askedForNameMin;
    return scoreWithoutTitle >= scoreWanted && (hasAskedEnough || !sharesOnlyNames(text, best.text));
  };
  let round = isAll ? candidates : chooseFirstRound(searchable, init.skipsRecords !== true);
  while (round.length > 0) {
    const latest = await Promise.all(round.map((owner) => ask(owner.agent, { text, limit: ownerLimit })));
    for (const [at, reply] of latest.entries()) replies.set(round[at]!.agent, reply);
    const rest = candidates.filter((owner) => !replies.has(owner.agent));
    round = shouldWiden([...replies.values()], latest, isGood) ? rest.slice(0, replies.size + 1) : [];
  }
  const refused: Did[] = [];
  for (const owner of owners) {
    const reply = replies.get(owner.agent);
    const isRefused =
      typeof reply === 'string' ? await excludesRequester(agent, owner, delegation) : reply?.isRefused;
    if (isRefused) {
      refused.push(owner.agent);
    }
  }
  for (const owner of refused) replies.delete(owner);
  const dids = candidates.map((owner) => owner.agent).filter((owner) => !refused.includes(owner));
  const held = new Set<Did>();
  async function admit(receivers: readonly Did[], label: Label | undefined) {
    const admitted = new Set(await selectAdmitted(agent, receivers, { label, delegation, isClue: true }));
    for (const receiver of receivers) if (!admitted.has(receiver)) held.add(receiver);
    return [...admitted];
  }
  const found =
    init.followLinks === false
      ? compareChoices(listPassages(replies))
      : await followLinks(replies, dids, ask, admit);
  const gaps = await listGaps(agent, replies, owners);
  const isCut = searchable.length > candidates.length && replies.size + refused.length >= candidates.length;
  const notices = [
    ...(listed.gap === undefined ? [] : [describeListGap(listed.gap)]),
    ...(isCut
      ? [
          `The documents of only ${askedMax} of ${searchable.length} folders were searched. \`ampmesh search --all\` asks every one.`,
        ]
      : []),
    ...(gaps.notices ?? []),
  ];
  const searched = [...replies.values()].flatMap((reply) =>
    typeof reply === 'string' || reply.isWithheld ? [] : reply,
  );
  const isUnmatched = searched.length > 0 && searched.every(({ matchCount }) => matchCount === 0);
  const privateOwners = [...replies].flatMap(([did, reply]) =>
    typeof reply !== 'string' && reply.isRestricted
      ? { agent: did, name: reply.name, epoch: reply.epoch ?? 0 }
      : [],
  );
  const passages = selectBest(found, limit, init.keptPerOwner).map(({ lead, link, ...passage }): Passage => {
    const own = privateOwners.find((owner) => owner.agent === passage.agent);
    return own
      ? { label: [{ agent: own.agent, epoch: own.epoch }], ...passage, isRestricted: true }
      : passage;
  });
  for (const source of passages.flatMap(({ label = [] }) => label)) init.onPrivate?.(source);
  return {
    passages,
    ...(held.size > 0 && { heldBack: [...held].map((did) => placements.get(did)?.name ?? agent.name) }),
    ...(privateOwners.length > 0 && { privateOwners }),
    ...(isUnmatched && { unmatchedFilter: filter }),
    ...gaps,
    ...(notices.length > 0 && { notices }),
    unanswered: [...gaps.unanswered, ...offline.filter((owner) => !replies.has(owner.agent))],
    asked: replies.size,
    owners: owners.length - refused.length,
  };
}

/**
 * The owners that a search may contact, the most promising first, and those that are offline.
 * @throws AmpError AMP-1502 if `init.owners` names an unknown owner
 */
export async function listOwners(
  agent: Agent,
  text: string,
  init: Pick<SearchInit, 'on' | 'owners' | 'own' | 'delegation' | 'directory'>,
) {
  const { directory = {} } = init;
  const { sources, gap } = await readDirectory(agent, { ...init, directory });
  const others = directory.ranked ?? (await findOwners(agent, text, { ...init, directory }));
  // Among more owners, each text needs its own ranking.
  if (others.length <= askedMax) directory.ranked = others;
  const offline = listOffline(sources).filter(
    (owner) => init.delegation?.folders?.includes(owner.agent) ?? true,
  );
  const hasOwn = init.own && (init.on === undefined || sources.some((source) => source.agent === agent.did));
  const owners: readonly Owner[] = [
    ...others,
    ...(hasOwn ? [{ agent: agent.did, similarity: 0, hasSummary: false }] : []),
  ];
  if (init.owners === undefined) return { owners, offline, gap };

  const placements = new Map(
    sources.flatMap((source) => (source.isCode ? [] : [[source.agent, source.placement]])),
  );
  const known = [...owners, ...offline].map(({ agent: did }) => {
    const { name = agent.name, source = name } = placements.get(did) ?? {};
    return { agent: did, name, source };
  });
  const chosen = init.owners.flatMap((wanted) => {
    const named = known.filter(
      (owner) => isOwnerNamed(owner, wanted) || isOwnerNamed({ ...owner, name: owner.source }, wanted),
    );
    if (named.length > 0) return named.map((owner) => owner.agent);
    const names = [...new Set(known.map(({ source }) => oneLine(source, 64)))].slice(0, askedMax);
    const hint = sources.some(({ placement }) => placement.peer) ? ' To choose machines, use --on.' : '';
    throw new AmpError(
      'AMP-1502',
      `No owner "${oneLine(wanted, 100)}" shares documents with you. Known owners: ${names.join(', ') || 'none'}.${hint}`,
    );
  });
  const isChosen = (owner: { readonly agent: Did }) => chosen.includes(owner.agent);
  return { owners: owners.filter(isChosen), offline: offline.filter(isChosen), gap };
}

function selectBest(found: readonly Passage[], limit: number, keptPerOwner = 0): readonly Passage[] {
  if (keptPerOwner === 0) return mergeCopies(found, limit);
  const ranked = mergeCopies(found);
  const byOwner = Map.groupBy(ranked, ({ agent }) => agent);
  return ranked.filter(
    (passage, at) => at < limit || byOwner.get(passage.agent)!.indexOf(passage) < keptPerOwner,
  );
}

export const describeListGap = (reason: string) => `Further sources may exist: ${reason}.`;

/** An instance is not missed while another one of its agent runs. */
function listOffline(sources: readonly ListedSource[]): SearchResult['unanswered'] {
  const running = new Set(sources.flatMap(({ identity, isOnline }) => (isOnline ? (identity ?? []) : [])));
  return sources
    .filter(({ isCode, isOnline, identity = '' }) => !isCode && !isOnline && !running.has(identity))
    .map(({ agent, placement }) => ({
      agent,
      ...nameSource(placement),
      reason: placement.machine.absence ?? 'it is offline',
    }));
}

/** A summary says nothing about an owner's records. */
function chooseFirstRound(owners: readonly Owner[], wantsRecords: boolean): readonly Owner[] {
  const hasWantedRecords = (owner: Owner) => wantsRecords && owner.hasRecords;
  const isKnown = (owner: Owner) => owner.hasSummary && !hasWantedRecords(owner);
  const similarityMin = Math.min(promising.similarity, promising.shareOfBest * (owners[0]?.similarity ?? 0));
  return [
    ...owners.filter((owner) => isKnown(owner) && owner.similarity >= similarityMin).slice(0, firstRoundMax),
    ...owners.filter((owner) => !isKnown(owner)).slice(0, askedMax - firstRoundMax),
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

/** Lists the gaps in the owners' replies. */
export async function listGaps(
  agent: Agent,
  replies: ReadonlyMap<Did, OwnerReply | string>,
  owners: readonly Owner[] = [],
) {
  const placements = new Map(owners.map((owner) => [owner.agent, owner.placement]));
  const answered = [...replies].flatMap(([owner, reply]) =>
    typeof reply === 'string' ? [] : [{ owner, ...reply }],
  );
  const failed = [...replies].flatMap(([owner, reason]) =>
    typeof reason === 'string' ? [{ owner, reason }] : [],
  );
  const known = failed.length === 0 ? [] : await agent.listAgents(failed.map(({ owner }) => owner));
  const unreadBy = answered
    .map(({ owner, name, unreadCount = 0, pendingCount = 0 }) => ({
      agent: owner,
      name,
      count: unreadCount - pendingCount,
    }))
    .filter(({ count }) => count > 0);
  const notices = answered.flatMap(
    ({ name, records }) => records?.notices?.map((notice) => `${name}: ${notice}`) ?? [],
  );
  return {
    ...(notices.length > 0 && { notices }),
    unanswered: failed.map(({ owner, reason }) => ({
      agent: owner,
      ...nameSource(placements.get(owner) ?? known.find(({ did }) => did === owner) ?? { name: owner }),
      reason,
    })),
    answersOnly: answered
      .filter((answer) => answer.isWithheld)
      .map(({ owner, name, score }) => ({ agent: owner, name, score })),
    unreadFiles: unreadBy.reduce((sum, { count }) => sum + count, 0),
    unreadBy,
    pendingBy: answered
      .filter((reply) => reply.pendingCount || reply.isEmbedding)
      .map(({ owner, name, pendingCount = 0 }) => ({ agent: owner, name, count: pendingCount })),
  };
}
