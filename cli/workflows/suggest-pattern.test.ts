import { expect, test } from 'vitest';
import { checkFlow } from '../../apps/workflows/index.ts';
import { suggestPattern } from './suggest-pattern.ts';

test.each([
  ['Transcribe the interview, then translate it', 'sequence'],
  ['Get three independent estimates and then take the majority', 'concurrent with merge'],
  ['An editor assigns chapters to authors', 'supervisor'],
  ['Let sales and legal argue about the contract', 'group chat'],
  ['Send complaints to the right specialist', 'handoff'],
  ['Tea', 'open team'],
])('"%s" suggests the pattern %s', (goal, wanted) => {
  const { pattern, flow, price } = suggestPattern(goal, []);
  expect([pattern, price, checkFlow(flow).goal]).toEqual([wanted, undefined, goal]);
});

test('a requested approval and undo appear in the workflow', () => {
  const { flow } = suggestPattern('refund a customer after my approval, undo if the email fails', []);
  expect(() => checkFlow({ ...flow, must: ['person before act', 'undo for act'] })).not.toThrow();
});
