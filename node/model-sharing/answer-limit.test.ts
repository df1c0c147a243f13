import { expect, test } from 'vitest';
import { AnswerLimit, type AnswerSizes } from './answer-limit.ts';

const allowance = { input: 150, output: 16_384, outputMax: 16_384 };
const open = (sizes: AnswerSizes = {}, request = {}) =>
  new AnswerLimit(allowance, sizes, { isAdded: true, isWhole: true, ...request });

function listLowered(limit: AnswerLimit) {
  const tried = [limit.tokens];
  while (limit.lower()) tried.push(limit.tokens);
  return tried;
}

test.each([
  ['a whole answer', {}, [16_384, 1_024]],
  ['a stream', { isWhole: false }, [16_384, 8_192, 4_096, 2_048, 1_024, 512]],
  ['a limit of the caller', { isAdded: false }, [16_384]],
])('refusals of the size lower the limit of %s', (_, request, tried) => {
  expect(listLowered(open({}, request))).toEqual(tried);
});

test.each([
  [undefined, 1_024],
  [10, 256],
  [700, 1_400],
  [3_000, 16_384],
])('after a rate limit, and answers of up to %s tokens, the next call begins with %i', (largest, tokens) => {
  const sizes: AnswerSizes = {};
  const first = open(sizes);
  if (largest !== undefined) first.raiseAfter({ input: 100, output: largest }, false);
  expect(open(sizes).tokens).toBe(16_384);

  first.noteRateLimit();
  expect(open(sizes).tokens).toBe(tokens);
});

test('a rate limit on a call with its own limit changes no other call', () => {
  const sizes = {};
  open(sizes, { isAdded: false }).noteRateLimit();
  expect(open(sizes).tokens).toBe(16_384);
});

test('an answer that a short limit has cut is asked for once more, and both tries fit the reservation', () => {
  const limit = open({ hasObjected: true });
  const first = { input: 100, output: 1_024 };

  expect(limit.raiseAfter(first, true)).toBe(true);
  expect(2 * first.input + first.output + limit.tokens!).toBe(allowance.input + allowance.output);
  expect(listLowered(limit).every((tokens) => tokens! > first.output)).toBe(true);
  expect(limit.raiseAfter({ input: 100, output: limit.tokens! }, true)).toBe(false);
});

test.each([
  ['is complete', { input: 100, output: 9 }, false],
  ['has a prompt that does not fit twice', { input: 8_000, output: 1_024 }, true],
])('an answer that %s is not asked for again', (_, used, isCut) => {
  expect(open({ hasObjected: true }).raiseAfter(used, isCut)).toBe(false);
});
