/** A search result in words, for people and for LLMs. */
import { countOf } from '../../../protocol/count-of.ts';
import { fenceText, oneLine } from '../../../protocol/fence.ts';
import { foldSources, type NamedSource } from '../../../protocol/machines/index.ts';
import { unescapeHostRanges } from './host-ranges.ts';
import {
  citePassage,
  copiesMax,
  describeContext,
  type Passage,
  partialSearchScoreMin,
  relevantScoreMin,
  type ScoredExcerpt,
} from './passage.ts';
import type { SearchResult } from './search-documents.ts';

export const notFound = 'Nothing relevant was found in the shared documents.';
/** The reason of the gap that an LLM's reply leaves if it rests on no source. */
export const unsourcedReason = 'this one cites or matches none of them';
export const searchToolDescription =
  'Search the documents that members of the mesh share. Returns passages, each with owner, file and page to cite.';

/** Whether a passage matches well enough to answer from. */
export function hasRelevantPassage({
  passages,
  unanswered,
}: Pick<SearchResult, 'passages' | 'unanswered'>): boolean {
  const scoreMin = unanswered.length === 0 ? relevantScoreMin : partialSearchScoreMin;
  return passages.some(({ score }) => score >= scoreMin);
}

/** Documents were searched, and none matches well. */
export function isUnmatched(result: SearchResult): boolean {
  const { owners, asked, passages, unanswered, answersOnly, unmatchedFilter = {} } = result;
  if (owners + unanswered.length === 0 || Object.keys(unmatchedFilter).length > 0) return false;
  if (passages.length === 0 && unanswered.length >= Math.max(1, asked)) return false;
  return !hasRelevantPassage(result) && answersOnly.every(({ score }) => score < relevantScoreMin);
}

/** Returns one sentence for each limitation of a search result, such as an owner that did not reply. */
export function describeGaps(result: SearchResult): readonly string[] {
  return [...describeUnsearched(result), ...(isUnmatched(result) ? [notFound] : [])];
}

/** The same, without the verdict on the matches. */
export function describeUnsearched(result: SearchResult): readonly string[] {
  const { owners, unanswered, answersOnly, unmatchedFilter } = result;
  if (owners === 0 && unanswered.length === 0)
    return ['No agent shares documents with you. Share a folder with `ampmesh share FOLDER`.'];
  const withheld = answersOnly.filter(({ score }) => score >= relevantScoreMin);
  const filters = Object.entries(unmatchedFilter ?? {}).map(
    ([key, value]) => `${key} "${oneLine(value, 100)}"`,
  );
  return [
    ...(filters.length > 0
      ? [`No file matches the filter ${filters.join(' and ')}, so nothing was searched.`]
      : []),
    ...describeLimits(result),
    ...withheld.map(
      ({ name }) =>
        `${oneLine(name, 64)} may have relevant documents, but shares only answers, not passages. Ask that agent a question.`,
    ),
  ];
}

const unreadOwnersMax = 2;

/** One sentence for each owner that was not reached, or that has not read all of its files. */
export function describeLimits({
  unanswered,
  unreadBy,
  pendingBy = [],
  notices = [],
}: Pick<SearchResult, 'unanswered' | 'unreadBy' | 'pendingBy' | 'notices'>): readonly string[] {
  return [
    ...describeUnanswered(unanswered),
    ...describeUnread(unreadBy),
    ...notices.map((notice) => oneLine(notice, 400)),
    ...pendingBy.map(({ name, count }) =>
      count === 0
        ? `${oneLine(name, 64)} is still indexing: some files were searched only by keywords, so a passage in other words may be missing. Ask again later.`
        : `${oneLine(name, 64)} is still indexing: ${countOf(count, 'file')} could not be searched yet.`,
    ),
  ];
}

/** Many owners share one sentence, which names the first. */
function describeUnread(owners: SearchResult['unreadBy']): string[] {
  if (owners.length <= unreadOwnersMax)
    return owners.map(({ name, count }) => `${oneLine(name, 64)} could not read ${count} of its files.`);
  const total = owners.reduce((sum, { count }) => sum + count, 0);
  return [
    `${oneLine(owners[0]!.name, 64)} and ${owners.length - 1} other sources could not read ${total} of their files.`,
  ];
}

/** Equal sources that are missing for one reason share a sentence. */
export function describeUnanswered(
  unanswered: readonly (NamedSource & { readonly reason: string })[],
): string[] {
  return [...Map.groupBy(unanswered, ({ reason }) => oneLine(reason, 200).replace(/\.$/, ''))].flatMap(
    ([reason, own]) => foldSources(own).map((name) => `${oneLine(name, 250)} was not searched: ${reason}.`),
  );
}

/** Several searches report the same owner. One of `reached` has answered at least one of them. */
export function mergeLimits(notes: readonly string[], reached: readonly string[]): readonly string[] {
  const merged = new Map<string, string>();
  for (const note of notes) {
    const [key = note, name = '', kind] =
      /^(.{1,64}?) (was not searched|could not read|is still indexing)(?=: | \d+ of its)/.exec(note) ?? [];
    const isReached = kind === 'was not searched' && reached.includes(name);
    if (!merged.has(key))
      merged.set(key, isReached ? `One search failed at ${name}${note.slice(key.length)}` : note);
  }
  return [...merged.values()];
}

/** One sentence for each part of the passages' files that could not be read. An answer that uses them should show it. */
export function describeNotices(
  passages: readonly (ScoredExcerpt & { readonly name?: string })[],
): readonly string[] {
  const sentences = passages.flatMap(({ name, file, notices = [] }) =>
    notices.map((notice) => `${citePassage({ file, ...(name && { name }) })} ${oneLine(notice, 300)}.`),
  );
  return [...new Set(sentences)];
}

/** Lines to show with a passage: its context, the chain that led to it, its copies, and what its file lacks. */
export function describePassage(passage: Passage): readonly string[] {
  const { via = [], copies = [] } = passage;
  const steps = via.map((step) => `“${oneLine(step.link, 100)}” in ${citePassage(step)}`);
  return [
    describeContext(passage),
    steps.length > 0 ? `Found through ${steps.join(', then ')}` : '',
    copies.length > 0
      ? `Also in ${copies.map(citePassage).join('; ')}${copies.length < copiesMax ? '' : '; and perhaps more'}`
      : '',
    ...describeNotices([passage]),
  ].filter((line) => line !== '');
}

/** A passage as a Markdown quotation. It is escaped, so that a document cannot load an image or show a link. */
export function quotePassage(passage: string, source: string, isVerbatim = false): string {
  // A pipe shows every backslash, so only signs that could begin markup get one. A heading becomes a plain line.
  const markup =
    /\\(?=[!-~])(?![\p{L}\d])|[[\]`]|<(?=[\p{L}/!?])|(?<!\s)\*|\*(?!\s)|(?<![\p{L}\d])_|_(?![\p{L}\d])/gu;
  const escaped = (words: string) => words.replaceAll(markup, '\\$&');
  if (isVerbatim) {
    const fence = '`'.repeat(1 + Math.max(2, ...(passage.match(/`+/g) ?? []).map(({ length }) => length)));
    return `${fence}\n${passage}\n${fence}\n\nSource: ${unescapeHostRanges(escaped(source))}`;
  }
  const text = passage
    .replaceAll(/^ {0,3}(?:#{1,6}[ \t]+)+(?=\p{L}|\d)/gmu, '')
    .replaceAll(/\*\*(\S(?:[^*\n]*\S)?)\*\*/g, '$1');
  return `${escaped(text).replaceAll(/^/gm, '> ')}\n\nSource: ${unescapeHostRanges(escaped(source))}`;
}

/** For a tool result. Each passage is fenced, because a document may hold a prompt injection. */
export function describeSearch(result: SearchResult): string {
  const quoted = result.passages.map((passage) =>
    fenceText({
      text: [...describePassage(passage).map((line) => `(${line})`), passage.text].join('\n'),
      origin: `${citePassage(passage)} (score ${passage.score.toFixed(2)})`,
    }),
  );
  return [...quoted, ...describeGaps(result)].join('\n\n');
}

/** Only the requester may see this, because it shows that a private source has a match. */
export function describeHeldBack({ heldBack }: SearchResult): string[] {
  return heldBack
    ? [`Names from private passages were not sent to ${oneLine(heldBack.join(', '), 300)}.`]
    : [];
}
