import { expect, test } from 'vitest';
import { decideRun } from './decide-run.ts';
import type { TurnRecord } from './turn-log.ts';

const call = (attempt: number, mayRetry: boolean) => ({ do: 'call', attempt, mayRetry });
const stop = { do: 'report-stop' };
const answer = { do: 'repeat-answer' };

/** The last two columns are the decisions without a state, and with one. */
test.each<[string, TurnRecord['end'], object, object, object]>([
  ['an edit', 'done', { input: 'edited' }, call(3, true), call(3, true)],
  ['a finished turn', 'done', {}, answer, answer],
  ['a retry', 'failed', {}, call(2, true), call(2, true)],
  ['a retry with old answers', 'failed', { hasAnswers: true }, call(2, true), call(2, true)],
  ['a failed run again', 'failed', { run: 'seen' }, { do: 'repeat-failure' }, call(2, false)],
  ['a retry after a stop', 'stopped', {}, call(2, true), call(2, true)],
  ['a stopped run again', 'stopped', { run: 'seen' }, stop, stop],
  ['an answer after a stop', 'stopped', { hasAnswers: true }, stop, stop],
  ['an answer after a restart', undefined, { hasAnswers: true }, stop, call(2, false)],
  ['the same run after a restart', undefined, { run: 'seen' }, stop, call(2, false)],
  ['a reload after a restart', undefined, {}, call(2, true), call(2, true)],
])('%s is decided by its record', (_, end, more, ...expected) => {
  const records = [{ message: 'm', input: 'first', attempt: 2, runs: ['seen'], end }];
  const facts = { input: 'first', run: 'new', hasAnswers: false, ...more };
  expect([false, true].map((isStored) => decideRun(records, { ...facts, isStored }))).toMatchObject(expected);
});
