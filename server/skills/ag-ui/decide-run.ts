/** Decides what a request means for its thread: a new message, an answer, a retry, an edit or a repetition. */
import type { TurnRecord } from './turn-log.ts';

export interface RunFacts {
  /** The digests of its input and of its `runId`. */
  readonly input: string;
  readonly run: string;
  readonly hasAnswers: boolean;
  /** The skill has a state, so its calls outlast this node's memory. */
  readonly isStored: boolean;
}

export type RunDecision =
  /** With `mayRetry`, a stored call that had failed before is followed by another attempt. */
  | { readonly do: 'call'; readonly attempt: number; readonly mayRetry: boolean }
  | { readonly do: 'repeat-answer'; readonly record: TurnRecord }
  | { readonly do: 'repeat-failure' }
  | { readonly do: 'report-stop' };

/** For a request that continues no open turn. @param records those of the same message */
export function decideRun(records: readonly TurnRecord[], facts: RunFacts): RunDecision {
  const { input, run, hasAnswers, isStored } = facts;
  const record = records.find((turnRecord) => turnRecord.input === input);
  const isRepeated = record?.runs.includes(run) === true;
  const lastAttempt = Math.max(-1, ...records.map(({ attempt }) => attempt));

  if (record === undefined) return { do: 'call', attempt: lastAttempt + 1, mayRetry: !hasAnswers };
  if (record.end === 'done') return { do: 'repeat-answer', record };
  if (record.end === 'stopped' && (isRepeated || hasAnswers)) return { do: 'report-stop' };

  const call = { do: 'call', attempt: record.attempt } as const;
  // A client keeps its interrupts after an error, so its retry has answers too.
  if (record.end === 'failed' && !isRepeated) return { ...call, mayRetry: true };
  if (isStored || (!isRepeated && !hasAnswers)) return { ...call, mayRetry: !isRepeated && !hasAnswers };
  return { do: record.end === 'failed' ? 'repeat-failure' : 'report-stop' };
}
