/** Chooses the steps that a retry repeats: those that were undone, and the failures that ended the call. */
import {
  type PastStep,
  type RetryRanges,
  readPastId,
  readStepNote,
  releaseMark,
  retryMark,
  type StepNote,
  undoMarks,
  writePastId,
} from '../../calls/index.ts';
import { parseJsonObject } from '../../json.ts';
import type { TaskRecord } from '../task-record.ts';
import type { StepRows } from './step-rows.ts';

/** Moves their records aside, where only the history shows them. */
export function prepareRetry(steps: StepRows, task: TaskRecord): void {
  const earlier = readRanges(steps.read(task, retryMark).value);
  const rows = [...steps.list(task, undefined)].flatMap((row) => {
    const note = readStepNote(row.value);
    return note && !readPastId(row.step) ? { ...row, note, id: note.begins ?? row.step } : [];
  });
  const outcomes = new Map(rows.flatMap(({ id, note }) => (note.begins ? [] : [[id, note] as const])));
  const repeated = chooseRepeated(outcomes, task.failure ?? '');
  let from = Infinity;
  let to = 0;

  for (const { step, id, note, ...payload } of rows) {
    const isOpenCall = !outcomes.has(id) && note.kind === 'call';
    const why = repeated.get(id) ?? (isOpenCall ? 'failed' : undefined);
    to = Math.max(to, note.order);
    if (why === undefined) continue;

    from = Math.min(from, note.order);
    steps.save(task, writePastId({ why, retry: earlier.length + 1, id: step }), payload);
    steps.remove(task, step);
  }

  for (const mark of [undoMarks.begun, undoMarks.ended, retryMark]) steps.remove(task, mark);
  steps.save(task, retryMark, {
    value: JSON.stringify({ value: [...earlier, [Math.min(from, to + 1), to]] }),
  });
}

/** Lets a stopped call continue without the steps that it has recorded so far. */
export function releaseSteps(steps: StepRows, task: TaskRecord): void {
  let last = 0;
  for (const { value } of steps.list(task, undefined)) last = Math.max(last, readStepNote(value)?.order ?? 0);

  steps.remove(task, releaseMark);
  steps.save(task, releaseMark, { value: JSON.stringify({ value: last }) });
}

/** A failure from which the handler recovered stays, or both the step and its fallback would take effect. */
function chooseRepeated(outcomes: ReadonlyMap<string, StepNote>, failure: string) {
  const repeated = new Map<string, PastStep['why']>();
  const recoveredUpTo = new Map<string | undefined, number>();
  for (const { parent, after = 0, error, kind } of outcomes.values()) {
    if (error === undefined && kind !== 'sleep') {
      recoveredUpTo.set(parent, Math.max(after, recoveredUpTo.get(parent) ?? 0));
    }
  }

  for (const [id, { error, undoes, order, parent }] of outcomes) {
    if (undoes !== undefined) repeated.set(id, 'other');
    if (undoes !== undefined && error === undefined) repeated.set(undoes, 'undone');
    if (undoes !== undefined || error === undefined || repeated.has(id)) continue;

    const isRethrown = error !== '' && failure.includes(error.replace(/[.…]$/, ''));
    if (isRethrown || order > (recoveredUpTo.get(parent) ?? 0)) repeated.set(id, 'failed');
  }
  return repeated;
}

function readRanges(text: unknown): RetryRanges {
  const parsed = parseJsonObject(typeof text === 'string' ? text : '{}');
  return parsed.ok && Array.isArray(parsed.value.value) ? (parsed.value.value as never) : [];
}
