/** The requests with which an agent lists, reads and queries an owner's files, and their replies. */
import * as z from 'zod';
import type { DocumentFilter } from './search-filter.ts';

export const listedFilesMax = 2_000;
export const readPassagesMax = 50;
export const resultRowsMax = 200;
/** The files that can be queried. */
export const tableName = /\.(csv|tsv|xls[xmb]?|ods)$/i;

const count = z.int().min(0);
const position = z.int().min(1).optional();
const fileName = z.string().min(1).max(4_096);

export const readSchema = z.object({
  file: fileName,
  page: position,
  lastPage: position,
  /** A part of a heading, in any case. The passages below that heading are read. */
  section: z.string().min(1).max(1_000).optional(),
  line: position,
  lastLine: position,
  /** Selects the passage with this `digestText`. */
  digest: z.string().max(64).optional(),
  /** The number of selected passages to skip. */
  offset: count.optional(),
  /** Asks for `numberedText`. */
  isNumbered: z.boolean().optional(),
});
export type ReadRequest = z.infer<typeof readSchema>;

export const querySchema = z.object({
  file: fileName,
  sheet: z.string().max(1_000).optional(),
  sql: z.string().min(1).max(8_000),
});
export type QueryRequest = z.infer<typeof querySchema>;

/** As base64, a chunk fits into one message, so that no copy of the file enters a node's file store. */
export const chunkBytes = 45_000;
export const originalBytesMax = 32 * 2 ** 20;

const downloadSchema = z.object({ file: fileName, offset: count });
export type DownloadRequest = z.infer<typeof downloadSchema>;

const chunkSchema = z.object({
  file: fileName,
  /** The size of the whole file. */
  bytes: count.max(originalBytesMax),
  /** Changes when the file does. */
  version: z.string().max(64),
  base64: z.base64(),
});
export type FileChunk = z.infer<typeof chunkSchema>;

export const fileRequestFields = {
  /** Names the request in the owner's access log. */
  kind: z.enum(['list', 'read', 'query', 'download']).optional(),
  list: z.object({ limit: count.max(listedFilesMax) }).optional(),
  read: readSchema.optional(),
  query: querySchema.optional(),
  download: downloadSchema.optional(),
};

const listedFileSchema = z.object({
  file: fileName,
  title: z.string().max(1_000).optional(),
  date: z.string().max(32).optional(),
  bytes: count,
  passageCount: count,
});
export type ListedDocument = z.infer<typeof listedFileSchema>;

const tableSchema = z.object({
  file: fileName,
  version: z.string().max(100).optional(),
  /** The table's columns with their SQL types, and its number of rows. */
  schema: z.string().max(8_000),
  columns: z.array(z.string()),
  /** Values are text, so that decimals and large integers stay exact. */
  rows: z.array(z.array(z.string().nullable())).max(resultRowsMax),
  isCut: z.boolean(),
  /** What may have changed this result, such as rows that were left out. The person who asked should see each. */
  notices: z.array(z.string().max(1_000)).max(16).optional(),
});
export type TableResult = z.infer<typeof tableSchema>;

export const fileReplyFields = {
  files: z.array(listedFileSchema).max(listedFilesMax).readonly().optional(),
  /** The number of files that match a `list`, or of passages that match a `read`. */
  matchCount: count.optional(),
  table: tableSchema.optional(),
  chunk: chunkSchema.optional(),
  /** In the reply to a `read`: the owner also shares the original file. */
  hasOriginal: z.boolean().optional(),
};

/** The operations of an owner that has whole files. `Passage` is its type of excerpt. */
export interface FileSource<Passage> {
  list(filter: DocumentFilter): readonly ListedDocument[];
  /** Every passage of a file, in the order of the document. */
  read(file: string): readonly Passage[];
  /** Reads a log, which is not indexed. Returns `undefined` for any other file. */
  readInPlace?(
    request: ReadRequest,
    limit: number,
  ): Promise<{ passages: readonly Passage[]; count: number }> | undefined;
  /** The exact, numbered lines of each of a file's passages. Resolves with `undefined` unless the file is code. */
  numberLines?(
    file: string,
    passages: readonly Passage[],
  ): Promise<readonly (string | undefined)[] | undefined>;
  /** The number of passages in a file. */
  count(file: string): number | undefined;
  /** Changes whenever the file does. Without it, answers from the file leave no findings. */
  version?(file: string): string | undefined;
  /** @throws Error whose message tells the caller what to change */
  query(request: QueryRequest): Promise<TableResult>;
  /** Set if the owner shares the original files. */
  readonly download?: ((request: DownloadRequest) => Promise<FileChunk>) | undefined;
}
