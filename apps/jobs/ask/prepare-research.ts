/** What a lead with tools gets besides the few best passages: more of them, the sources of earlier findings, later documents, and the owners' names. */

import type { Agent } from '../../../client/connection/index.ts';
import type { TeamBrief } from '../../../protocol/job/messages.ts';
import { hasBound, readWindow, toIsoWindow } from '../../../protocol/sources/index.ts';
import {
  findFacts,
  findReferences,
  hasRelevantPassage,
  hasRivalFigure,
  type Naming,
  type Passage,
  recallFindings,
  relevantScoreMin,
  type SearchInit,
  type SearchResult,
  tableName,
  toBriefed,
} from '../../documents/client/index.ts';
import type { AskInit } from '../job/index.ts';

const passagesMax = 12;
const laterMax = 3;
/** The most weak passages that the lead gets if no passage is relevant. */
const weakMax = 3;
export const weakScoreMin = 0.2;
const runnersUpMax = 6;
const runnerUpScoreMin = 0.1;
/** A memo of this length costs few tokens, so it is a runner-up with any score. */
const shortChars = 400;
/** A passage with less than this share of the best score is rarely needed. */
const shareOfBestMin = 0.6;

/** Rows of a table are full of names that have nothing to do with the question. */
const isLinked = (via: Passage['via']) => via?.every(({ file }) => !tableName.test(file)) === true;

export interface FirstSearch {
  readonly text: string;
  readonly result: SearchResult;
  /** The passages that every lead gets. */
  readonly used: readonly Passage[];
  /** Passages of the files that refer to the best matches. */
  readonly references: readonly Passage[];
  /** The only owners that the request allows. */
  readonly only: readonly string[] | undefined;
  readonly scope: SearchInit;
  readonly isGuest: boolean;
}

/** The team gets only the private folders that are in `privateOwners`. Returns `undefined` if no owner may be asked. */
export async function prepareResearch(
  agent: Agent,
  init: AskInit,
  searches: readonly FirstSearch[],
  privateOwners: readonly { readonly agent: string }[],
  hasRecords = false,
): Promise<TeamBrief['research']> {
  if (!hasRecords && searches.every(({ result }) => result.owners === 0)) return undefined;
  const { only } = searches[0]!;
  const isInJob = (owner: { readonly agent: string }) =>
    privateOwners.some((privateOwner) => privateOwner.agent === owner.agent);

  const mayUse = (owner: string, isRestricted: boolean) => {
    const isSearched = only?.includes(owner) ?? true;
    const isAllowedFolder = init.folders?.includes(owner) ?? true;
    return isSearched && isAllowedFolder && (!isRestricted || isInJob({ agent: owner }));
  };
  // The chain that led to a passage names its files, and quotes them.
  const mayShow = ({ agent: owner, isRestricted, label = [] }: Passage) =>
    label.every(isInJob) && mayUse(owner, isRestricted === true);
  const owners = new Map(
    searches.flatMap(({ result }) =>
      result.passages.filter(mayShow).map((passage) => [passage.agent, passage.name] as const),
    ),
  );
  // An audience's sources of records have no passage that matches.
  const allowed = hasRecords && init.audienceFolders?.length ? [...init.audienceFolders] : [...owners.keys()];
  if (allowed.length === 0 && only !== undefined) return undefined;
  const relevant = searches.filter(({ result }) => hasRelevantPassage(result));
  const used = searches.flatMap((search) => search.used);
  const recalled = await recallFindings(agent, used, mayUse);
  const references = searches.flatMap((search) => search.references);
  const later = relevant.map(listLater);
  const best = relevant.flatMap(({ result: { passages } }) =>
    passages.filter(({ score, via }) => isLinked(via) || score >= shareOfBestMin * passages[0]!.score),
  );
  // A question in other words than its document matches weakly, and an LLM can still recognise the answer.
  const weak =
    relevant.length > 0
      ? []
      : searches[0]!.result.passages.filter(({ score }) => score >= weakScoreMin).slice(0, weakMax);
  // A rule may be changed in passing, in other words and without a reference. Free places go to the next best files.
  const runnersUp = relevant.flatMap(({ result: { passages } }) =>
    passages
      .filter(isFirstOfFile)
      .filter((passage) => !best.includes(passage) && !tableName.test(passage.file))
      .filter(({ score, text }) => score >= runnerUpScoreMin || text.length <= shortChars)
      .slice(0, runnersUpMax),
  );
  const found = [
    ...weak,
    ...references.filter(isFirstOfFile),
    ...later.flat(),
    ...references,
    ...best.sort((a, b) => b.score - a.score),
    ...runnersUp,
  ].filter(mayShow);
  const all = [
    ...used.map(toBriefed),
    ...recalled.map((claim) => ({ ...claim, isRecalled: true })),
    ...found.map(toBriefed),
  ];
  const further = all.filter(
    (claim, at) =>
      at >= used.length &&
      at === all.findIndex((other) => other.owner === claim.owner && other.text === claim.text),
  );
  return {
    owners: [...owners.values()].slice(0, 64),
    passages: further.slice(
      0,
      Math.max(laterMax, passagesMax - used.length) + recalled.length + Math.ceil(references.length / 2),
    ),
    ...(hasRecords && { hasRecords }),
    ...(hasRecords && hasBound(init) && { window: toIsoWindow(readWindow(init, Date.now())) }),
    ...(only && { only: allowed.slice(0, 64) }),
    ...(init.budget?.tokens !== undefined && { budgetTokens: init.budget.tokens }),
  };
}

const isFirstOfFile = (passage: Passage, at: number, all: readonly Passage[]) =>
  at === all.findIndex(({ agent, file }) => agent === passage.agent && file === passage.file);

/** A later document on the same subject may rank below the one that it replaces. */
function listLater({ result: { passages } }: FirstSearch): readonly Passage[] {
  const { date: first } = passages[0]!;
  return passages
    .filter(({ date = '', score, via }) => first && date > first && score >= relevantScoreMin && !via)
    .slice(0, laterMax);
}

/** The passages that may amend the best matches. A failure leaves the answer to the matches alone. */
export async function findChanges(
  agent: Agent,
  init: SearchInit & { readonly onProblem: AskInit['onProblem'] },
  text: string,
  found: readonly Passage[],
  onNaming: (naming: Naming) => void,
): Promise<readonly Passage[]> {
  const matches = found.filter(({ score }) => score >= weakScoreMin);
  const anchors = (matches[0]?.score ?? 0) < relevantScoreMin ? matches.slice(0, 1) : matches;
  return findReferences(agent, text, anchors, init, onNaming).catch((problem: unknown) => {
    init.onProblem?.(problem);
    return [];
  });
}

/** Even an LLM that gets only a few passages must see a likely change of the best one. */
export function withLikelyChanges(
  best: readonly Passage[],
  references: readonly Passage[],
): readonly Passage[] {
  const changes = references
    .filter(
      ({ reference, refersTo }) => reference?.isLikelyChange && best.some(({ file }) => file === refersTo),
    )
    .filter(isFirstOfFile)
    .slice(0, 2);
  const isSame = (a: Passage) => (b: Passage) => a.agent === b.agent && a.text === b.text;
  // Without a likely change, the best of the other references may be one if it has another figure in the same unit.
  const figures = changes.length > 0 || best.length > 2 ? [] : findFacts(best[0]?.text ?? '');
  const rival = references
    .slice(0, 3)
    .find((reference) => !best.some(isSame(reference)) && hasRivalFigure(figures, reference.text));
  const added = [...changes.filter((change) => !best.some(isSame(change))), ...(rival ? [rival] : [])];
  // A change may itself have been changed.
  const further = references.find(
    (reference) =>
      ![...best, ...added].some(isSame(reference)) &&
      added.some(
        ({ file, text }) => file === reference.refersTo && hasRivalFigure(findFacts(text), reference.text),
      ),
  );
  return [
    ...best.map((passage) => {
      const { refersTo, reference } = changes.find(isSame(passage)) ?? {};
      return refersTo === undefined ? passage : { ...passage, via: undefined, refersTo, reference };
    }),
    ...added,
    ...(further ? [further] : []),
  ];
}
