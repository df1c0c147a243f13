import { expect, test } from 'vitest';
import type { BatchInput, Runs } from '../runs/index.ts';
import { outputText } from '../workflows/index.ts';
import { judgeBatches } from './judge-batches.ts';
import { scoreBatches } from './score-batches.ts';

const done = (
  input: unknown,
  gold: unknown,
  output: unknown,
  more: Partial<BatchInput> = {},
): BatchInput => ({
  number: 1,
  input,
  kept: { gold },
  state: 'done',
  tries: 1,
  output,
  ...more,
});

type Batches = readonly (readonly BatchInput[])[];

/** A batch's id is its position. Starting one returns its inputs. */
function openRuns(batches: Batches): Runs {
  const runs = {
    async show(id: string) {
      const waiting = batches[Number(id)]!.filter(({ state }) => state === 'waiting').length;
      return { id, batch: { counts: { waiting, running: 0 } } };
    },
    results: (id: string) => batches[Number(id)],
    findSkill: async () => ({ schemas: { input: { properties: { output: {} } } } }),
    startBatch: async (_skill: unknown, inputs: unknown) => inputs,
  };
  return runs as unknown as Runs;
}

function score(batches: Batches, init = {}) {
  return scoreBatches(openRuns(batches), Object.keys(batches), { expect: 'gold', ...init });
}

test.each([
  ['42', '6 times 7 is 42.', 1],
  ['42', 'Not 42, as I first thought when I read this long question again and again. It is 41.', 0],
  ['She has 2*9=18\n#### 18', 'She makes $18.', 1],
  ['She has 2*9=18\n#### 18', 'She has 9.', 0],
  [['Porto', 'Oporto'], 'It is in Oporto.', 1],
  ['42', { total: 42 }, 1],
  ['yes', { isSpam: true }, 1],
  [false, { isSpam: true }, 0],
  ['billing', { gold: 'hardware', reason: 'No billing' }, 0],
  ['["a", "b"]', ['a', 'b'], 1],
  [['a', 'b'], ['a'], 0],
  [{ a: 1, b: 2 }, { b: 2, a: 1 }, 1],
  ['0', null, 0],
])('with the answer %j, the output %j scores %i', async (gold, output, accuracy) => {
  expect((await score([[done('q', gold, output)]])).batches).toMatchObject([{ accuracy }]);
});

test('a label is not found inside a sentence or another label', async () => {
  const outputs = ['Spam.', 'Let me think.\nspam', 'not spam', 'It is not spam'];
  const batch = [...outputs.map((output, at) => done(at, 'spam', output)), done(9, 'not spam', 'not spam')];

  expect(await score([batch])).toMatchObject({
    labels: ['not spam', 'spam'],
    rows: [{ input: 2 }, { input: 3 }],
  });
});

test('spaces and capitals make no second label', async () => {
  const answers = ['billing', 'Billing ', ' billing', 'account', 'Account '];
  const batch = answers.map((answer, at) => done(at, answer, answer.trim().toLowerCase()));

  expect(await score([batch])).toMatchObject({ labels: ['account', 'billing'], batches: [{ accuracy: 1 }] });
});

test.each([
  [['account', 'billing', 'Billing ', 'hardware'], { answer: 'billing', accuracy: 0.5 }],
  [[0, 1, 1, 1], { answer: '1', accuracy: 0.75 }],
  [[['a', 'b', 'B'], 'b', 'c', 'd'], { answer: 'b', accuracy: 0.5 }],
  [['a', 'b'], undefined],
])('the answers %j have the baseline %j', async (answers, baseline) => {
  const batch = answers.map((answer, at) => done(at, answer, 'billing'));

  expect((await score([batch])).baseline).toEqual(baseline);
});

test.each([
  [{ team: 'account' }, 'account', {}, 'account'],
  [{ team: 'account' }, '', { expect: undefined }, 'account'],
  [{ gold: 'account', reason: 'A login' }, 'account', {}, 'account'],
  [{ team: 'account', reason: 'A login' }, 'account', { field: 'team' }, 'account'],
  [{ team: 'account', score: 1 }, '', { expect: undefined }, { team: 'account', score: 1 }],
  [{ team: 'account' }, { team: 'billing' }, {}, { team: 'account' }],
])('of the output %j, with the answer %j and %j, a judge gets %j', async (output, gold, init, answer) => {
  const runs = openRuns([[done('q', gold, output)]]);
  const inputs = await judgeBatches(runs, ['0'], 'judge', { expect: 'gold', ...init });

  expect(inputs).toEqual([{ output: outputText(answer) }]);
});

test('samples are one case, a failure is wrong, and a row without an answer is left out', async () => {
  const once = [done('a', '1', '1'), done('b', '2', '2'), done('c', '', '3')];
  const failed = done('b', '2', undefined, { state: 'failed' });
  const { batches } = await score([once, [...once, ...once], [once[0]!, once[1]!, failed]]);

  expect(batches[0]).toMatchObject({ count: 2, accuracy: 1, skippedCount: 1 });
  expect(batches[1]!.interval).toEqual(batches[0]!.interval);
  expect(batches[2]).toMatchObject({ count: 2, accuracy: 0.75, failedCount: 1, difference: { mean: -0.25 } });
});

test('a reused result counts with the price that the earlier batch has paid', async () => {
  const billOf = (cost: number) => ({ calls: 1, tokens: 100, cost, byAgent: {} });
  const called = done('a', '1', '1', { bill: billOf(2) });
  const reused = done('b', '2', '2', { reused: { from: 'first', bill: billOf(3) } });

  expect((await score([[called, reused]])).batches).toMatchObject([
    { reusedCount: 1, bill: { calls: 2, tokens: 200, cost: 5 } },
  ]);
});

test('batches with other inputs are paired by a kept column', async () => {
  const batches = ['old', 'new'].map((prompt) =>
    [1, 2].map((id) => done({ prompt, id }, '', prompt, { kept: { id, gold: 'new' } })),
  );

  expect((await score(batches)).batches[1]!.difference).toBeUndefined();
  expect((await score(batches, { by: 'id' })).batches[1]!.difference).toMatchObject({ count: 2, mean: 1 });
});

test.each([
  [done('a', '1', undefined, { state: 'waiting' }), {}, /not ended/],
  [done('a', '1', '1'), { expect: 'label' }, /--keep label/],
  [done('a', '1', { team: '1', reason: '1' }), {}, /--field/],
  [done('a', '1', 'It looks fine'), { verdicts: '0' }, /no verdict/],
  [done('a', '1', 'right'), { verdicts: '0' }, /has not judged/],
])('%j with %j gets no score', async (result, init, cause) => {
  await expect(score([[result]], init)).rejects.toThrow(cause);
});
