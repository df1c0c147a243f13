/** The limits of extraction, and what its readers return. */
import { type Excerpt, fileBytesMax, type UnreadFile } from '../../../client/documents/index.ts';

/** A paragraph, a heading or a row of a table. */
export interface TextBlock extends Pick<Excerpt, 'text' | 'page' | 'line' | 'isRecognised'> {
  /** Makes the block a heading. 1 is the outermost level. */
  readonly level?: number | undefined;
  /** The heading is cited, but is not text of the document, such as the name of a sheet. */
  readonly isLabel?: boolean | undefined;
}

export interface Table {
  /** The rows that name the columns. Every passage of the table repeats them. */
  readonly header: readonly TextBlock[];
  readonly rows: readonly TextBlock[];
  /** The table began on the previous page. */
  readonly isContinued?: boolean | undefined;
}

export type Block = TextBlock | Table;

/** What a reader returns. */
export interface Content {
  readonly blocks: readonly Block[];
  /** A title that is known to be right, such as the subject of an e-mail. */
  readonly title?: string | undefined;
  /** Titles from metadata, the best first. They are often left over from a template. */
  readonly titleCandidates?: readonly (string | undefined)[];
  readonly date?: Date | undefined;
}

/** Collects the names of the hidden parts of a file that a reader skips. Without it, a reader also reads those parts. */
export type Skipped = Set<string> | undefined;

/** Tells the owner of a file what was skipped on purpose. Unlike other unread content, that is not a failure. */
export interface HiddenNotice extends UnreadFile {
  readonly isHidden: true;
}

export interface ExtractRequest {
  readonly name: string;
  readonly bytes: Uint8Array;
  /** Leaves out what the author hid, and adds a {@link HiddenNotice} to `unread`. */
  readonly skipsHidden?: boolean | undefined;
}

/** Increase it when stored indexes must read their files again. */
export const extractionVersion = 3;

const mebibyte = 2 ** 20;
export const extractionLimits = {
  fileBytesMax,
  pagesMax: 2_000,
  /** The limit for an archive or office document, including nested archives. */
  unpackedBytesMax: 128 * mebibyte,
  archiveEntriesMax: 1_000,
  /** An archive may hold archives, which may not. */
  archiveDepthMax: 2,
  timeMsMax: 120_000,
  memoryBytesMax: 1_024 * mebibyte,
} as const;

export const showMebibytes = (bytes: number) => `${bytes / mebibyte} MiB`;

/** Thrown with the reason for an `UnreadFile`. */
export class Unreadable extends Error {}
