import { expect, test } from 'vitest';
import type { FailureCause } from '../../protocol/calls/index.ts';
import { AmpError } from '../../protocol/errors.ts';
import { type FailureFacts, judgeFailure } from './judge-failure.ts';

const usual: FailureFacts = {
  earlier: {},
  mayRepeat: true,
  wasRefused: false,
  isCancelled: false,
  isServed: true,
  isCrowded: false,
  doneCount: 7,
};
const effects = { mayRepeat: false };

const failure = (facts: object) => new AmpError('AMP-1407', 'AMP-2703 The budget is used up.', { ...facts });
const failedBy = (cause?: FailureCause) => failure({ outcome: 'failed', cause });
const unknown = (facts = {}) => failure({ outcome: 'unknown', ...facts });
const notStarted = (kind?: string) => failure({ outcome: 'not-started', kind });
const tooLarge = new AmpError('AMP-1002', 'Too large.', { outcome: 'not-started' });

function judge(thrown: unknown, facts: Partial<FailureFacts>): string {
  const { change, halt, isOverload, isInDoubt, hasStarted } = judgeFailure(thrown, { ...usual, ...facts });
  const marks = [
    halt && `halt:${halt.cause}`,
    isOverload && 'overload',
    isInDoubt && 'doubt',
    !hasStarted && 'free',
  ];
  return [change.state, ...marks].filter(Boolean).join(' ');
}

test.each<[string, unknown, Partial<FailureFacts>, string]>([
  ['a thrown error', failedBy(), {}, 'failed doubt'],
  ['a refusal of the provider', failedBy({ fault: 'input', isRefused: true }), {}, 'failed'],
  ['a rate limit', failedBy({ fault: 'rate', retryAfterMs: 0 }), {}, 'waiting halt:service overload'],
  [
    'an outage',
    failedBy({ fault: 'service', retryAfterMs: 0 }),
    { earlier: { faultAt: 1 } },
    'waiting halt:service',
  ],
  [
    'an outage after effects',
    failedBy({ fault: 'service', retryAfterMs: 0 }),
    effects,
    'failed halt:service',
  ],
  ['a missing model', failedBy({ fault: 'service' }), { earlier: { faultAt: 7 } }, 'waiting halt:service'],
  [
    'a model that only this input misses',
    failedBy({ fault: 'service' }),
    { earlier: { faultAt: 6 } },
    'failed doubt',
  ],
  ['a spent account', failedBy({ fault: 'account' }), {}, 'waiting halt:model'],
  ['a fault of the mesh', failedBy({ fault: 'mesh' }), {}, 'waiting halt:service overload'],
  ['the budget of the batch', failedBy(), { wasRefused: true }, 'waiting halt:budget'],
  ['no worker', notStarted(), effects, 'waiting halt:worker free'],
  ['a worker that was lost before the start', notStarted('lost'), effects, 'waiting free'],
  ['an invalid input', notStarted('invalid'), {}, 'failed'],
  ['an input that is too large', tooLarge, {}, 'failed doubt'],
  ['a denied call', notStarted('denied'), {}, 'failed doubt'],
  ['a thrown error in a crowd', failedBy(), { isCrowded: true }, 'failed doubt'],
  ['a thrown error during a cancellation', failedBy(), { isCancelled: true }, 'failed doubt'],
  [
    'a second rate limit',
    failedBy({ fault: 'rate' }),
    { earlier: { faultAt: 1 } },
    'waiting halt:service overload',
  ],
  ['an error of the runner after effects', new Error('An invalid report'), effects, 'unknown doubt'],
  ['a timeout', unknown(), {}, 'unknown doubt'],
  ['a timeout in a crowd', unknown(), { isCrowded: true }, 'waiting overload'],
  ['a timeout without any worker', unknown(), { isServed: false }, 'waiting halt:worker'],
  ['a stopped worker', unknown({ kind: 'cancelled' }), {}, 'waiting'],
  ['a fourth lost worker', unknown({ lostCount: 1 }), { earlier: { lostCount: 3 } }, 'waiting'],
  ['a fifth lost worker', unknown({ lostCount: 1 }), { earlier: { lostCount: 4 } }, 'failed'],
  [
    'a lost worker after effects',
    unknown({ lostCount: 1 }),
    { ...effects, isCrowded: true },
    'unknown doubt',
  ],
  ['a cancellation', unknown(), { isCancelled: true }, 'waiting'],
  ['a cancellation after effects', unknown(), { ...effects, isCancelled: true }, 'unknown doubt'],
])('%s', (_, thrown, facts, verdict) => {
  expect(judge(thrown, facts)).toBe(verdict);
});

test.each([
  [
    'the class and reason of a thrown error',
    { reason: 'None left', name: 'OutOfStock' },
    'OutOfStock: None left',
  ],
  ['only the reason of a plain error', { reason: 'None left', name: 'Error' }, 'None left'],
  ['only the reason of an error of the mesh', { reason: 'None left', name: 'AmpError' }, 'None left'],
  ['only the reason of an error without a class', { reason: 'None left' }, 'None left'],
  ['the message of an error without a reason', {}, 'worker-2 has failed.'],
  ['the message of an unknown outcome', { reason: 'Late', outcome: 'unknown' }, 'worker-2 has failed.'],
])('a record has %s', (_, facts, error) => {
  const thrown = new AmpError('AMP-1407', 'worker-2 has failed.', { outcome: 'failed', ...facts });
  expect(judgeFailure(thrown, usual).change.error).toBe(error);
});

test('an error of the runner itself fails the input with its message', () => {
  expect(judgeFailure(new Error('No disk'), usual).change).toEqual({ state: 'failed', error: 'No disk' });
});

test('a pause quotes the provider, and says when its account starts again', () => {
  const cause = { fault: 'account', reason: 'No credit', resetsAt: 99 } as const;
  expect(judgeFailure(failedBy(cause), usual).halt).toEqual({
    cause: 'model',
    reason: 'No credit',
    resetsAt: 99,
  });
});

test('only an unknown input that may be repeated is safe for a retry', () => {
  const marks = [usual, { ...usual, ...effects }].map(
    (facts) => judgeFailure(unknown(), facts).change.isSafe,
  );
  expect(marks).toEqual([true, false]);
});
