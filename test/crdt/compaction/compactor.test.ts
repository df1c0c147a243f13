/** Which of an author's epochs a node may replace, and when it looks at them. */
import { expect, test, vi } from 'vitest';
import type { EpochFacts } from '../../../crdt/replica/index.ts';
import { Compactor, retentionKey } from '../../../node/runtime/graph/compaction/compactor.ts';
import { defaultThresholds } from '../../../node/runtime/graph/compaction/plan-compaction.ts';
import { limits } from '../../../protocol/limits.ts';
import { partial } from '../../harness/partial.ts';
import { author } from './author-log.ts';

const dayMs = 24 * 3_600_000;
const nowMs = 100 * dayMs;
const defaults = {
  nowMs,
  isAlone: true,
  isLocal: true,
  isOpen: true,
  isRevoked: false,
  hasMark: false,
  maySign: 'yes',
  restoredAtMs: 0,
  retainedFromMs: 0,
  /** Of each epoch. Claims and traces are dead. */
  keys: ['k'],
};
type World = Partial<typeof defaults>;

/** By default, an epoch is worth a compaction. */
function open(given: Partial<EpochFacts>[], changes: World = {}) {
  const world = { ...defaults, ...changes };
  const epochs = given.map((epochFacts, at) => ({
    epoch: `${at}`,
    lastAt: nowMs,
    bytes: 0,
    writeCount: 1_024,
    ...epochFacts,
  }));
  const entries = vi.fn(() => world.keys.map((key) => ({ author, key, value: 1, mark: { at: 1 } })));
  const compactor = new Compactor(
    partial({
      clock: { nowMs: () => world.nowMs },
      isAlone: () => world.isAlone,
      membership: { maySign: () => world.maySign },
      scopes: () => ({ isOpen: world.isOpen, standsByEarlier: () => world.isRevoked }),
      view: { nodes: new Map() },
      traces: { hasFaded: () => true },
      replica: {
        entries,
        epochsOf: () => epochs,
        find: () => undefined,
        entry: () => (world.hasMark ? {} : undefined),
        authorsAfter: (atMs: number) => (epochs.some(({ lastAt }) => lastAt > atMs) ? [author] : []),
      },
      rules: {
        thresholds: defaultThresholds,
        retentionMs: dayMs,
        restoredAtMs: world.restoredAtMs,
        isLocal: () => world.isLocal,
        retainedFromMs: () => world.retainedFromMs,
      },
    }),
  );
  const plan = (untilMs?: number) => compactor.plan(author, untilMs).compaction;
  return { world, epochs, entries, compactor, plan };
}

test.for<[string, Partial<EpochFacts>, World]>([
  ['that another node wrote', {}, { isLocal: false }],
  ['before it was compared with a peer', {}, { isAlone: false }],
  ['of which a peer has more', { isBehind: true }, {}],
  ['that is more than 30 s ahead', { lastAt: nowMs + 30_001 }, {}],
  ['from before a restore', { lastAt: 49 }, { restoredAtMs: 50, retainedFromMs: 50 }],
  ['that relies on a revoked permission', {}, { isOpen: false, isRevoked: true }],
  ['that is small and has a proven key', { writeCount: 1, key: author }, {}],
  ['that is small and needs no proof', { writeCount: 1 }, { maySign: 'no' }],
])('an epoch %s stays', ([, epoch, world]) => {
  expect(open([epoch], world).plan()).toBeUndefined();
});

test.for<[string, Partial<EpochFacts>, World]>([
  ['that is 30 s ahead', { lastAt: nowMs + 30_000 }, {}],
  ['written since a restore', { lastAt: 50 }, { restoredAtMs: 50 }],
  ['whose restore is older than the retention', { lastAt: 49 }, { restoredAtMs: 50, retainedFromMs: 51 }],
  ['whose permissions still hold', {}, { isOpen: false }],
  ['whose key has expired', { writeCount: 1, key: author }, { maySign: 'no' }],
  ['whose key has no record', { writeCount: 1, key: author }, { maySign: 'unknown' }],
])('an epoch %s is replaced', ([, epoch, world]) => {
  expect(open([epoch], world).plan()?.epochs).toEqual(['0']);
});

test('a key copies only the epochs up to its own end, the oldest first', () => {
  expect(open([{ lastAt: 51 }, { lastAt: 50 }, { lastAt: 9 }]).plan(50)?.epochs).toEqual(['2', '1']);
});

test('until it has compared summaries for 10 s, a node compacts only the epochs that it began', () => {
  const { compactor, world, plan } = open([{}, { isBehind: true }], { isAlone: false });
  compactor.noteBegun('1');

  const plans = [60_000, 9_999, 1, -5_000].map((ms) => {
    world.nowMs += ms;
    compactor.noteSummary();
    return plan()?.epochs;
  });
  expect(plans).toEqual([['1'], ['1'], ['0'], ['0']]);

  compactor.noteBegun('1');
  expect(plan()?.epochs).toEqual(['0']);
});

test('a writer is checked every 256 frames, and eight times while a long log doubles', () => {
  const { compactor } = open([]);
  const counts = [0, 1, 128, 255, 256, 257, 768, 3_840, 4_352, 4_608];
  expect(counts.filter((count) => compactor.isCheckDue(author, count - 1))).toEqual([256, 768, 3_840, 4_608]);
});

test('the first frame of the 32nd short epoch causes a check', () => {
  const isDue = (count: number) =>
    open([{}, ...Array(count).fill({ writeCount: 1 })]).compactor.isCheckDue(author, 0);
  expect([31, 32].map(isDue)).toEqual([false, true]);
});

test('only local epochs beyond the tolerated clock skew are redated', () => {
  const within = { lastAt: nowMs + limits.clockSkewMs };
  const beyond = { lastAt: within.lastAt + 1 };

  expect(open([within, beyond]).compactor.planRedating(author)).toEqual({ epochs: ['1'] });
  expect(open([beyond], { isLocal: false }).compactor.planRedating(author)).toBeUndefined();
  expect([within, beyond].map((summary) => open([summary]).compactor.listAuthorsAhead())).toEqual([
    [],
    [author],
  ]);
});

test('the first omitted claim leaves a mark with the retention', () => {
  const plan = (keys: string[], hasMark = false) => open([{}], { keys, hasMark, retainedFromMs: 50 }).plan();
  const added = [{ key: retentionKey, value: dayMs, at: 50 }];

  expect(plan(['k', 'd/1', 'e/1'])).toEqual({
    epochs: ['0'],
    omitted: ['d/1', 'e/1'],
    added,
    mustShrink: true,
  });
  expect([plan(['d/1'])?.added, plan(['e/1'], true)?.added]).toEqual([[], []]);
});

test('the dead entries of an epoch that stays are not omitted', () => {
  const { plan } = open([{}, { writeCount: 2 }], { keys: ['k', 'd/1'], retainedFromMs: 50 });
  expect(plan()?.omitted).toEqual(['d/1']);
});

test.for<[number, number]>([
  [0, 1],
  [48, 3],
])('a live epoch that is %i days old is read again after %i, or after a write', ([age, days]) => {
  const { world, epochs, entries, plan } = open([{ writeCount: 256, lastAt: nowMs - age * dayMs }], {
    keys: Array(70).fill('k'),
  });
  const readCounts = [0, days * dayMs - 1, 1].map((ms) => {
    world.nowMs += ms;
    plan();
    return entries.mock.calls.length;
  });
  expect(readCounts).toEqual([1, 1, 2]);

  epochs[0]!.writeCount += 1;
  plan();
  expect(entries).toHaveBeenCalledTimes(3);
});

test('short and sparse epochs are read for each plan', () => {
  const { entries, plan } = open([{ writeCount: 1 }, { writeCount: 500 }]);
  plan();
  plan();
  expect(entries).toHaveBeenCalledTimes(4);
});

test('a plan stops after 8,192 entries, and is partial only if the next would get further', () => {
  const world = { keys: [...Array(4_031).fill('d/1'), ...Array(65).fill('k')], retainedFromMs: 50 };
  const { compactor, entries } = open([{ writeCount: 256 }, {}, { writeCount: 256 }], world);

  expect(compactor.plan(author).isPartial).toBe(true);
  expect(entries).toHaveBeenCalledTimes(2);
  expect(compactor.plan(author).isPartial).toBe(false);
  expect(open([{}, {}, {}], world).compactor.plan(author).isPartial).toBe(false);
});
