/** The tools with which an LLM searches, lists, reads and queries shared documents: in a job, in a task or over MCP. */
import * as z from 'zod';
import type { Agent } from '../../../client/connection/index.ts';
import { utf8 } from '../../../protocol/bytes.ts';
import { countOf } from '../../../protocol/formatting/count-of.ts';
import type { Note } from '../../../protocol/job/brief.ts';
import type { Evidence } from '../../../protocol/job/messages.ts';
import { fenceText, oneLine } from '../../../protocol/models/fence.ts';
import {
  describeLimits,
  describeNotices,
  describeUnsearched,
  hasRelevantPassage,
  isUnmatched,
  listLimits,
  notFound,
  searchToolDescription,
} from './describe-search.ts';
import {
  listDocuments,
  type OwnedDocument,
  type OwnerAccess,
  queryTable,
  readDocument,
} from './file-requests.ts';
import {
  type QueryRequest,
  readPassagesMax,
  resultRowsMax,
  type TableResult,
  tableName,
} from './file-schemas.ts';
import { findReferences, type Naming } from './find-references.ts';
import { isSameFile } from './later-versions.ts';
import { citePassage, describeContext, type Passage } from './passage.ts';
import { searchDocuments } from './search-documents.ts';
import { describeUnreadReferences, withNamings } from './unread-references.ts';

export interface DocumentToolResult {
  /** The sources that an answer may cite. */
  readonly sources: readonly Evidence[];
  /**
   * The text that an LLM reads in place of a source's text. A citation keeps the original text, by which the owner
   * finds the source again.
   */
  readonly shownTexts?: ReadonlyMap<Evidence, string | undefined>;
  /** Advice for the LLM, such as how to read on. */
  readonly notes: readonly string[];
  /** What the tool could not reach. The user should see these too. */
  readonly limits?: readonly Note[];
  /** A search has found only weak matches, or none. */
  readonly isUnmatched?: boolean;
}

/** A file that came with the request. */
export interface AttachedFile {
  readonly name: string;
  query(request: QueryRequest): Promise<TableResult>;
}

/** Stands in the place of an owner's name. */
export const attachedAuthor = 'attached';

export interface DocumentToolContext extends OwnerAccess {
  /** These come before shared files of the same name, unless a call names an owner. */
  readonly attached?: readonly AttachedFile[] | undefined;
  readonly agent: Agent;
  /** The number of passages that one result may have. It follows from the LLM's context window. */
  readonly passagesMax: number;
}

export interface DocumentTool<Shape extends z.ZodRawShape = z.ZodRawShape> {
  readonly description: string;
  readonly shape: Shape;
  run(input: z.infer<z.ZodObject<Shape>>, context: DocumentToolContext): Promise<DocumentToolResult>;
}

export const tool = <Shape extends z.ZodRawShape>(definition: DocumentTool<Shape>) => definition;
/** LLMs often send `null` or an empty text for an argument that they do not use. */
export const optional = <Type extends z.ZodType>(type: Type) =>
  z.preprocess((value) => (value === null || value === '' ? undefined : value), type.optional()).optional();
const text = optional(z.string());
const number = optional(z.coerce.number());

export const filterShape = {
  owner: text,
  path: text.describe('folder, file or pattern with *'),
  since: text.describe('YYYY-MM-DD; the date of the file, not dates in it'),
  until: text,
};

/** The usual size of a passage with its label. */
const passageBytes = 1_200;
/** Enough for a title, a date and a first sentence. */
const openingShownChars = 240;
/** A line of a file list is about a tenth of a passage. */
const filesPerPassage = 10;

export const documentTools = {
  search_documents: tool({
    description: searchToolDescription,
    shape: { query: z.string(), ...filterShape, on: text },
    async run({ query, on, ...filter }, given) {
      const context = { ...given, on: given.on ?? on };
      const limit = Math.min(6, context.passagesMax);
      const result = await searchDocuments(context.agent, query, { ...withFilter(context, filter), limit });
      const best = hasRelevantPassage(result) ? result.passages.slice(0, 1) : [];
      // A filter asks for certain files only.
      const isFiltered = Object.values(filter).some((value) => value !== undefined);
      const namings: Naming[] = [];
      const references = await findReferences(
        context.agent,
        query,
        isFiltered ? [] : best,
        context,
        (naming) => namings.push(naming),
      );
      const changes = references.filter(({ reference }) => reference?.isLikelyChange);
      const further = changes.filter(({ text }) => !result.passages.some((passage) => passage.text === text));
      const sources = withNamings([...result.passages, ...further].map(toEvidence), namings);
      return {
        sources,
        notes: [
          ...further.map(({ file, refersTo }) =>
            oneLine(`${file} refers to ${refersTo}, and may change it.`, 500),
          ),
          ...describeUnreadReferences(sources, sources),
          ...describeUnsearched(result),
        ],
        limits: listLimits(result),
        isUnmatched: isUnmatched(result),
      };
    },
  }),
  list_documents: tool({
    description: 'List shared files with owner, title, date and size.',
    shape: filterShape,
    async run(filter, context) {
      const result = await listDocuments(context.agent, withFilter(context, filter));
      const shown = result.files.slice(0, context.passagesMax * filesPerPassage);
      const rest = result.matchCount - shown.length;
      const lines = [`${countOf(result.matchCount, 'file')}:`, ...shown.map(describeFile)];
      const place = [
        'list of files',
        ...Object.entries(filter).flatMap(([key, value]) => (value ? `${key} ${value}` : [])),
      ];
      return {
        sources: [{ by: 'the owners', place: oneLine(place.join(', '), 300), text: lines.join('\n') }],
        notes: [
          ...(rest > 0 ? [`${rest} more are not shown. Use a filter.`] : []),
          ...describeLimits(result),
        ],
        limits: listLimits(result),
      };
    },
  }),
  read_document: tool({
    description: 'Read a shared file: all of it, or pages, a section or lines.',
    shape: {
      file: z.string(),
      owner: text,
      page: number,
      lastPage: number,
      section: text,
      line: number,
      lastLine: number,
      offset: number,
    },
    async run(request, context) {
      if (findAttached(request, context) !== undefined) {
        throw new Error(
          `${request.file} is attached. Use the text that came with the request, or query_table for a table. For a shared file, name its owner`,
        );
      }
      // Short sections make short passages, so more of them may fit.
      const limit = Math.min(readPassagesMax, 4 * context.passagesMax);
      const { passages: all, matchCount } = await withLabel(request, (labelled) =>
        readDocument(context.agent, { ...labelled, limit, isNumbered: true }, context),
      );
      let left = context.passagesMax * passageBytes;
      const passages = all.filter((passage, at) => {
        left -= utf8(labelOf(toEvidence(passage)) + (passage.numberedText ?? passage.text)).length;
        return left >= 0 || at === 0;
      });
      const end = (request.offset ?? 0) + passages.length;
      const { page, lastPage, section, line, lastLine } = request;
      const isSelection = [page, lastPage, section, line, lastLine].some((value) => value !== undefined);
      const { passageCount = Number.POSITIVE_INFINITY } = all[0] ?? {};
      let note = 'This is the end.';
      if (end < matchCount) {
        note = `Read up to passage ${end} of ${matchCount}. Continue with offset ${end}.`;
      } else if (isSelection && matchCount < passageCount) {
        note = 'This is all of the part that you chose. The file has other parts.';
      }

      const shownTexts = new Map(passages.map((passage) => [toEvidence(passage), passage.numberedText]));
      return { sources: [...shownTexts.keys()], shownTexts, notes: [note] };
    },
  }),
  query_table: tool({
    description:
      'Run a SQL SELECT (DuckDB) over all rows of a shared CSV file or sheet. The table is named t.',
    shape: { file: z.string(), sql: z.string(), sheet: text, owner: text },
    async run(request, context) {
      const attached = findAttached(request, context);
      const {
        agent,
        name,
        file,
        version,
        schema,
        columns,
        rows,
        isCut,
        notices: ofTable = [],
      } = attached === undefined
        ? await withLabel(request, (labelled) => queryTable(context.agent, labelled, context))
        : {
            ...(await attached.query({ ...request, file: attached.name })),
            agent: undefined,
            name: attachedAuthor,
            version: undefined,
          };
      const isNamesake = attached === undefined && findAttached({ file }, context) !== undefined;
      const notices = [
        ...(isNamesake ? [`This is the file that ${name} shares, not the attached one.`] : []),
        ...ofTable,
      ];
      const shown = rows.slice(0, context.passagesMax * filesPerPassage);
      const lines = [columns, ...shown].map((row) => row.map((value) => value ?? 'NULL').join(' | '));
      const isPartial = isCut || shown.length < rows.length;
      const place = `${oneLine(file, 200)}, query: ${oneLine(request.sql, 600)}`;
      const count = isPartial
        ? `only the first ${countOf(shown.length, 'row')}`
        : countOf(shown.length, 'row');
      const cut = isPartial ? ['The query had more rows than were read.'] : [];
      return {
        sources: [
          {
            ...(notices.length + cut.length > 0 && {
              notices: [...notices, ...cut].map((notice) =>
                oneLine(`${oneLine(file, 200)}: ${notice}`, 1_000),
              ),
            }),
            by: name,
            ...(agent && { owner: agent }),
            file,
            place,
            text: `${lines.join('\n')}\n(${count}; ${schema})${notices.map((notice) => `\nNote: ${notice}`).join('')}`,
            ...(version && {
              version,
              query: { sql: request.sql, ...(request.sheet && { sheet: request.sheet }) },
            }),
          },
        ],
        notes: isPartial
          ? [`The result is cut at ${Math.min(shown.length, resultRowsMax)} rows. Aggregate or filter.`]
          : [],
      };
    },
  }),
};

/** An LLM may write the name as its prompt labels it: "file NAME, 4 lines" or "attached: NAME". */
function findAttached(
  { file, owner = attachedAuthor }: { readonly file: string; readonly owner?: string | undefined },
  { attached = [] }: DocumentToolContext,
): AttachedFile | undefined {
  if (owner !== attachedAuthor) return undefined;
  const bare = file.replace(/^(?:attached: |file )|, \d+ lines$/g, '').toLowerCase();
  const exact = attached.filter(({ name }) => name === file);
  const found =
    exact.length > 0
      ? exact
      : attached.filter(({ name }) =>
          [name, name.replace(/^.*\//, '')].some((spelling) => spelling.toLowerCase() === bare),
        );
  if (found.length > 1) throw new Error(`Several attached files are named ${file}`);
  return found[0];
}

/** LLMs often copy a file's name from a source's label, which begins with the owner. */
function withLabel<Request extends { readonly file: string }, Result>(
  request: Request,
  send: (request: Request) => Promise<Result>,
): Promise<Result> {
  const [, owner, file] = /^([^:]{1,64}): (.+)$/.exec(request.file) ?? [];
  const sent = send(request);
  return file === undefined ? sent : sent.catch(() => send({ ...request, owner, file }));
}

/** An `owner` narrows the owners that the caller allows. */
export function withFilter(
  access: OwnerAccess,
  { owner, ...filter }: z.infer<z.ZodObject<typeof filterShape>>,
) {
  return {
    ...access,
    ...filter,
    ...(owner !== undefined && access.owners === undefined && { owners: [owner] }),
  };
}

export function toEvidence(passage: Passage): Evidence {
  const { agent: owner, name, file, page, line, passageCount, version, text, copies = [] } = passage;
  const { opening, refersTo, reference } = passage;
  const also = copies.length === 0 ? '' : `; the same text is in ${copies.map(citePassage).join('; ')}`;
  const notices = describeNotices([passage]);
  // An LLM may add up a table's passage, so it must know of missing rows.
  const lacks = tableName.test(file)
    ? (passage.notices ?? []).map((notice) => `; this file ${notice}`).join('')
    : '';
  return {
    by: name,
    place: citePassage({ ...passage, name: undefined }),
    text,
    owner,
    file,
    context: oneLine(`${describeContext(passage)}${lacks}${also}`, 1_000),
    ...(page && { page }),
    ...(line && { line }),
    ...(passageCount && { passageCount }),
    ...(version && { version }),
    ...(notices.length > 0 && { notices: [...notices] }),
    ...(opening && !tableName.test(file) && { opening: oneLine(opening, openingShownChars) }),
    ...(refersTo && { refersTo }),
    ...(reference?.isLikelyChange && { isLikelyChange: true }),
    ...(reference?.isInPassing && { isInPassing: true }),
  };
}

/** A copy at another owner may lie in a private folder, which the team must not learn of. */
export function toBriefed(passage: Passage): Evidence {
  return toEvidence({
    ...passage,
    copies: passage.copies?.filter(({ name = passage.name }) => name === passage.name),
  });
}

/** Names a source for an LLM: its owner, place, title, headings and date. */
export function labelOf({ by, place, context, sourceQuery }: Evidence): string {
  // A query result needs no place in its label, because the LLM knows the query that it has sent.
  if (place === undefined || sourceQuery !== undefined) return by;
  return context ? `${by}: ${place} (${context})` : `${by}: ${place}`;
}

/** A source's text, after the first lines of its file if `all` has them nowhere else before it. */
export function describeOpening(source: Evidence, at: number, all: readonly Evidence[]): string {
  const ofFile = all.filter((passage) => isSameFile(passage, source));
  const isShown =
    source.opening !== undefined && ofFile[0] === all[at] && ofFile.every(({ opening }) => opening);
  return isShown ? `${source.text}\n\n(The file begins: ${source.opening})` : source.text;
}

/** Each source is fenced, because a document may hold a prompt injection. `numberOf` gives it the number to cite. */
export function describeToolResult(
  { sources, shownTexts, notes, isUnmatched: isWeak }: DocumentToolResult,
  numberOf?: (source: Evidence) => number,
): string {
  const quoted = sources.map((source, at) =>
    fenceText({
      text: shownTexts?.get(source) ?? describeOpening(source, at, sources),
      origin: `${numberOf ? `[${numberOf(source)}] ` : ''}${labelOf(source)}`,
    }),
  );
  return [...quoted, ...notes, ...(isWeak ? [notFound] : [])].join('\n\n');
}

function describeFile({ name, file, title, date, bytes }: OwnedDocument): string {
  return [`${name}: ${file}`, title, date, `${Math.ceil(bytes / 1_000)} kB`]
    .flatMap((detail) => (detail ? oneLine(detail, 200) : []))
    .join(' | ');
}
