import { expect, test } from 'vitest';
import { listInputs } from './runs.ts';

type Runs = Parameters<typeof listInputs>[0];

test('the failed inputs of a batch include those whose outcome is unknown', async () => {
  const inputs = ['done', 'failed', 'unknown', 'waiting'].map((state, at) => ({ number: at + 1, state }));
  const results = (_: string, { states }: { readonly states: readonly string[] }) =>
    inputs.filter(({ state }) => states.includes(state));

  const { rows } = await listInputs({ results } as unknown as Runs, 'night', { after: 0, state: 'failed' });
  expect(rows.map(({ number }) => number)).toEqual([2, 3]);
});
