/** Document passages, and an agent's local passage index. */
import * as z from 'zod';
import type { Did } from '../../../protocol/brand.ts';
import { oneLine } from '../../../protocol/models/fence.ts';
import type { AudienceRule, Decision, Identity, Label } from '../../../protocol/privacy/index.ts';
import type {
  OperationReply,
  OperationRequest,
  SourceReply,
  SourceRequest,
} from '../../../protocol/sources/index.ts';
import type { FileSource } from './file-schemas.ts';
import type { LinkGraph } from './link-graph.ts';
import {
  findingsPerPassage,
  type Note,
  type NoteRequest,
  type Pointer,
  pointersSchema,
} from './notes/note.ts';
import type { DocumentFilter } from './search-filter.ts';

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
  /** What could not be read in this passage's file. Each notice completes a sentence that begins with the file's name. */
  readonly notices?: readonly string[] | undefined;
  /** The number of passages in the whole file. */
  readonly passageCount?: number | undefined;
  /** In a read of code: its exact lines, each after its number. `text` lacks blank lines. */
  readonly numberedText?: string | undefined;
  /** The version of the file. */
  readonly version?: string | undefined;
  /** The sources of earlier answers whose search began at this passage. */
  readonly findings?: readonly (readonly Pointer[])[] | undefined;
  /** Up to 16 other places that have the same text. */
  readonly copies?: readonly Copy[] | undefined;
  /** How a second search can continue from this passage. Only an owner's best passages have it. */
  readonly lead?: Lead | undefined;
  /** For a passage of a long document: how well the owner's best long document fits the query. */
  readonly choice?: DocumentChoice | undefined;
  /** In a second search, the name that this passage contains. */
  readonly link?: string | undefined;
  /**
   * The first lines of the file, which say what the file is and when it applies. Absent if `text` includes these
   * lines.
   */
  readonly opening?: string | undefined;
  /** In a search with `about`: how surely the file names that document, from 0 to 1, and whether it seems to change it. */
  readonly reference?:
    | {
        readonly mention: number;
        readonly isLikelyChange: boolean;
        readonly isInPassing?: boolean | undefined;
      }
    | undefined;
}

/** The document whose amendments a search looks for. */
export interface ReferredDocument {
  readonly file: string;
  readonly title: string;
  readonly opening: string;
  /** The question, and the sentences of the document that answer it. */
  readonly subject: string;
}

/** The position of a passage. */
export type Place = Pick<Excerpt, 'file' | 'page' | 'heading' | 'line'>;

export interface Copy extends Place {
  /** The owner's display name. Absent in the results of a single owner. */
  readonly name?: string | undefined;
}

export interface DocumentChoice {
  /** The names and numbers of the query that identify the document, in lower case, each with a certainty up to 1. */
  readonly words: readonly (readonly [string, number])[];
  readonly date: string;
}

export interface Lead {
  /** Rare names that the passage contains and the query does not. */
  readonly names: readonly string[];
  /** The query without the words that the passage contains. */
  readonly rest: string;
}

/** A passage that led to a search result. */
export interface ChainStep extends Place {
  /** The owner's display name. */
  readonly name: string;
  /** The name in this passage that the next search looked for. */
  readonly link: string;
}

/** A search result. Its text is untrusted input. */
export interface Passage extends ScoredExcerpt {
  /** The owner. */
  readonly agent: Did;
  /** The owner's display name. */
  readonly name: string;
  /** The passages that led to this one, starting with a match of the query. Absent if the query found it directly. */
  readonly via?: readonly ChainStep[] | undefined;
  /** The owner limits who may search it. */
  readonly isRestricted?: boolean | undefined;
  /** The private sources that it comes from, or that have led to it. */
  readonly label?: Label | undefined;
  /** The file of a better match, which this passage's file names. */
  readonly refersTo?: string | undefined;
}

export interface SourceSearchInit extends DocumentFilter {
  /** @default 10 */
  readonly limit?: number | undefined;
  /** Makes it a second search: only passages that contain one of these names are returned. */
  readonly names?: readonly string[] | undefined;
  /** Asks for the documents that refer to this one. A source that ignores it searches for the query, which is the title. */
  readonly about?: ReferredDocument | undefined;
}

export interface RecordScope extends Pick<DocumentFilter, 'path'> {
  readonly deadlineAtMs?: number;
  /** Leaves out the files that `search` covers. */
  readonly skipsIndexed?: boolean;
}

/** An agent's own documents. */
export interface DocumentSource {
  /** The best passages first. */
  search(query: string, init?: SourceSearchInit): Promise<readonly ScoredExcerpt[]>;
  /** The passages that may contain this identifier. Without it, `search` is used. */
  lookUp?(identifier: string): readonly Excerpt[];
  /** Answers from logs, rows and commits, which are read in place. Its reply has no credentials. */
  readonly records?: ((request: SourceRequest, scope?: RecordScope) => Promise<SourceReply>) | undefined;
  /** Answers queries and the other announced operations. Its reply has no credentials. */
  operate?(request: OperationRequest, signal?: AbortSignal): Promise<OperationReply>;
  /** Changes whenever a document is added, edited or deleted. */
  version(): string;
  /** What a hit in a log that is read in place says about its file. */
  readonly describeLog?:
    | ((file: string) => { title: string; version: string; passageCount: number } | undefined)
    | undefined;
  /** Files that could not be read, and so are not searched. */
  unreadCount?(): number;
  /** Files that wait to be indexed, and so are not searched yet. */
  pendingCount?(): number;
  /** Whether some passages wait for their embeddings, so that only keywords find them. */
  isEmbedding?(): boolean;
  /** The links between names and documents: around the names that contain `text`, or else the strongest ones. */
  links?(text: string, limit: number): LinkGraph;
  /** If this is absent, the documents can only be searched. */
  readonly files?: FileSource<Excerpt & Pick<ScoredExcerpt, 'notices'>> | undefined;
  /** If this is absent, the owner keeps no findings, corrections or gaps. */
  readonly notes?: NoteKeeper | undefined;
  /** With `answers`, no passage may be put into a message, claim or checkpoint: only the agent's own answer leaves. */
  readonly share: 'passages' | 'answers';
  /** The people, groups and DIDs that may use the documents. @default every agent that may ask */
  readonly audience?: readonly string[] | undefined;
  /** Replaces `audience` with a rule that may change at any time. */
  rule?(): AudienceRule;
  /** Grows when text that has left the folder must be dropped. @default 0 */
  epoch?(): number;
  /** Counts one request against the requester's daily budget. */
  charge?(requester: Identity): Decision;
  /** Called before each reply. If it throws, nothing is sent. */
  onAccess?(access: DocumentAccess): void;
}

export interface NoteKeeper {
  /** Resolves a request with the notes that it concerns. @throws Error with the reason for the sender */
  answer(request: NoteRequest, sender: Identity, isOwner: boolean): readonly Note[];
  /** Adds findings to their passages, and puts corrections before them. `query` also finds corrections by wording. */
  annotate(passages: readonly ScoredExcerpt[], query?: string): readonly ScoredExcerpt[];
  /** Deletes the notes that have lapsed. Call it only when the whole folder has been read. */
  prune(): void;
}

/** One line of an owner's access log. It has no query, because a query may quote a passage. */
export interface DocumentAccess {
  /** Unix ms. */
  readonly at: number;
  readonly person?: string | undefined;
  /** The DID of the agent for which the request was made. */
  readonly requester: string;
  /** The name that this agent chose for itself. Unlike `person`, it proves nothing. */
  readonly requesterName?: string | undefined;
  /** The name that its node chose for itself. */
  readonly machine?: string | undefined;
  /** Set for a request by a member of a job. */
  readonly job?: string | undefined;
  /** The name of the agent that sent the request. */
  readonly by: string;
  /** The kind of request. With `admit`, LLM agents were to read passages. With `prompt`, the owner's own LLM did. */
  readonly action: string;
  /** The LLM agents that may read the reply, and who runs them. */
  readonly readers?: readonly Pick<Identity, 'agent' | 'agentName' | 'person'>[] | undefined;
  readonly refusal?: string;
  readonly files: readonly { readonly file: string; readonly pages: readonly number[] }[];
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

export const copiesMax = 16;
export const noticesMax = 8;
export const leadNamesMax = 32;
export const nameCharsMax = 100;
export const queryCharsMax = 2_000;
export const openingCharsMax = 400;
export const subjectCharsMax = 800;

const position = z.int().min(1).optional();
const placeSchema = z.object({
  file: z.string().max(4_096),
  page: position,
  heading: z.string().max(1_000).optional(),
  line: position,
});
export const namesSchema = z.array(z.string().max(nameCharsMax)).max(leadNamesMax).readonly();
export const excerptSchema = placeSchema.extend({
  parentHeadings: z.array(z.string().max(1_000)).max(8).readonly().optional(),
  title: z.string().max(1_000).optional(),
  date: z.string().max(32).optional(),
  isRecognised: z.boolean().optional(),
  text: z.string().max(8_000),
  numberedText: z.string().max(8_000).optional(),
  score: z.number().min(0).max(1),
  passageCount: position,
  version: z.string().max(100).optional(),
  findings: z.array(pointersSchema).max(findingsPerPassage).readonly().optional(),
  notices: z.array(z.string().max(1_000)).max(noticesMax).readonly().optional(),
  copies: z.array(placeSchema).max(copiesMax).readonly().optional(),
  lead: z.object({ names: namesSchema, rest: z.string().max(queryCharsMax) }).optional(),
  choice: z
    .object({
      words: z
        .array(z.tuple([z.string().max(queryCharsMax), z.number().positive().max(1)]).readonly())
        .max(48)
        .readonly(),
      date: z.string().max(32),
    })
    .optional(),
  link: z.string().max(nameCharsMax).optional(),
  opening: z.string().max(openingCharsMax).optional(),
  reference: z
    .object({ mention: z.number(), isLikelyChange: z.boolean(), isInPassing: z.boolean().optional() })
    .optional(),
});
export const referredSchema = z.object({
  file: z.string().max(4_096),
  title: z.string().max(1_000),
  opening: z.string().max(openingCharsMax),
  subject: z.string().max(subjectCharsMax),
});

export function placeOf({ file, page, heading, line }: Place): Place {
  return { file, ...(page && { page }), ...(heading && { heading }), ...(line && { line }) };
}

export function ruleOf(source: DocumentSource): AudienceRule {
  return source.rule?.() ?? source;
}

/** Whether everybody may use the documents. Only the owner's gate opens the others. */
export function isOpenSource(source: DocumentSource): boolean {
  return ruleOf(source).audience === undefined;
}

const spreadsheetName = /\.(xls[xmb]?|ods)$/i;

/** Formats a passage's source, for example `legal-0: contracts/acme.pdf, page 3`. */
export function citePassage(passage: Omit<Excerpt, 'text'> & { readonly name?: string | undefined }): string {
  const { name, file, page, heading, line, isRecognised } = passage;
  const place = [
    oneLine(file, 200),
    ...(page === undefined ? [] : [`page ${page}`]),
    ...(heading === undefined ? [] : [`“${oneLine(heading, 80)}”`]),
    ...(line === undefined ? [] : [`${spreadsheetName.test(file) ? 'from row' : 'line'} ${line}`]),
    ...(isRecognised ? ['recognised text'] : []),
  ].join(', ');
  return name === undefined ? place : `${oneLine(name, 64)}: ${place}`;
}

/** The context that a citation lacks, for example `Heater manual > Drift > Warranty, 2026-03-01`. */
export function describeContext(passage: Omit<Excerpt, 'text'>): string {
  const { title, parentHeadings = [], heading, date } = passage;
  const path = [...new Set([title, ...parentHeadings, heading])].flatMap((part) =>
    part ? oneLine(part, 120) : [],
  );
  return [path.join(' > '), date && oneLine(date, 10)].filter(Boolean).join(', ');
}

/** Added when the query names a passage's title. A question about two subjects otherwise matches each only by half. */
export const titleBonus = 0.15;
/** A passage with this score probably answers the query, or a part of it. */
export const goodScore = 0.48;
