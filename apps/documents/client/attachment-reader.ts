/**
 * The result type of text extraction, and the interface through which an LLM agent uses extraction without importing
 * its libraries.
 */
import type { QueryRequest, TableResult } from './file-schemas.ts';
import type { Excerpt, ScoredExcerpt } from './passage.ts';

export interface UnreadFile {
  readonly file: string;
  /** Completes a sentence that begins with the file's name. */
  readonly reason: string;
  /** The rest of the file was read. */
  readonly isPartial?: boolean | undefined;
  /** Only pictures beside the text were not read. An answer mentions that, but counts as complete. */
  readonly isMinor?: boolean | undefined;
}

export interface Extracted {
  /** In the order of the document. */
  readonly excerpts: readonly Excerpt[];
  /** The file itself, some of its pages, or entries of an archive. */
  readonly unread: readonly UnreadFile[];
}

export interface AttachmentReader {
  extract(name: string, bytes: Uint8Array): Promise<Extracted>;
  /** Whether `extract` can read the text in images. */
  hasOcr?(): boolean;
  /** Runs a SQL query over an attached table. @throws Error whose message tells the caller what to change */
  query?(bytes: Uint8Array, request: QueryRequest): Promise<TableResult>;
  /** The best first. */
  search(excerpts: readonly Excerpt[], query: string): Promise<readonly ScoredExcerpt[]>;
}

export const fileBytesMax = 64 * 2 ** 20;
export const tooLargeReason = `is larger than the limit of ${fileBytesMax / 2 ** 20} MiB`;
