/** What extraction returns, and its limits. */
import type { Excerpt } from '../../../client/documents/index.ts';

/** A paragraph, table row or similar unit of a document. */
export type TextBlock = Omit<Excerpt, 'file'>;

export interface UnreadFile {
  readonly file: string;
  /** Completes a sentence that begins with the file's name. */
  readonly reason: string;
}

export interface Extracted {
  /** In the order of the document. */
  readonly excerpts: readonly Excerpt[];
  /** The file itself, some of its pages, or entries of an archive. */
  readonly unread: readonly UnreadFile[];
}

const mebibyte = 2 ** 20;
export const extractionLimits = {
  fileBytesMax: 64 * mebibyte,
  pagesMax: 2_000,
  /** Of an archive or office document, including nested archives. */
  unpackedBytesMax: 128 * mebibyte,
  archiveEntriesMax: 1_000,
  /** An archive may hold archives, which may not. */
  archiveDepthMax: 2,
  timeMsMax: 120_000,
  memoryBytesMax: 1_024 * mebibyte,
} as const;

export const showMebibytes = (bytes: number) => `${bytes / mebibyte} MiB`;
export const tooLargeReason = `is larger than the limit of ${showMebibytes(extractionLimits.fileBytesMax)}`;

/** Thrown with an {@link UnreadFile.reason}. */
export class Unreadable extends Error {}
