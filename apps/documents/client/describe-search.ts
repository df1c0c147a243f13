/** A search result in words, for people and for LLMs. */
import { countOf } from '../../../protocol/formatting/count-of.ts';
import type { Note } from '../../../protocol/job/brief.ts';
import { notFound, textOfNote } from '../../../protocol/job/notes.ts';
import { foldSources, type NamedSource } from '../../../protocol/machines/index.ts';
import { fenceText, oneLine } from '../../../protocol/models/fence.ts';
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

export { notFound };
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

export const describeUnsearched = (result: SearchResult) => listUnsearched(result).map(textOfNote);

/** The limitations, without the verdict on the matches. */
export function listUnsearched(result: SearchResult): readonly Note[] {
  const { owners, unanswered, answersOnly, unmatchedFilter } = result;
  if (owners === 0 && unanswered.length === 0) {
    return ['No agent shares documents with you. Share a folder with `ampmesh share FOLDER`.'];
  }
  const withheld = answersOnly.filter(({ score }) => score >= relevantScoreMin);
  const filters = Object.entries(unmatchedFilter ?? {}).map(
    ([key, value]) => `${key} "${oneLine(value, 100)}"`,
  );
  return [
    ...(filters.length > 0
      ? [`No file matches the filter ${filters.join(' and ')}, so nothing was searched.`]
      : []),
    ...listLimits(result),
    ...withheld.map(
      ({ name }) =>
        `${oneLine(name, 64)} may have relevant documents, but shares only answers, not passages. Ask that agent a question.`,
    ),
  ];
}

const unreadOwnersMax = 2;

type Reach = Pick<SearchResult, 'unanswered' | 'unreadBy' | 'pendingBy' | 'notices'>;

/** One note for each owner that was not reached, or that has not read all of its files. */
export function listLimits({ unanswered, unreadBy, pendingBy = [], notices = [] }: Reach): readonly Note[] {
  return [
    ...listUnanswered(unanswered),
    ...listUnread(unreadBy),
    ...notices.map((notice) => oneLine(notice, 400)),
    ...pendingBy.map(({ name, count }): Note => {
      const owner = oneLine(name, 64);
      const effect =
        count === 0
          ? 'some files were searched only by keywords, so a passage in other words may be missing. Ask again later'
          : `${countOf(count, 'file')} could not be searched yet`;
      return { kind: 'indexing', owner, text: `${owner} is still indexing: ${effect}.` };
    }),
  ];
}

export const describeLimits = (reach: Reach): readonly string[] => listLimits(reach).map(textOfNote);

/** Many owners share one sentence, which names the first. */
function listUnread(owners: SearchResult['unreadBy']): Note[] {
  if (owners.length <= unreadOwnersMax) {
    return owners.map(({ name, count }) => {
      const owner = oneLine(name, 64);
      return { kind: 'unread', owner, text: `${owner} could not read ${count} of its files.` };
    });
  }
  const total = owners.reduce((sum, { count }) => sum + count, 0);
  return [
    `${oneLine(owners[0]!.name, 64)} and ${owners.length - 1} other sources could not read ${total} of their files.`,
  ];
}

type Unanswered = readonly (NamedSource & { readonly reason: string })[];

/** Equal sources that are missing for one reason share a sentence. */
function listUnanswered(unanswered: Unanswered): Note[] {
  return [...Map.groupBy(unanswered, ({ reason }) => oneLine(reason, 200).replace(/\.$/, ''))].flatMap(
    ([reason, own]) =>
      foldSources(own).map((name): Note => {
        const owner = oneLine(name, 250);
        return { kind: 'unsearched', owner, reason, text: `${owner} was not searched: ${reason}.` };
      }),
  );
}

export const describeUnanswered = (unanswered: Unanswered) => listUnanswered(unanswered).map(textOfNote);

/** Several searches report the same owner. One of `reached` has answered at least one of them. */
export function mergeLimits(notes: readonly Note[], reached: readonly string[]): readonly string[] {
  const keyOf = (note: Note) => (typeof note === 'string' ? note : `${note.kind} ${note.owner ?? note.text}`);
  const describe = (note: Note) =>
    typeof note !== 'string' && note.kind === 'unsearched' && reached.includes(note.owner ?? '')
      ? `One search failed at ${note.owner}: ${note.reason}.`
      : textOfNote(note);
  return [...new Set([...Map.groupBy(notes, keyOf).values()].map(([first]) => describe(first!)))];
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
  // Removes the Markdown marks of headings and of bold text.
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
