/** How deposits add up, fade and are read. */
import { expect, test } from 'vitest';
import { TraceView } from '../../../crdt/traces/index.ts';
import type { Did } from '../../../protocol/brand.ts';
import { ann, createField, dirt, listRooms } from './field.ts';

const monthMs = 30 * 86_400_000;

test('a remainder fades by the old half-life, and the whole amount by the latest', () => {
  const { deposit, amountsAt } = createField();
  deposit({ amount: 8 });
  deposit({ at: 3_000, halfLifeMs: 5_000 });
  expect([0, 3_000, 8_000].flatMap(amountsAt)).toEqual([2, 2, 1]);
  expect(amountsAt(5_500)[0]).toBeCloseTo(Math.SQRT2);
});

test('a negative amount subtracts from later deposits of its own kind', () => {
  const { deposit, amountsAt } = createField();
  for (const more of [{ amount: -3 }, { amount: 5 }, { kind: 'wet' }]) deposit(more);
  expect(amountsAt(0)).toEqual([2, 1]);
});

test.each([1, -1])('each agent is limited to %i thousand, together with its replicas', (sign) => {
  const { view, deposit } = createField(new TraceView(undefined, (author) => author.slice(0, 3) as Did));
  const amount = sign * 900;
  for (const by of ['ben', 'ben', 'ann1', 'ann3']) deposit({ by, amount });
  deposit({ by: 'ann2', amount, at: 1 });
  expect(view.sense('hall', 0)).toMatchObject([{ amount: sign * 2_000, authors: ['ann2', 'ben'] }]);
});

test.each([
  [0.001, false],
  [-0.001, false],
  [0.00099, true],
  [-0.00099, true],
])('an amount of %d has faded: %s', (amount, isFaded) => {
  const { view, deposit } = createField();
  deposit({ amount });
  deposit({ by: 'ben' });
  expect(view.sense('hall', 0)[0]!.authors).toEqual(isFaded ? ['ben'] : ['ann', 'ben']);
  expect(view.collect(ann, 0)).toEqual(isFaded ? [{ key: 'd/dirty/hall' }] : []);
  expect(['d/dirty/hall', 'd/wet/hall'].map((key) => view.hasFaded(ann, key, 0))).toEqual([isFaded, false]);
});

test.each([
  ['halfLifeMs', 100, 99],
  ['halfLifeMs', monthMs, monthMs + 1],
  ['location', 'x', ''],
  ['location', 'x'.repeat(160), 'x'.repeat(161)],
  ['kind', 'x'.repeat(32), 'x'.repeat(33)],
  ['kind', 'a-1', 'a/1'],
  ['amount', 0, Number.NaN],
])('a deposit is refused just beyond a limit of its %s (%#)', (field, valid, invalid) => {
  expect([valid, invalid].map((value) => createField().deposit({ [field]: value }))).toEqual([
    undefined,
    'AMP-1705',
  ]);
});

test.each([
  ['amount', 1_001],
  ['amount', -1_001],
  ['amount', '1'],
  ['at', -1],
  ['location', 'attic'],
  ['kind', 'wet'],
])("an entry for the hall's dirt with the %s %j does not count", (field, value) => {
  const { write, deposit, amountsAt } = createField();
  deposit();
  write({ key: 'd/dirty/hall', value: { ...dirt, at: 0, [field]: value } });
  expect(amountsAt(0)).toEqual([]);
});

test('a trace that is written late has faded since its deposit', () => {
  const { write, amountsAt } = createField();
  write({ key: 'd/dirty/hall', value: { ...dirt, at: 0 } }, 2_000);
  expect(amountsAt(2_000)).toEqual([0.25]);
});

test('an agent at its limit can reinforce its traces, and does not limit others', () => {
  const { view, deposit, write } = createField();
  for (const location of listRooms(1_000)) deposit({ location });
  expect([{}, { location: 'rooms/1000' }, { by: 'ben' }].map((more) => deposit(more))).toEqual([
    'AMP-1707',
    undefined,
    undefined,
  ]);

  write({ key: 'd/dirty/attic', value: { ...dirt, location: 'attic', at: 0 } });
  expect(['attic', 'rooms/1998', 'rooms/1999'].map((location) => view.sense(location, 0).length)).toEqual([
    1, 1, 0,
  ]);
});

test('traces come by strength, then by location and kind, and a prefix must be asked for', () => {
  const { view, deposit } = createField();
  for (const more of [
    { location: 'hall/b' },
    { kind: 'wet' },
    { by: 'ben' },
    { location: 'hall/c', amount: 2 },
  ]) {
    deposit(more);
  }
  expect(view.sense('hall', 0, true).map(({ location, kind }) => `${location} ${kind}`)).toEqual([
    'hall/c dirty',
    'hall dirty',
    'hall wet',
    'hall/b dirty',
  ]);
  expect(view.sense('hall', 0)).toHaveLength(2);
});

test.each([
  ['', ['b', 'b1', 'b3']],
  ['a', ['b', 'b1', 'b3']],
  ['b', ['b1', 'b3']],
  ['b1', ['b3']],
  ['b2', ['b3']],
  ['b3', []],
])('the locations under "b" after "%s" are %j', (after, locations) => {
  const { view, deposit, write } = createField();
  for (const location of ['b3', 'cb', 'b', 'b2', 'a', 'b1', 'b']) deposit({ location });
  deposit({ location: 'b1', by: 'ben' });
  for (const key of ['d/dirty/b1', 'd/dirty/b2']) write({ key, value: undefined });
  expect([...view.locationsUnder('b', after)]).toEqual(locations);
});

test('a trace is dated by the latest deposit of its kind', () => {
  const { view, deposit } = createField();
  for (const more of [{ at: 20 }, { at: 10, by: 'ben' }, { at: 30, kind: 'wet' }]) deposit(more);
  expect(view.sense('hall', 30).map((trace) => view.findLatestDeposit(trace).at)).toEqual([20, 30]);
});

test('a custom rule replaces the fading, and never gets a negative age', () => {
  const { deposit, amountsAt } = createField(new TraceView(({ amount, ageMs }) => amount - ageMs));
  deposit({ amount: 10 });
  deposit({ at: 4 });
  expect([0, 6].flatMap(amountsAt)).toEqual([7, 5]);
});

test('diffusion shares a fifth among the neighbours, and the gradient leads only upwards', () => {
  const { view, deposit } = createField();
  const star = (location: string) => (location === 'hall' ? ['b', 'a'] : ['hall']);
  deposit({ amount: 10 });
  expect(['hall', 'a'].map((location) => view.diffused(location, 'dirty', 0, star))).toEqual([8, 1]);
  expect(view.diffused('hall', 'dirty', 0, () => [])).toBe(10);
  expect(view.follow('hall', 'wet', 0, star)).toBeUndefined();

  for (const location of ['a', 'b']) deposit({ location, kind: 'wet' });
  expect(view.follow('hall', 'wet', 0, star)).toBe('a');
});
