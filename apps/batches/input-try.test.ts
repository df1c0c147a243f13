/** What one try stores, and so what the next runner finds if this one is lost. */
import { expect, test, vi } from 'vitest';
import type { CallKeeper } from '../../client/internal.ts';
import { nothingSpent } from '../../protocol/models/thinking.ts';
import { partial } from '../../test/harness/partial.ts';
import { BatchBudget } from './batch-budget.ts';
import { BatchTally } from './batch-tally.ts';
import { InputTry, type TryInit, type TryParts } from './input-try.ts';
import type { InputRecord } from './stored-batch.ts';

const keeper = partial<CallKeeper>({ did: 'did:key:worker', name: 'worker' });
const billOf = (calls: number) => ({ calls, tokens: 100 * calls, cost: 0, byAgent: {} });
const leaseOf = (serial: number) => ({ serial, uses: nothingSpent, needs: { calls: 1 }, report: {} });

async function openTry(init: Partial<TryInit> = {}, earlier?: InputRecord) {
  const tally = new BatchTally(1);
  if (earlier !== undefined) tally.load(1, earlier);

  const budget = await BatchBudget.adopt({ limit: {}, gone: {}, send: vi.fn(), isShared: false });
  const sync = { open: vi.fn(), drop: vi.fn(), release: vi.fn() };
  const storeRecord = vi.fn(async (_number: number, record: InputRecord) => record);
  const parts = partial<TryParts>({ fencing: 1, tally, budget, sync, storeRecord, readRound: () => 0 });

  const inputTry = new InputTry(parts, { number: 1, mayRepeat: false, isCheap: false, ...init });
  const listStored = () => storeRecord.mock.calls.map(([, record]) => record);
  return { inputTry, tally, sync, storeRecord, listStored };
}

test.each([
  ['an input with side effects is stored as running, so that no other runner repeats it', false, 'running'],
  [
    'an input that is safe to repeat is stored as waiting, so that the next runner repeats it',
    true,
    'waiting',
  ],
])('before its call, %s', async (_, mayRepeat, state) => {
  const { inputTry, tally, listStored } = await openTry({ mayRepeat });
  await inputTry.prepare(keeper);

  expect(listStored()).toMatchObject([{ state, tries: 0, open: { keeper } }]);
  expect(tally.counts.running).toBe(1);
});

test('a cheap input gets its first record only before its first LLM call', async () => {
  const { inputTry, listStored } = await openTry({ mayRepeat: true, isCheap: true });
  await inputTry.prepare(keeper);
  expect(listStored()).toEqual([]);

  await inputTry.lease(leaseOf(1));
  expect(listStored()).toMatchObject([{ state: 'waiting' }]);
});

test('a worker gets no lease that could not be stored', async () => {
  const { inputTry, storeRecord } = await openTry();
  storeRecord.mockRejectedValue(new Error('The keepers are away.'));

  expect(await inputTry.lease(leaseOf(1))).toBe('wait');
});

test('a repeated or late request for a lease gets none', async () => {
  const { inputTry } = await openTry();

  expect(await inputTry.lease(leaseOf(2))).toHaveProperty('ceiling');
  expect(await inputTry.lease(leaseOf(2))).toBe('held');
  expect(await inputTry.lease(leaseOf(1))).toBe('held');
});

test('each LLM call is billed once, on top of the earlier tries', async () => {
  const earlier = { state: 'waiting', serial: 2, round: 0, tries: 1, bill: billOf(10) } as const;
  const { inputTry, tally, listStored } = await openTry({}, earlier);

  for (const calls of [1, 3, 3, 2]) inputTry.onReport({ bill: billOf(calls) });
  await inputTry.finish({ state: 'done' });

  expect(listStored()).toMatchObject([{ state: 'done', serial: 3, tries: 2, bill: billOf(13) }]);
  expect(tally.bill).toMatchObject(billOf(13));
});

test('a worker may forget an outcome only after it is stored', async () => {
  const { inputTry, sync, storeRecord, listStored } = await openTry();
  await inputTry.prepare(keeper);
  await inputTry.finish({ state: 'done' }, '"paid"');

  expect(listStored().at(-1)).toMatchObject({ state: 'done', open: undefined });
  expect(sync.release.mock.calls).toEqual([[keeper.did, inputTry.name]]);
  expect(sync.release.mock.invocationCallOrder[0]).toBeGreaterThan(storeRecord.mock.invocationCallOrder[1]!);
});

test('an input whose output has found no room does not count as done', async () => {
  const { inputTry, tally, storeRecord } = await openTry();
  storeRecord.mockImplementation(async (_, record) => ({ ...record, state: 'unknown' }));
  await inputTry.finish({ state: 'done' }, '"paid"');

  expect(tally.counts).toMatchObject({ running: 0, done: 0, unknown: 1 });
});
