/** What becomes of a record that the store refuses. `test/apps/batches/nights.test.ts` has whole batches. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { AmpError } from '../../protocol/errors.ts';
import { observe, pass } from '../../test/harness/fake-time.ts';
import { RecordStore } from './record-store.ts';

const done = { state: 'done', serial: 2, round: 0, tries: 1 } as const;
const { signal } = new AbortController();

test('a record that waits for the quota in NATS is a pause until it is stored', async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const recorded = Promise.withResolvers<void>();
  const link = { pack: async () => ({}), call: async () => ({ items: [{ isStoreFull: true }] }) };
  const records = new RecordStore(link as never, { record: () => recorded.promise } as never, signal);
  const readCause = () => records.checkQuota().then(() => records.pause?.cause);

  const storing = records.store(1, done, '"paid"');
  expect(await readCause()).toBeUndefined();
  await vi.advanceTimersByTimeAsync(5_000);
  expect(await readCause()).toBe('store');

  recorded.resolve();
  await storing;
  expect(await readCause()).toBeUndefined();
});

test.each([
  [true, 'unknown'],
  [false, 'failed'],
])(
  'an output beyond the limit for one file ends its input at once (effects: %s)',
  async (hasEffects, state) => {
    const tooLarge = new AmpError('AMP-1331', 'It is too large.', { bytes: 9, bytesMax: 8 });
    const link = { pack: async (output?: string) => (output ? Promise.reject(tooLarge) : {}) };
    const task = { value: { hasEffects }, record: vi.fn() };
    const records = new RecordStore(link as never, task as never, signal);

    expect(await records.store(1, done, '"paid"')).toMatchObject({ state });
    expect(task.record.mock.calls).toMatchObject([['000001', { value: { state } }]]);
    expect(records.pause).toBeUndefined();
  },
);

test('a cancellation ends the pause for a full store, and gives up the output that waits', async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const full = new AmpError('AMP-1331', 'The disk is full.');
  const link = { pack: async (output?: string) => (output ? Promise.reject(full) : {}) };
  const task = { value: { hasEffects: true }, record: vi.fn(), signal };
  const cancellation = new AbortController();
  const records = new RecordStore(link as never, task as never, cancellation.signal);

  const storing = observe(records.store(1, done, '"paid"'));
  await pass(60_000);
  expect(storing).toEqual({});
  expect(records.pause?.cause).toBe('store');

  cancellation.abort();
  await pass(5_000);
  expect(storing.value).toMatchObject({ state: 'unknown' });
  expect(records.pause).toBeUndefined();
});
