/** `search` over every source that `ask` reaches, and with the same times. */
import type { Agent } from '../../../client/connection/index.ts';
import type { Did } from '../../../protocol/brand.ts';
import { findIdentifiers, identifiersMax, readWindow, showTime } from '../../../protocol/sources/index.ts';
import {
  describeHeldBack,
  matchesFilter,
  type Passage,
  type SearchInit,
  type SearchResult,
  searchDocuments,
  toExcerpt,
} from '../../documents/client/index.ts';
import { describeGapLines } from './describe-coverage.ts';
import { askForRecords } from './find-records.ts';
import { type SelectedSource, selectSources } from './select-sources.ts';

const usualLimit = 10;
/** These select documents and records by their day in UTC. */
const dateForm = /^\d{4}(?:-\d\d){0,2}$/;

/** @throws AmpError AMP-1502 for an invalid text, filter or selector */
export async function searchSources(
  agent: Agent,
  text: string,
  { on, owners, since, until, ...init }: SearchInit & { readonly on?: string | undefined },
): Promise<SearchResult> {
  const hasClock = [since, until].some((bound) => bound !== undefined && !dateForm.test(bound));
  const dates = hasClock ? toDates(readWindow({ since, until }, Date.now())) : { since, until };
  const selectors = { on, owner: owners?.join() };
  const chosen = (on ?? owners) === undefined ? undefined : await selectSources(agent, selectors, init);
  const among = chosen && [...chosen.sources, ...chosen.missing].map(({ id }) => id);
  const access = { ...init, directory: {} };
  const result = await searchDocuments(agent, text, {
    ...access,
    ...dates,
    ...(among && { among }),
    skipsRecords: hasClock,
  });

  // Otherwise the folders have searched their records too.
  const isWanted = ({ address }: SelectedSource) => hasClock || 'skill' in address;
  const scope = { ...selectors, ...(hasClock && { since, until }) };
  const identifiers = findIdentifiers(text).slice(0, identifiersMax);
  const exact =
    identifiers.length > 0
      ? await askForRecords(agent, { ...scope, kind: 'lookup', identifiers }, access, isWanted)
      : undefined;
  const { answers, coverage } = exact?.answers.some(({ records }) => records.length > 0)
    ? exact
    : await askForRecords(agent, { ...scope, kind: 'match', text }, access, isWanted);

  const records = answers
    .flatMap(({ name, owner = agent.did, privateOwner, records: own }): Passage[] =>
      own.map((one) => ({
        ...toExcerpt(one),
        agent: owner as Did,
        name,
        ...(privateOwner && { isRestricted: true, label: [privateOwner] }),
      })),
    )
    .filter((one) => matchesFilter(one, { path: init.path, ...(!hasClock && dates) }));
  const gaps = coverage.gaps.filter(({ source }) => !result.unanswered.some(({ name }) => name === source));
  const notices = [...(result.notices ?? []), ...describeGapLines(gaps), ...describeHeldBack(result)];
  const furtherCount = answers.filter(({ owner }) => owner === undefined).length;
  const { unmatchedFilter, ...rest } = result;
  const passages = [...result.passages, ...records];

  return {
    ...rest,
    ...(unmatchedFilter && records.length === 0 && { unmatchedFilter }),
    passages:
      records.length === 0
        ? passages
        : passages.sort((a, b) => b.score - a.score).slice(0, init.limit ?? usualLimit),
    asked: result.asked + furtherCount,
    owners: result.owners + furtherCount,
    ...(notices.length > 0 && { notices }),
  };
}

function toDates(window: ReturnType<typeof readWindow>) {
  return Object.fromEntries(Object.entries(window).map(([bound, ms]) => [bound, showTime(ms).slice(0, 10)]));
}
