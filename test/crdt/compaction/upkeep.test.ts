/** What the hourly upkeep signs and deletes. The time is 1,000. */
import { expect, test, vi } from 'vitest';
import type { EntryChange } from '../../../crdt/index.ts';
import { textBucket } from '../../../crdt/texts/index.ts';
import { type CompactionPlan, retentionKey } from '../../../node/runtime/graph/compaction/compactor.ts';
import { GraphUpkeep } from '../../../node/runtime/graph/compaction/graph-upkeep.ts';
import { lossBucket } from '../../../node/runtime/graph/compaction/loss-register.ts';
import { deleteEpoch, listReplacedEpochs } from '../../../node/runtime/graph/compaction/replaced-epochs.ts';
import type { FrameSigner } from '../../../node/runtime/graph/space-writers.ts';
import type { Did } from '../../../protocol/brand.ts';
import { limits } from '../../../protocol/limits.ts';
import { partial } from '../../harness/partial.ts';
import { didOf, hash } from '../harness.ts';
import { AuthorLog, author, copy, first, oldCopy, second } from './author-log.ts';

const record = (sessionKey: string, expiresAt = 2_000, at = 0) => ({
  agent: 'agent',
  node: 'self',
  sessionKey,
  expiresAt,
  at,
});
type KeyRecord = ReturnType<typeof record>;

interface World {
  last?: KeyRecord;
  attached?: KeyRecord;
  retentionMs?: number;
  isCaughtUp?: boolean;
  mayWrite?: boolean;
}

function open(
  log: AuthorLog,
  { last, attached, retentionMs = 0, isCaughtUp = true, mayWrite = true }: World = {},
) {
  log.nowMs = 1_000;
  const compact = vi.fn((_author: Did, _signer: FrameSigner) => false);
  const plan = vi.fn((): CompactionPlan => ({}));
  const space = log.toSpace({
    writers: { compact },
    compactor: { plan, isCaughtUp },
    isWritableBy: () => mayWrite,
    membersVersion: () => 'm1',
  });
  const spaces = new Map([[space.id, space]]);
  const vouchers = {
    find: () => last,
    findLatest: (_author: Did, node: string) => (node === 'self' ? last : undefined),
    admitAttachments: vi.fn(),
    drop: vi.fn(),
  };
  const keys = { hash, has: (key: string) => key !== 'gone' };
  const upkeep = new GraphUpkeep(
    partial({
      spaces,
      vouchers,
      core: log.toCore({ self: 'self', servers: new Set(['server']), keys, note: vi.fn() }),
      agents: { get: () => attached && { attachment: attached } },
    }),
  );
  upkeep.retentionMs = retentionMs;
  return { upkeep, compact, plan, spaces, vouchers, run: () => upkeep.run().take(100).toArray() };
}

const written = () => new AuthorLog().write(first, 10, { k: 1 }).write(first, 20, { late: 1 });
const whole = (next = copy) => written().write(next, 50, { k: 1, late: 1 }).replaceFirst(1, next);
const damaged = () => written().write(copy, 50, { k: 1 }).replaceFirst(0, copy);
const attached = record('new');

test.for<[string, World, string, number?]>([
  ['the key of the last write', { attached, last: record('old') }, 'old'],
  ['the current key if the last has expired', { attached, last: record('old', 1_000) }, 'new'],
  ['the current key if the last is deleted', { attached, last: record('gone') }, 'new'],
  ['the current key if the last is not valid yet', { attached, last: record('old', 2_000, 1_001) }, 'new'],
  [
    'the key of an author that has left, up to its end',
    { last: record('old', 70), retentionMs: 9 },
    'old',
    70 + limits.clockSkewMs,
  ],
])('a compaction is signed with %s', ([, world, key, untilMs]) => {
  const { plan, compact, vouchers, run } = open(written(), world);
  plan.mockReturnValue({ compaction: {} });
  run();

  expect(compact.mock.calls.map(([, signer]) => [signer.key, signer.untilMs])).toEqual([[key, untilMs]]);
  expect(plan).toHaveBeenCalledWith(author, untilMs);
  expect(vouchers.admitAttachments.mock.calls).toMatchObject([[[{ sessionKey: key }]]]);
});

test.for<[string, World, number]>([
  ['are restored for an attached author', { attached }, 1],
  ['wait until the node has caught up', { attached, isCaughtUp: false }, 0],
  ['wait while the author may not write', { attached, mayWrite: false }, 0],
  ['wait for an author that has left', { last: record('old') }, 0],
  ['are restored for it under a retention', { last: record('old'), retentionMs: 9 }, 1],
  ['wait without its key', { last: record('gone'), retentionMs: 9 }, 0],
  ['wait if its key ended before them', { last: record('old', 19 - limits.clockSkewMs), retentionMs: 9 }, 0],
])('lost writes %s', ([, world, count]) => {
  const { compact, vouchers, run } = open(damaged(), world);
  run();

  const call = [author, {}, { epochs: [], added: [{ key: 'late', value: 1, at: 20 }] }];
  expect(compact.mock.calls).toMatchObject(Array(count).fill(call));
  expect(vouchers.admitAttachments).toHaveBeenCalledTimes(count);
});

test('a pass goes on after a compaction and after a partial plan', () => {
  const { plan, compact, run } = open(written(), { attached });
  compact.mockReturnValueOnce(true);
  for (const variant of [{ compaction: {} }, { isPartial: true }, { compaction: {}, isPartial: true }]) {
    plan.mockReturnValueOnce(variant);
  }
  run();
  expect(plan).toHaveBeenCalledTimes(4);
});

test('a pass leaves a space that was closed during a pause', () => {
  const { upkeep, plan, spaces } = open(written(), { attached });
  for (const _ of upkeep.run()) spaces.clear();
  expect(plan).not.toHaveBeenCalled();
});

test.for<[string, () => AuthorLog, number, number]>([
  ['is deleted after the retention', whole, 949, 0],
  ['stays within the retention', whole, 950, 2],
  ['stays without a retention', whole, 0, 2],
  ['stays if 0.9.0 has replaced it', () => whole(oldCopy), 9, 2],
  ['stays if it holds a lost write', damaged, 9, 2],
])('a replaced epoch %s', ([, build, retentionMs, count]) => {
  const log = build();
  open(log, { retentionMs }).run();
  expect(log.listWrites(first)).toHaveLength(count);
});

test('deleting the history spares current epochs, lost writes and attachment records', () => {
  const log = whole(oldCopy).compact();
  const { upkeep, run, vouchers } = open(log);
  expect(upkeep.deleteHistory()).toEqual({ frameCount: 3, keptEpochCount: 0 });
  expect([log.listWrites(copy).length, log.rows.buckets.get(lossBucket)?.size]).toEqual([2, 0]);

  run();
  expect(vouchers.drop).not.toHaveBeenCalled();
  expect(open(damaged()).upkeep.deleteHistory()).toEqual({ frameCount: 0, keptEpochCount: 1 });
});

test('a deleted epoch leaves the view, with the texts that no other epoch names', () => {
  const log = new AuthorLog().write(first, 10, { 'e/1': 'own', 'e/2': 'earlier', 'e/3': 'current' });
  log
    .write(second, 20, { 'e/2': 'earlier' })
    .write(copy, 30, { 'e/2': 'new', 'e/3': 'current' })
    .replaceFirst(0, copy);
  for (const name of ['own', 'earlier', 'current']) log.rows.write(textBucket, `commons/${name}`, name);

  const texts = {
    sealOf: ({ value }: EntryChange) => ({ name: value }),
    placesOf: (id: string) => [{ author, key: `e/${id.at(-1)}` }],
  };
  const view = { dropSuperseded: vi.fn(), commit: vi.fn() };
  const space = log.toSpace({ texts, file: { view } });
  deleteEpoch(log.toCore(), space, listReplacedEpochs(log.toCore(), space, author)[0]!);

  expect([...log.rows.buckets.get(textBucket)!.values()]).toEqual(['earlier', 'current']);
  expect(view.dropSuperseded).toHaveBeenCalledWith(author, first);
  expect(view.commit).toHaveBeenCalled();
});

test('after a deletion, only old attachment records that nothing needs are dropped', () => {
  const last = record('latest', 1);
  const { vouchers, run } = open(whole(), { last, retentionMs: 100 });
  run();
  run();
  expect(vouchers.drop).toHaveBeenCalledTimes(1);

  const needed = [last, record('recent', 900), record(author, 1), { ...record('k', 1), agent: author }];
  expect([record('old', 899), ...needed].filter(vouchers.drop.mock.calls[0]![0])).toEqual([
    record('old', 899),
  ]);
});

test.for<[number, number, number]>([
  [0, 0, Infinity],
  [0, 7, 7],
  [5, 7, 5],
  [9, 7, 7],
])(
  'of an own retention of %i and a marked one of %i, the shortest is %d',
  ([retentionMs, marked, expected]) => {
    const { upkeep } = open(new AuthorLog().write(first, 1, { [retentionKey]: marked }), { retentionMs });
    expect(upkeep.findShortestRetention()).toBe(expected);
  },
);

test('a retention never starts before the time 0', () => {
  expect(
    [0, 300, 5_000].map((retentionMs) => open(written(), { retentionMs }).upkeep.retainedFromMs()),
  ).toEqual([0, 700, 0]);
});

test('a key is local if its record names this node, or else if the node holds it', () => {
  const isLocal = (key: string, world?: World) => open(written(), world).upkeep.isLocal(author, key as Did);
  expect([isLocal('held'), isLocal('gone', { last: attached })]).toEqual([true, true]);
  expect([isLocal('gone'), isLocal('held', { last: { ...attached, node: didOf('other') } })]).toEqual([
    false,
    false,
  ]);
});

test('only the key of the last write is kept for later repairs', () => {
  const { upkeep } = open(written(), { last: record('old') });
  expect(['old', 'new'].map((key) => upkeep.isLastKey(author, key))).toEqual([true, false]);
});
