/** Document passages, and an agent's local passage index. */
import * as z from 'zod';
import type { Did } from '../../protocol/brand.ts';
import { oneLine } from '../../protocol/fence.ts';

/** A piece of a file, with its position for a citation. */
export interface Excerpt {
  /** Relative to the owner's folder, with `/` between folders. */
  readonly file: string;
  /** A page number, starting at 1, in formats that have pages. */
  readonly page?: number | undefined;
  /** The nearest heading above the text, or the sheet of a spreadsheet. */
  readonly heading?: string | undefined;
  /** The first line in a text file, or the first row in a sheet, starting at 1. */
  readonly line?: number | undefined;
  /** The headings above `heading`, the outermost first. */
  readonly parentHeadings?: readonly string[] | undefined;
  /** The document's title. */
  readonly title?: string | undefined;
  /** The document's date as `YYYY-MM-DD`: from its metadata, or else the day on which the file last changed. */
  readonly date?: string | undefined;
  /** The text comes from OCR, and may contain misread characters. */
  readonly isRecognised?: boolean | undefined;
  readonly text: string;
}

export interface ScoredExcerpt extends Excerpt {
  /** Relevance from 0 to 1. Scores of different owners are comparable. */
  readonly score: number;
}

/** A search result. Its text is untrusted input. */
export interface Passage extends ScoredExcerpt {
  /** The owner. */
  readonly agent: Did;
  /** The owner's display name. */
  readonly name: string;
}

/** An agent's own documents. */
export interface DocumentSource {
  /** The best passages first. */
  search(query: string, init?: { readonly limit?: number }): Promise<readonly ScoredExcerpt[]>;
  /** Changes whenever a document is added, edited or deleted. */
  version(): string;
  /** Files that could not be read, and so are not searched. */
  unreadCount?(): number;
  /** With `answers`, no passage may be put into a message, claim or checkpoint: only the agent's own answer leaves. */
  readonly share: 'passages' | 'answers';
  /** The agents that may use the documents. @default every agent that may ask */
  readonly audience?: readonly string[] | undefined;
}

/** Passages below this score are unrelated to the query. Calibrated on questions whose owner was absent. */
export const relevantScoreMin = 0.36;
/**
 * The threshold while an owner could not be searched. A weak match is then often a near miss for a passage of that
 * owner, and an LLM would invent an answer from it. Calibrated on the same questions.
 */
export const partialSearchScoreMin = 0.42;
/** Begins the id of a job's part that is only passages, offered by an owner without an LLM. */
export const passagesPart = 'passages-';
/** Passages in one reply of an owner. */
export const passagesMax = 50;

const position = z.int().min(1).optional();
export const excerptSchema = z.object({
  file: z.string().max(4_096),
  page: position,
  heading: z.string().max(1_000).optional(),
  line: position,
  parentHeadings: z.array(z.string().max(1_000)).max(8).readonly().optional(),
  title: z.string().max(1_000).optional(),
  date: z.string().max(32).optional(),
  isRecognised: z.boolean().optional(),
  text: z.string().max(8_000),
  score: z.number().min(0).max(1),
});

export function mayUseDocuments({ audience }: DocumentSource, asker: string): boolean {
  return audience === undefined || audience.includes(asker);
}

const spreadsheetName = /\.(xls[xmb]?|ods)$/i;

/** Formats a passage's source, for example `legal-0: contracts/acme.pdf, page 3`. */
export function citePassage(passage: Omit<Excerpt, 'text'> & { readonly name?: string }): string {
  const { name, file, page, heading, line } = passage;
  const place = [
    oneLine(file, 200),
    ...(page === undefined ? [] : [`page ${page}`]),
    ...(heading === undefined ? [] : [`“${oneLine(heading, 80)}”`]),
    ...(line === undefined ? [] : [`${spreadsheetName.test(file) ? 'from row' : 'line'} ${line}`]),
  ].join(', ');
  return name === undefined ? place : `${oneLine(name, 64)}: ${place}`;
}

/** Added when the query names a passage's title. A question about two subjects otherwise matches each only by half. */
export const titleBonus = 0.15;
/** A passage with this score probably answers the query, or a part of it. Chosen with `bench documents`. */
export const goodScore = 0.48;
