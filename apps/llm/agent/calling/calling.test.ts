import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { countTokens } from '../prompt.ts';
import { judgeComplexity, type ModelOption, noRecord, rankModels } from './choose-model.ts';
import { fitWindow } from './fit-context-window.ts';

const call = () => Promise.reject(new Error('not called'));
const models: readonly ModelOption[] = [
  { name: 'spare', call, isFallback: true },
  { name: 'large', call, window: 100_000, price: { in: 3, out: 15 } },
  { name: 'small', call, upTo: 4, price: { in: 0.1, out: 0.4 } },
];

test.each([
  ['the cheapest that is good enough comes first', {}, 'small large spare'],
  ['hard work goes to a strong model', { complexity: 7 }, 'large small spare'],
  ['a long prompt goes where it fits whole', { tokenCount: 20_000 }, 'large small spare'],
  [
    'one that just failed comes last',
    { isResting: (option: ModelOption) => option.name === 'small' },
    'large spare small',
  ],
])('%s', (_name, facts, order) => {
  const usual = { complexity: 2, tokenCount: 500, recordOf: () => noRecord, isResting: () => false };
  expect(
    rankModels(models, { ...usual, ...facts })
      .map(({ name }) => name)
      .join(' '),
  ).toBe(order);
});

test('reasoning and material make a request more complex', () => {
  const hard = 'Design a cache for this service, compare two ways, and prove that yours loses nothing.';
  expect([judgeComplexity('Say hello', 0), judgeComplexity(hard, 0), judgeComplexity(hard, 20_000)]).toEqual([
    1, 8, 10,
  ]);
});

test('prompt and results fit the context window, and the request and a short last result are not truncated', async () => {
  const text = fc.nat(9_000).map((count) => 'a 東\n'.repeat(count));
  const fits = (file: string, earlier: string[]) => {
    const turns = [...earlier, 'the last'].map((result) => ({
      text: '',
      calls: [{ id: '1', name: 'read', input: {} }],
      results: [result],
    }));
    const blocks = [
      { label: 'request', text: 'Count it' },
      { label: 'file', text: file },
    ];
    const fitted = fitWindow({ system: '', blocks, turns }, 4_000);
    const sent = [fitted.prompt, ...fitted.turns.flatMap((turn) => turn.results)].join('');
    expect(countTokens(sent)).toBeLessThanOrEqual(2_800);
    expect(sent).toMatch(/Count it.*the last/s);
  };
  await fc.assert(fc.property(text, fc.array(text, { maxLength: 20 }), fits), { seed: 1, numRuns: 30 });
});
