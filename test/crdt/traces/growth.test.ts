/** Which traces count as stronger than a second ago. */
import { expect, test, vi } from 'vitest';
import { TraceView } from '../../../crdt/traces/index.ts';
import { createField } from './field.ts';

test.each([
  [4, [{ amount: 3 }], [5]],
  [4, [{ amount: 2 }], []],
  [4, [{ amount: 1 }], []],
  [4, [{ amount: 5 }, { amount: -1 }], [6]],
  [4, [{ amount: 3, by: 'ben' }], [5]],
  [4, [{ kind: 'wet' }, { location: 'attic', amount: 2 }], [2, 1]],
  [-4, [{ amount: 1 }], []],
])(
  'one half-life after a deposit of %i, the deposits %j are reported once, as %j',
  (amount, deposits, amounts) => {
    const { view, deposit } = createField();
    deposit({ amount });
    view.watch(() => undefined);
    for (const more of deposits) deposit({ ...more, at: 1_000 });
    expect(view.takeGrown(0, 1_000).map((trace) => trace.amount)).toEqual(amounts);
    expect(view.takeGrown(1_000, 1_000)).toEqual([]);
  },
);

test('the listener is called once for each changed location, and nothing is kept without it', () => {
  const { view, deposit } = createField();
  const onChange = vi.fn();
  view.watch(onChange);
  for (const location of ['hall', 'hall', 'attic']) deposit({ location });
  view.watch(undefined);
  deposit({ location: 'cellar' });
  expect(onChange).toHaveBeenCalledTimes(2);
  expect(view.takeGrown(0, 0)).toEqual([]);
});

test('a sum grows without a deposit until its negative part has faded', () => {
  const { view, deposit } = createField();
  deposit({ halfLifeMs: 1e9 });
  expect(view.isRestless).toBe(false);

  deposit({ by: 'ben', amount: -1 });
  expect([view.takeGrown(8_000, 9_000).length, view.isRestless]).toEqual([1, true]);
  view.takeGrown(9_000, 10_000);
  expect(view.isRestless).toBe(false);
});

test('a deleted negative trace needs no more checks', () => {
  const { view, deposit, write } = createField();
  deposit({ amount: -1 });
  write({ key: 'd/dirty/hall', value: undefined });
  expect(view.isRestless).toBe(false);
});

test('under a custom rule, any trace may grow without a deposit', () => {
  const { view, deposit } = createField(new TraceView(({ amount, ageMs }) => amount + ageMs));
  deposit();
  expect([view.takeGrown(0, 5), view.isRestless]).toMatchObject([[{ amount: 6 }], true]);
});
