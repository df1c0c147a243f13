/** What a call's journal stores beside each result. It orders a replay, and makes the call's history. */
import * as z from 'zod';
import { parseJsonObject } from '../json.ts';

const text = z.string().max(1_000);

/** The field `about` at the start of a record. */
export const stepNoteSchema = z.object({
  /** The method of `self`, or `undo` or `warning`. */
  kind: text,
  name: text,
  /** Increases with each record of the call. The handler gets the outcomes in this order. */
  order: z.int(),
  /** The `order` of the last outcome that the handler had when the step began, and how long ago it got that. */
  after: z.int().optional(),
  leadMs: z.number().optional(),
  at: z.number(),
  /** The worker, and the version of its code. */
  by: text,
  version: text.optional(),
  /** The step in whose function it ran. */
  parent: text.optional(),
  /** The hash of its canonical input, where that differs from its id. */
  match: text.optional(),
  /** Set in a record which only says that the step with this id has begun. */
  begins: text.optional(),
  hasUndo: z.boolean().optional(),
  /** The step calls a read-only skill. */
  isRead: z.boolean().optional(),
  /** The step has succeeded, and its inner records can be deleted. */
  endsInner: z.boolean().optional(),
  /** The id of the step that this one reverses. */
  undoes: text.optional(),
  error: text.optional(),
  /** Shown instead of the result. */
  summary: text.optional(),
});
export type StepNote = z.infer<typeof stepNoteSchema>;

/** The ids of the records that mark the stages of an undo: a step has one, the handler has ended, and it is over. */
export const undoMarks = { wanted: 'undo', begun: 'halted', ended: 'undone' } as const;

/**
 * A step that is under way can have inner records, such as the finished parts of a coalition. They have no note, and
 * their ids begin like this. Once the step has succeeded, nobody reads them.
 */
export const startOfInnerIds = (step: string) => `${step.slice(-12)}:`;
export const isInnerId = (id: string) => id.includes(':');

/** A retry keeps the records of the steps that it repeats, under ids such as `failed.1.ID`. */
export interface PastStep {
  readonly why: 'failed' | 'undone' | 'other';
  /** The number of the retry, from 1. */
  readonly retry: number;
  readonly id: string;
}

export const writePastId = ({ why, retry, id }: PastStep) => `${why}.${retry}.${id}`;

export function readPastId(step: string): PastStep | undefined {
  const [why, retry, id] = step.split('.');
  return id === undefined ? undefined : { why: why as PastStep['why'], retry: Number(retry), id };
}

/** The record that a retry adds. The handler may no longer reach the steps whose `order` is in one of its ranges. */
export const retryMark = 'retries';
export type RetryRanges = readonly (readonly [from: number, to: number])[];

/** The record that `queue retry --force` adds. The handler may leave out the steps whose `order` is at most its value. */
export const releaseMark = 'released';

const harmlessKinds =
  /^(llm|sleep|approval|decide|find|discover|broadcast|search|(sources|documents)\..+|(graph|memory|traces)\.(get|query|path|sense))$/;

/** Whether it matters outside the call how often this step runs. The steps inside it have their own notes. */
export function mayHaveEffect({ kind, name, isRead }: Pick<StepNote, 'kind' | 'name' | 'isRead'>): boolean {
  if (kind === 'fetch') return !/^(GET|HEAD) /.test(name);
  return isRead !== true && !harmlessKinds.test(kind);
}

/** Reads a record's note without parsing its result. A note has no nested object. */
export function readStepNote(record: unknown): StepNote | undefined {
  const head = typeof record === 'string' ? record.slice(0, 16_384) : '';
  // Captures the flat object in a JSON text that begins with `{"about":{…}`. The field `amp/single-use` may
  // come first.
  const [, note] =
    /^\{(?:"amp\/single-use":"[^"]*",)?"about":(\{(?:"(?:[^"\\]|\\.)*"|[^"{}])*\})/.exec(head) ?? [];
  const parsed = note === undefined ? undefined : parseJsonObject(note);
  return parsed?.ok ? stepNoteSchema.safeParse(parsed.value).data : undefined;
}
