/** The limits of extraction, and what its readers return. */
import { type Excerpt, fileBytesMax, type UnreadFile } from '../../client/index.ts';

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

/** The content that a reader returns for one file. */
export interface Content {
  readonly blocks: readonly Block[];
  /** A title that is known to be right, such as the subject of an e-mail. */
  readonly title?: string | undefined;
  /** Titles from metadata, the best first. They are often left over from a template. */
  readonly titleCandidates?: readonly (string | undefined)[];
  readonly date?: Date | undefined;
  /** Files inside this one: the entries of an archive, or the attachments of an e-mail. */
  readonly entries?: readonly Entry[] | undefined;
}

export interface Entry {
  readonly name: string;
  readonly open: () => Buffer;
}

/** The context that a reader is given for one file. */
export interface Reading {
  /**
   * Collects the names of the hidden parts that the reader skips. Without this set, the reader also reads the
   * hidden parts.
   */
  readonly skipped: Set<string> | undefined;
  /** The rows of sheets among them. */
  skippedRowCount?: number;
  /** Collects the kinds of visible content that the reader could not read, such as `embedded objects`. */
  readonly missed: Set<string>;
  /** The same for pictures beside the text, most of which contain no words. */
  readonly pictures: Set<string>;
  readonly runTool: RunTool;
  readonly encoding?: string | undefined;
  /** Set by the reader if the file's encoding is an uncertain guess. */
  guessedEncoding?: string;
}

/** A call of Tesseract, or of the converter for an extension. */
export type ToolCall =
  | { readonly kind: 'ocr'; readonly bytes: Uint8Array }
  | { readonly kind: 'converter'; readonly bytes: Uint8Array; readonly extension: string };

/** `extension` names the format of the output. `failure` is a clause such as "it took too long". */
export type ToolResult =
  { readonly bytes: Uint8Array; readonly extension: string } | { readonly failure: string };
export type RunTool = (call: ToolCall) => Promise<ToolResult>;

/** Commands by file extension, such as `{ wpd: 'libreoffice' }`. */
export type Converters = Readonly<Record<string, string>>;

/** Tells the owner of a file what was skipped on purpose. Unlike other unread content, that is not a failure. */
export interface HiddenNotice extends UnreadFile {
  readonly isHidden: true;
  /** The original file must not leave the machine. */
  readonly hasCredentials?: true;
  /** Nothing was skipped, but the encoding is an uncertain guess. */
  readonly hasGuessedEncoding?: true;
  /** Readers learn this number, because a total of the other rows would mislead them. */
  readonly rowCount?: number | undefined;
}

export interface ExtractRequest {
  readonly name: string;
  readonly bytes: Uint8Array;
  /** Leaves out what the author hid, and adds a {@link HiddenNotice} to `unread`. */
  readonly skipsHidden?: boolean | undefined;
  /** Masks credentials, skips an archive's files of secrets, and adds a {@link HiddenNotice} for either. */
  readonly masksCredentials?: boolean | undefined;
  readonly unmask?: readonly string[] | undefined;
  readonly converters?: Converters | undefined;
  /** The encoding of text files that are not in Unicode. @default a guess for each file */
  readonly encoding?: string | undefined;
}

/** Increase this version when stored indexes must read their files again. */
export const extractionVersion = 9;

const mebibyte = 2 ** 20;
export const extractionLimits = {
  fileBytesMax,
  pagesMax: 2_000,
  /** The limit for an archive or office document, including nested archives. */
  unpackedBytesMax: 128 * mebibyte,
  archiveEntriesMax: 1_000,
  /** An archive may hold archives, which may not. */
  archiveDepthMax: 2,
  messagesMax: 20_000,
  timeMsMax: 120_000,
  /** For all calls of Tesseract and of converters that one file needs. */
  toolTimeMsMax: 20 * 60_000,
  memoryBytesMax: 1_024 * mebibyte,
} as const;

export const showMebibytes = (bytes: number) => `${bytes / mebibyte} MiB`;

/** Thrown with the reason for an `UnreadFile`. */
export class Unreadable extends Error {}

/** Whether content that the author hid is left out. If so, the owner is told `what` it was. */
export function skipHidden({ skipped }: Reading, what: string): boolean {
  skipped?.add(what);
  return skipped !== undefined;
}

export const listSome = (items: readonly (string | number)[]) =>
  `${items.slice(0, 20).join(', ')}${items.length > 20 ? ', …' : ''}`;
