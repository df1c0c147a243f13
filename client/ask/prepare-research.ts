/** What a lead with tools gets besides the few best passages: more of them, the sources of earlier findings, later documents, and the owners' names. */
import type { Evidence, TeamBrief } from '../../protocol/job/messages.ts';
import type { Agent } from '../connection/index.ts';
import {
  hasRelevantPassage,
  type Passage,
  recallFindings,
  relevantScoreMin,
  type SearchResult,
  searchDocuments,
  tableName,
  toEvidence,
} from '../documents/index.ts';
import type { AskInit } from '../job/index.ts';

const passagesMax = 12;
const laterMax = 3;
/** What the lead gets if no passage is relevant. */
const [weakMax, weakScoreMin] = [3, 0.2];
/** A passage with less than this share of the best score is rarely needed. */
const shareOfBestMin = 0.6;

/** Rows of a table are full of names that have nothing to do with the question. */
const isLinked = (via: Passage['via']) => via?.every(({ file }) => !tableName.test(file)) === true;

export interface FirstSearch {
  readonly text: string;
  readonly result: SearchResult;
  /** The passages that every lead gets. */
  readonly used: readonly Passage[];
  /** The only owners that the request allows. */
  readonly only: readonly string[] | undefined;
}

/** Of private folders, the team gets only those in `privateOwners`. Returns `undefined` if no owner may be asked. */
export async function prepareResearch(
  agent: Agent,
  init: AskInit,
  searches: readonly FirstSearch[],
  privateOwners: readonly { readonly agent: string }[],
): Promise<TeamBrief['research']> {
  if (searches.every(({ result }) => result.owners === 0)) return undefined;
  const { only } = searches[0]!;
  const isInJob = (owner: { readonly agent: string }) =>
    privateOwners.some((one) => one.agent === owner.agent);
  const others = searches
    .flatMap(({ result }) => result.privateOwners ?? [])
    .filter((owner) => !isInJob(owner));
  const mayUse = (owner: string, isRestricted: boolean) =>
    (only?.includes(owner) ?? true) &&
    (init.folders?.includes(owner) ?? true) &&
    (!isRestricted || isInJob({ agent: owner }));
  // The chain that led to a passage names its files, and quotes them.
  const mayShow = ({ agent: owner, isRestricted, via = [] }: Passage) =>
    !via.some((step) => others.some(({ name }) => name === step.name)) &&
    mayUse(owner, isRestricted === true);
  const owners = new Map(
    searches.flatMap(({ result }) =>
      result.passages.filter(mayShow).map((one) => [one.agent, one.name] as const),
    ),
  );
  if (owners.size === 0 && only !== undefined) return undefined;
  const relevant = searches.filter(({ result }) => hasRelevantPassage(result));
  const used = searches.flatMap((one) => one.used);
  const [recalled, ...later] = await Promise.all([
    recallFindings(agent, used, mayUse),
    ...relevant.map((one) => findLater(agent, init, one)),
  ]);
  const best = relevant.flatMap(({ result: { passages } }) =>
    passages.filter(({ score, via }) => isLinked(via) || score >= shareOfBestMin * passages[0]!.score),
  );
  // A question in other words than its document matches weakly, and an LLM can still recognise the answer.
  const weak =
    relevant.length > 0
      ? []
      : searches[0]!.result.passages.filter(({ score }) => score >= weakScoreMin).slice(0, weakMax);
  const found = [...weak, ...later.flat(), ...best.sort((a, b) => b.score - a.score)].filter(mayShow);
  const all = [...used.map(toBriefed), ...recalled, ...found.map(toBriefed)];
  const further = all.filter(
    (one, at) =>
      at >= used.length &&
      at === all.findIndex((other) => other.owner === one.owner && other.text === one.text),
  );
  return {
    owners: [...owners.values()].slice(0, 64),
    passages: further.slice(0, Math.max(laterMax, passagesMax - used.length) + recalled.length),
    ...(only && { only: [...owners.keys()].slice(0, 64) }),
    ...(init.budget?.tokens !== undefined && { budgetTokens: init.budget.tokens }),
  };
}

/** A copy at another owner may lie in a private folder, which the team must not learn of. */
export function toBriefed(passage: Passage): Evidence {
  return toEvidence({
    ...passage,
    copies: passage.copies?.filter(({ name = passage.name }) => name === passage.name),
  });
}

/** An amendment is often worded unlike the question, and so ranks below the document that it replaces. */
async function findLater(
  agent: Agent,
  init: AskInit,
  { text, result: { passages } }: FirstSearch,
): Promise<readonly Passage[]> {
  const { date } = passages[0]!;
  const nextDayMs = Date.parse(date ?? '') + 86_400_000;
  if (!(nextDayMs <= Date.now() + 86_400_000 / 2)) return [];
  const since = new Date(nextDayMs).toISOString().slice(0, 10);
  const found = await searchDocuments(agent, text, {
    since,
    owners: init.folders,
    limit: laterMax,
    followLinks: false,
    signal: init.signal,
  });
  return found.passages.filter(({ score }) => score >= relevantScoreMin);
}
