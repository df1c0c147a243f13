/** An owner's side of `list`, `read`, `query` and `download`. The caller has checked that the sender may use the documents. */
import { oneLine } from '../../../protocol/models/fence.ts';
import type { DownloadRequest, FileSource, QueryRequest, ReadRequest } from './file-schemas.ts';
import { digestText } from './notes/note.ts';
import type { DocumentSource, Excerpt } from './passage.ts';
import type { DocumentFilter } from './search-filter.ts';

interface FileRequest extends DocumentFilter {
  readonly limit: number;
  readonly list?: { readonly limit: number } | undefined;
  readonly read?: ReadRequest | undefined;
  readonly query?: QueryRequest | undefined;
  readonly download?: DownloadRequest | undefined;
}

/** Resolves with `undefined` for a request of another kind. @throws Error with the reason for the sender */
export async function answerFileRequest({ files, share }: DocumentSource, request: FileRequest) {
  const { list, read, query, download, limit } = request;
  const asksForNothing = (list ?? read ?? query ?? download) === undefined;
  if (asksForNothing) return undefined;
  if (share !== 'passages') throw new Error('it shares only answers. Ask that agent a question');
  if (files === undefined) throw new Error('it can only be searched');
  const none = { passages: [], score: 0 };
  if (download !== undefined) {
    if (files.download === undefined) throw new Error('its owner shares passages, not the original files');
    return { ...none, chunk: await files.download({ ...download, file: findFile(files, download.file) }) };
  }
  if (query !== undefined) {
    const file = findFile(files, query.file);
    return { ...none, table: { ...(await files.query({ ...query, file })), version: files.version?.(file) } };
  }
  if (read === undefined) {
    const all = files.list(request);
    return { ...none, files: all.slice(0, list!.limit), matchCount: all.length };
  }
  const file = findFile(files, read.file);
  const log = await files.readInPlace?.({ ...read, file }, limit);
  if (log !== undefined) {
    const passages = log.passages.map((passage) => ({ ...passage, score: 0 }));
    return { ...none, passages, matchCount: log.count, ...(files.download && { hasOriginal: true }) };
  }
  const all = files.read(file);
  const version = files.version?.(file);
  const selected = all.filter((passage, at) => isSelected(passage, all[at + 1], read));
  if (selected.length === 0) throw new Error(`nothing matches. ${describeOutline(all)}`);
  const { offset = 0 } = read;
  const numbered = read.isNumbered ? await files.numberLines?.(file, all) : undefined;
  const passages = selected.slice(offset, offset + limit).map((excerpt) => ({
    ...excerpt,
    score: 0,
    passageCount: all.length,
    version,
    ...(numbered && { numberedText: numbered[all.indexOf(excerpt)] }),
  }));
  return { ...none, passages, matchCount: selected.length, ...(files.download && { hasOriginal: true }) };
}

/** Accepts the exact path, or an end of it that only one file has. */
function findFile(files: FileSource<Excerpt>, wanted: string): string {
  if (files.count(wanted) !== undefined) return wanted;
  const near = files.list({ path: wanted.slice(0, 1_000) }).map(({ file }) => file);
  if (near.includes(wanted)) return wanted;
  if (near.length === 1) return near[0]!;
  throw new Error(
    near.length === 0
      ? `it has no readable file "${oneLine(wanted, 200)}"`
      : `several files match: ${oneLine(near.slice(0, 10).join(', '), 800)}`,
  );
}

function isSelected(passage: Excerpt, next: Excerpt | undefined, wanted: ReadRequest): boolean {
  const { page, lastPage = page, line, lastLine, section, digest } = wanted;
  const fold = (text = '') => text.normalize('NFKC').toLowerCase();
  const headings = [passage.heading, ...(passage.parentHeadings ?? [])];
  const endLine = (next?.line ?? 0) > (passage.line ?? 0) ? next!.line! - 1 : Infinity;
  const isBetweenPages =
    passage.page !== undefined && passage.page >= (page ?? 1) && passage.page <= (lastPage ?? Infinity);
  const isInPages = lastPage === undefined || isBetweenPages;
  const wantsAnyLine = (line ?? lastLine) === undefined;
  const overlapsLines =
    passage.line !== undefined && endLine >= (line ?? 1) && passage.line <= (lastLine ?? Infinity);
  const isInLines = wantsAnyLine || overlapsLines;
  const isInSection = () =>
    section === undefined || headings.some((heading) => fold(heading).includes(fold(section)));
  const hasWantedDigest = digest === undefined || digestText(passage.text) === digest;
  return hasWantedDigest && isInPages && isInLines && isInSection();
}

function describeOutline(passages: readonly Excerpt[]): string {
  const { page, line } = passages.at(-1) ?? {};
  const headings = [...new Set(passages.flatMap(({ heading }) => heading ?? []))];
  return [
    page === undefined ? 'The file has no pages.' : `Its last page is ${page}.`,
    line === undefined ? 'It has no line numbers.' : `Its last passage begins at line ${line}.`,
    headings.length === 0 ? 'It has no sections' : `Its sections: ${oneLine(headings.join('; '), 800)}`,
  ].join(' ');
}
