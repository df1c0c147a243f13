/** The three requests that a source answers, and its reply. `docs/reference/sources.md` specifies them. */
import * as z from 'zod';
import { coverageSchema, timeSchema as time } from './coverage.ts';

/** The most identifiers in one lookup. */
export const identifiersMax = 32;
/** An identifier with more hits in one file or table is too common to lead anywhere. */
export const rareHitsMax = 40;
export const recordsMax = 400;
export const recordCharsMax = 2_000;

/** Among the guarantees of a document owner that also has logs, rows, commits or a command's output. */
export const recordsTag = 'amp/records';
/** A source in an agent's code is a skill with this prefix and description. Its capability has the tag. */
export const sourceSkill = {
  prefix: 'amp-source-',
  description: 'Looks up its own records',
  tag: 'amp/source',
  /** Each machine has its own data, so its copies are no replicas. */
  perMachineTag: 'amp/per-machine',
} as const;

export const isSourceSkill = (name: string) => name.startsWith(sourceSkill.prefix);

const line = z.string().max(1_000);

export const sourceRequestSchema = z.object({
  kind: z.enum(['match', 'lookup', 'changes']),
  /** For `match`. An empty text matches every record. */
  text: z.string().max(2_000).optional(),
  /** For `lookup`. Each matches only as a whole token, in any case. */
  identifiers: z.array(z.string().min(2).max(200)).max(identifiersMax).optional(),
  /** For `lookup` in a folder: only its documents are wanted. */
  skipsRecords: z.boolean().optional(),
  /** For `lookup`: only tables and documents are wanted, and no logs, history or commands. */
  skipsLogs: z.boolean().optional(),
  /** For `lookup` in a history: these identifiers are wanted only in messages and file names. */
  skipsDiffsFor: z.array(z.string().max(200)).max(identifiersMax).optional(),
  since: time.optional(),
  until: time.optional(),
});
export type SourceRequest = z.infer<typeof sourceRequestSchema>;

export const isSourceRequest = (request: { readonly kind: string }): request is SourceRequest =>
  sourceRequestSchema.shape.kind.safeParse(request.kind).success;

export const recordSchema = z.object({
  text: z.string().min(1).max(recordCharsMax),
  /** The file, table or system that has the record. */
  file: z.string().max(4_096).optional(),
  line: z.int().min(1).optional(),
  /** A position other than a line, such as a row or a commit. */
  place: line.optional(),
  /** When the record happened, in Unix ms. */
  at: time.optional(),
  /** A log's lines count once for each template, and their wording is not followed. */
  isLog: z.boolean().optional(),
  /** For a row whose table declares foreign keys: the shared table to which each foreign key column refers. */
  foreignKeys: z.record(z.string(), z.string()).optional(),
  /** For `lookup`: the identifier that the record was found for. */
  identifier: z.string().max(200).optional(),
  /** The number of records in its file or table that match as this one does. */
  count: z.int().min(0).optional(),
  /** The first and the last time of the records that `count` counts. */
  firstAt: time.optional(),
  lastAt: time.optional(),
  /** For `match`, from 0 to 1. For `changes`, the logarithm of how surprising the change is. */
  score: z.number().min(0).optional(),
  /** For `match`: the text names this small source, so the reply has all its records. */
  isNamed: z.boolean().optional(),
  /** For `changes`: what changed. `text` is then an example. */
  change: line.optional(),
});
export type SourceRecord = z.infer<typeof recordSchema>;

export const sourceReplySchema = z.object({
  records: z.array(recordSchema).max(recordsMax),
  coverage: coverageSchema.nullish(),
  /** From a source in code: the reply to an announced operation, as JSON. */
  result: z.string().optional(),
  /** The texts of the coverage's gaps. A source in code may send only these. */
  notices: z.array(line).max(16).optional(),
});
export type SourceReply = z.infer<typeof sourceReplySchema>;
