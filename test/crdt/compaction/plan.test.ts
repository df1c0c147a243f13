/** Which epochs are worth a checkpoint, at the real thresholds. */
import { expect, test } from 'vitest';
import type { EntryChange } from '../../../crdt/index.ts';
import {
  defaultThresholds,
  type EpochSurvey,
  isShort,
  planCompaction,
  surveyEpoch,
  takeWithinLimits,
} from '../../../node/runtime/graph/compaction/plan-compaction.ts';
import { partial } from '../../harness/partial.ts';

const entry = (key: string, at = 0, value = 'v') => partial<EntryChange>({ key, value, mark: { at } });
const live = (length: number) => Array.from({ length }, (_, at) => entry(`k${at}`));
const survey = (writeCount: number, entries: EntryChange[], bytes = 0) =>
  surveyEpoch(
    partial({ writeCount, bytes }),
    entries,
    ({ key }) => key.startsWith('dead'),
    defaultThresholds,
  );

test.for<[number, number, boolean]>([
  [255, 131_071, true],
  [256, 0, false],
  [1, 131_072, false],
])('an epoch of %i writes and %i bytes is short: %s', ([writeCount, bytes, expected]) => {
  expect(isShort(partial({ writeCount, bytes }), defaultThresholds)).toBe(expected);
});

test('an epoch is sparse while at most a quarter of its writes is alive', () => {
  expect([0, 4, 5].map((count) => survey(16, live(count)).isSparse)).toEqual([true, true, false]);
});

test('an epoch is not sparse if its live values take more than half of its stored size', () => {
  const two = (length: number) => ['a', 'b'].map((key) => entry(key, 0, 'x'.repeat(length)));
  expect([2_400, 2_600].map((length) => survey(10, two(length), 7_600).isSparse)).toEqual([true, false]);
});

test('a survey lists the dead entries, with the time of the oldest', () => {
  const entries = [entry('dead1', 7), entry('dead2', 5), entry('k', 1), entry('dead3', 9)];
  expect(survey(4, entries)).toMatchObject({
    liveCount: 1,
    deadKeys: ['dead1', 'dead2', 'dead3'],
    deadSinceMs: 5,
  });
  expect(survey(4, live(1)).deadSinceMs).toBe(Infinity);
});

test('a survey reads a short epoch to its end, and a long one until it is too alive', () => {
  expect([255, 256].map((count) => survey(count, live(100)).liveCount)).toEqual([100, 65]);
});

test('one oversized value makes an epoch uncopyable', () => {
  expect(survey(2, [entry('huge', 0, 'x'.repeat(32_700)), entry('k')]).isUncopyable).toBe(true);
});

type Facts = Partial<EpochSurvey>;
const sparse = (writeCount: number, more: Facts = {}): Facts => ({ isSparse: true, writeCount, ...more });
const short = (length: number, more: Facts = {}) => Array<Facts>(length).fill({ writeCount: 1, ...more });

function plan(epochs: Facts[], beforeMs: number, retentionMs: number) {
  const base = { bytes: 0, liveCount: 1, liveBytes: 1, lastAt: 9_000, deadSinceMs: Infinity };
  const surveys = epochs.map((epoch) => partial<EpochSurvey>({ ...base, ...epoch }));
  return planCompaction(surveys, { beforeMs, retentionMs }, defaultThresholds);
}

test.for<[string, Facts[], number]>([
  ['1,023 sparse writes stay', [sparse(1_023), ...short(1)], 0],
  ['1,024 sparse writes of several epochs are replaced, each once', [sparse(1_000), sparse(24)], 2],
  ['a long live epoch is never copied', [sparse(1_024), { writeCount: 5_000 }], 1],
  ['short epochs join a compaction', [sparse(1_024), ...short(2)], 3],
  ['31 short epochs stay', [...short(31), { writeCount: 256 }], 0],
  ['32 short epochs are merged', short(32), 32],
  [
    'uncopyable epochs stay',
    [sparse(1_024, { isUncopyable: true }), ...short(32, { isUncopyable: true })],
    0,
  ],
  ['a checkpoint replaces at most 64 epochs', short(65), 64],
])('without a retention, %s', ([, epochs, count]) => {
  expect(plan(epochs, 0, 0)).toHaveLength(count);
});

test.for<[string, Facts[], number]>([
  ['eight overdue writes are replaced', [sparse(8, { lastAt: 4_899 })], 1],
  ['seven overdue writes stay', [sparse(7, { lastAt: 0 })], 0],
  ['an old dead entry makes a young epoch overdue', [sparse(8, { deadSinceMs: 4_899 })], 1],
  ['writes wait for a further tenth of it', [sparse(8, { lastAt: 4_900 })], 0],
  ['old live writes stay', short(8, { lastAt: 0 }), 0],
  [
    'only old short epochs join',
    [sparse(1_024), ...short(1, { lastAt: 4_999 }), ...short(2, { lastAt: 5_000 })],
    2,
  ],
  ['32 young epochs are merged', short(32), 32],
])('with a retention, %s', ([, epochs, count]) => {
  expect(plan(epochs, 5_000, 1_000)).toHaveLength(count);
});

test.for<[string, number]>([
  ['liveCount', 32_768],
  ['liveBytes', 4 * 1024 * 1024],
])('a compaction takes epochs up to a %s of %i, and at least one', ([field, limit]) => {
  const take = (...sizes: number[]) =>
    takeWithinLimits(sizes.map((size) => ({ liveCount: 0, liveBytes: 0, [field]: size })));
  expect(take(limit - 1, 1, 1)).toHaveLength(2);
  expect(take(limit + 1, 1)).toHaveLength(1);
});
