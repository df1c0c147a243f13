/** An owner's side of the source contract. The caller has checked that the sender may use the documents. */
import {
  findIdentifiers,
  hasWhole,
  identifiersMax,
  type SourceRecord,
  type SourceRequest,
  showTime,
} from '../../../protocol/sources/index.ts';
import { type DocumentSource, nameCharsMax, type ScoredExcerpt, type SourceSearchInit } from './passage.ts';
import { matchesFilter } from './search-filter.ts';

/** The passages that are returned for one identifier. */
const passagesEachMax = 4;
/** A line that has every word of a query is less likely to answer it than such a passage is. */
const wordScoreFactor = 0.7;
const identifierScore = 0.9;
/** A search has five seconds for everything. */
const searchMs = 3_000;

export async function answerSourceRequest(source: DocumentSource, request: SourceRequest, limit: number) {
  const { identifiers = [] } = request;
  const records = request.skipsRecords ? undefined : await source.records?.(request);
  const hitsByIdentifier = await Promise.all(
    identifiers.map(async (identifier) => {
      const candidates = source.lookUp?.(identifier) ?? (await source.search(identifier));
      // A table with a time column is also a document.
      const isRecord = (file: string) =>
        request.skipsRecords
          ? /\.(?:log|jsonl|ndjson|[ct]sv)$/i.test(file)
          : records?.records.some((record) => record.file === file && record.identifier === identifier);
      return candidates.filter(({ text, file }) => hasWhole(text, identifier) && !isRecord(file));
    }),
  );

  const passages = identifiers
    .map((link, at) => ({ link, own: hitsByIdentifier[at]! }))
    .filter(({ link }) => link.length <= nameCharsMax)
    .sort((a, b) => a.own.length - b.own.length)
    .flatMap(({ link, own }) => {
      const shown = own.slice(0, passagesEachMax).map((excerpt) => ({
        ...excerpt,
        score: 0,
        passageCount: source.files?.count(excerpt.file),
        version: source.files?.version?.(excerpt.file),
      }));
      return (source.notes?.annotate(shown) ?? shown).map((passage) => ({ ...passage, link }));
    });
  return {
    passages: passages.slice(0, limit),
    score: 0,
    hitCounts: hitsByIdentifier.map(({ length }) => length),
    records,
  };
}

/** The records that an ordinary search finds, as passages. */
export async function searchRecords(source: DocumentSource, text: string, init: SourceSearchInit) {
  if (source.records === undefined || (init.names ?? init.about) !== undefined || text.trim() === '') {
    return { passages: [], notices: [] };
  }

  const identifiers = findIdentifiers(text).slice(0, identifiersMax);
  const scope = { deadlineAtMs: Date.now() + searchMs, path: init.path, skipsIndexed: true };
  const exact =
    identifiers.length > 0 ? await source.records({ kind: 'lookup', identifiers }, scope) : undefined;
  const { records, notices = [] } = exact?.records.length
    ? exact
    : await source.records({ kind: 'match', text }, scope);

  return {
    passages: records
      .filter(({ isNamed, score }) => !isNamed || score !== 0)
      .map(toExcerpt)
      .filter((excerpt) => matchesFilter(excerpt, init)),
    notices: [...new Set([...(exact?.notices ?? []), ...notices])].slice(0, 16),
  };
}

export function toExcerpt({ text, file = 'records', line, place, at, score }: SourceRecord): ScoredExcerpt {
  return {
    text,
    file,
    line,
    heading: place,
    date: at === undefined ? undefined : showTime(at).slice(0, 10),
    score: score === undefined ? identifierScore : Math.round(1_000 * wordScoreFactor * score) / 1_000,
  };
}
