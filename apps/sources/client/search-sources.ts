/** `search` over every source that `ask` reaches, and with the same times. */
import type { Agent } from '../../../client/connection/index.ts';
import type { Did } from '../../../protocol/brand.ts';
import {
  findIdentifiers,
  identifiersMax,
  readWindow,
  type SourceRecord,
  showTime,
} from '../../../protocol/sources/index.ts';
import {
  describeHeldBack,
  digestText,
  matchesFilter,
  type Passage,
  type SearchInit,
  type SearchResult,
  searchDocuments,
  toExcerpt,
} from '../../documents/client/index.ts';
import { showSpread } from './cite-records.ts';
import { describeGapLines, describeMachines } from './describe-coverage.ts';
import { askForRecords } from './find-records.ts';
import { foldPeers } from './fold-peers.ts';
import { type SelectedSource, selectSources } from './select-sources.ts';

const usualLimit = 10;
/** A search of documents would not reach the records of more owners. */
const ownersAtOnceMax = 32;
/** These select documents and records by their day in UTC. */
const dateForm = /^\d{4}(?:-\d\d){0,2}$/;

/** @throws AmpError AMP-1502 for an invalid text, filter or selector */
export async function searchSources(
  agent: Agent,
  text: string,
  { owners, since, until, ...init }: SearchInit,
): Promise<SearchResult> {
  const hasClock = [since, until].some((bound) => bound !== undefined && !dateForm.test(bound));
  const dates = hasClock ? toDates(readWindow({ since, until }, Date.now())) : { since, until };
  const selectors = { owner: owners?.join() };
  const access = { ...init, directory: {} };
  const chosen = await selectSources(agent, selectors, access);
  const among = owners && [...chosen.sources, ...chosen.missing].map(({ id }) => id);
  const withRecords = chosen.sources.filter(({ address }) => address.hasRecords);
  const isFleet =
    withRecords.length > ownersAtOnceMax || withRecords.some(({ address }) => address.placement?.peer);
  const skipsRecords = hasClock || isFleet;
  const result = await searchDocuments(agent, text, {
    ...access,
    ...dates,
    ...(among && { among }),
    skipsRecords,
  });

  // Unless `skipsRecords` is set, the folders have already searched their records.
  const isWanted = ({ address }: SelectedSource) => skipsRecords || 'skill' in address;
  const scope = { ...selectors, ...(hasClock && { since, until }) };
  const identifiers = findIdentifiers(text).slice(0, identifiersMax);
  const exact =
    identifiers.length > 0
      ? await askForRecords(agent, { ...scope, kind: 'lookup', identifiers }, access, isWanted)
      : undefined;
  const { answers, coverage } = exact?.answers.some(({ records }) => records.length > 0)
    ? exact
    : await askForRecords(agent, { ...scope, kind: 'match', text }, access, isWanted);

  const isInFilter = (record: SourceRecord) =>
    matchesFilter(toExcerpt(record), { path: init.path, ...(!hasClock && dates) });
  const folded = foldPeers(
    answers.map((answer) => ({ ...answer, records: answer.records.filter(isInFilter) })),
  );
  const records = folded.flatMap(({ name, owner = agent.did, privateOwner, records: own }): Passage[] =>
    own.map((record) => ({
      ...toExcerpt(record),
      // A record stands alone, so it is a document of one passage.
      title: record.file ?? name,
      version: digestText(record.text),
      passageCount: 1,
      ...(record.spread && { heading: [record.place ?? [], showSpread(record.spread)].flat().join('. ') }),
      agent: owner as Did,
      name,
      ...(privateOwner && { isRestricted: true, label: [privateOwner] }),
    })),
  );
  const missed = new Set(result.unanswered.map(({ name }) => name));
  const gaps = coverage.gaps.filter(
    ({ source = '', machine }) => !missed.has(source) && !missed.has(`${source} on ${machine}`),
  );
  const notices = [
    ...new Set([...(result.notices ?? []), ...describeGapLines(gaps)]),
    ...describeHeldBack(result),
    ...folded.flatMap(({ omission }) => omission ?? []),
    ...(isFleet ? [describeMachines(coverage)] : []),
  ];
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
    asked: Math.max(result.asked + furtherCount, answers.filter(({ placement }) => placement).length),
    owners: result.owners + furtherCount,
    ...(notices.length > 0 && { notices }),
  };
}

function toDates(window: ReturnType<typeof readWindow>) {
  return Object.fromEntries(Object.entries(window).map(([bound, ms]) => [bound, showTime(ms).slice(0, 10)]));
}
