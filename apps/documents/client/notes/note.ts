/** What an owner keeps beside its documents: findings, corrections and gaps. They have the audience of its folder. */
import * as z from 'zod';
import { sha256 } from '../../../../client/internal.ts';
import { toHex, utf8 } from '../../../../protocol/bytes.ts';

export const noteCharsMax = 2_000;
export const pointersMax = 8;
export const findingsPerPassage = 2;
export const listedNotesMax = 100;
/** The `version` of a passage that is a correction begins with this, and goes on with the note's id. */
export const correctionPrefix = 'correction:';
/** Marks the source of a kept answer. */
export const withdrawnNotice = 'A correction that this answer cites has been withdrawn.';

const idSchema = z.string().min(1).max(64);
const textSchema = z.string().trim().min(1).max(noteCharsMax);

/** Names a passage or a query without its text, so that a reader must get the text from its owner. */
const pointerSchema = z.object({
  owner: z.string().max(200),
  /** Not `file`, which the access log takes for a file that has left the folder. */
  path: z.string().min(1).max(4_096),
  version: z.string().max(100).optional(),
  digest: z.string().max(64).optional(),
  query: z.object({ sql: z.string().min(1).max(8_000), sheet: z.string().max(1_000).optional() }).optional(),
});
export type Pointer = z.infer<typeof pointerSchema>;
export const pointersSchema = z.array(pointerSchema).max(pointersMax).readonly();

const contentSchema = z.discriminatedUnion('type', [
  /** A search that found one of the `anchors` needed the `sources` for its answer. */
  z.object({ type: z.literal('finding'), anchors: pointersSchema, sources: pointersSchema }),
  z.object({
    type: z.literal('correction'),
    anchors: pointersSchema,
    question: textSchema,
    text: textSchema,
  }),
  z.object({ type: z.literal('gap'), question: textSchema }),
]);

/** A finding has no author, because nobody chose to publish it. */
export const noteSchema = contentSchema.and(
  z.object({ id: idSchema, at: z.int().min(0), by: z.string().max(200).optional() }),
);
export type Note = z.infer<typeof noteSchema>;

export const noteRequestSchema = z.discriminatedUnion('kind', [
  z.object({ kind: z.literal('add-note'), id: idSchema, note: contentSchema }),
  z.object({ kind: z.literal('list-notes'), type: z.enum(['finding', 'correction', 'gap']) }),
  z.object({ kind: z.literal('remove-note'), id: idSchema }),
]);
export type NoteRequest = z.infer<typeof noteRequestSchema>;
export const isNoteRequest = (kind: string) => /-notes?$/.test(kind);

export function digestText(text: string): string {
  return toHex(sha256(utf8(text.toWellFormed()))).slice(0, 24);
}
