/** What a copy holds, and when its checkpoint takes effect. */
import { expect, test } from 'vitest';
import type { Checkpoint } from '../../../crdt/index.ts';
import { packCopies } from '../../../crdt/replica/copies.ts';
import type { Compaction } from '../../../crdt/replica/index.ts';
import { hasCutCopy } from '../../../node/runtime/graph/compaction/cut-copies.ts';
import { partial } from '../../harness/partial.ts';
import { didOf, settle, TestNode } from '../harness.ts';
import { AuthorLog, author, copy, first, ofType, oldCopy, second } from './author-log.ts';

type Entries = Record<string, unknown>;
const two = (early: Entries, late: Entries) =>
  new AuthorLog().write(first, 10, early).write(second, 20, late);
const manyKeys = Object.fromEntries(Array.from({ length: 129 }, (_, at) => [`k${at}`, at]));

test.for<[string, Entries, Entries, Compaction, string[]]>([
  [
    'has retractions first, then times and keys in order',
    { c: 1, b: 1 },
    { a: 1, 'x/b': 1 },
    {},
    ['x/b=1@20', 'b=1@10', 'c=1@10', 'a=1@20'],
  ],
  [
    'keeps values that are 0, false or empty',
    { a: 0, b: false },
    { c: '' },
    {},
    ['a=0@10', 'b=false@10', 'c=@20'],
  ],
  ['lacks what another epoch has overwritten', { k: 1 }, { k: 2 }, { epochs: [first] }, []],
  ['lacks a deletion that hides nothing', { k: 1 }, { k: undefined }, {}, []],
  ['keeps a deletion that hides a value', { k: 1 }, { k: undefined }, { epochs: [second] }, ['k=null@20']],
  [
    'keeps a dead entry that hides a value',
    { k: 1 },
    { k: 2 },
    { epochs: [second], omitted: ['k'] },
    ['k=2@20'],
  ],
  ['lacks a dead claim with its retraction', { k: 1 }, { 'x/k': 1 }, { omitted: ['k', 'x/k'] }, []],
  [
    'keeps the retraction of a claim that stays',
    { k: 1 },
    { 'x/k': 1 },
    { epochs: [second], omitted: ['x/k'] },
    ['x/k=1@20'],
  ],
])('a copy %s', ([, early, late, compaction, expected]) => {
  const log = two(early, late).compact(compaction);
  expect(log.epochs).toContain(copy);
  expect(log.listWrites(copy)).toEqual(expected);
});

test('a copy of a copy keeps the original times', () => {
  const log = two({ a: 1 }, { b: 1 }).compact({}, oldCopy).write(oldCopy, 30, { c: 1 }).compact();
  expect(log.listWrites(copy)).toEqual(['a=1@10', 'b=1@20', 'c=1@30']);
});

test.for<[number, number, number[] | undefined]>([
  [0, 1, [0]],
  [129, 1, [128, 1]],
  [5, 8_000, [2, 2, 1]],
  [2, 32_600, [1, 1]],
  [1, 32_700, undefined],
])('%i values of %i bytes are packed as %j', ([length, bytes, expected]) => {
  const copies = Array.from({ length }, (_, at) => ({ key: `k${at}`, value: 'x'.repeat(bytes), at }));
  expect(packCopies(copies, copy)?.map((edits) => edits.length - 1)).toEqual(expected);
});

test('a compaction that must shrink needs an overwritten write or a second epoch', () => {
  const mustShrink = true;
  const one = () => new AuthorLog().write(first, 10, { k: 1 });
  expect(one().compact({ mustShrink }).epochs).toEqual([first]);
  expect(one().compact({ epochs: [] }).epochs).toEqual([first]);
  expect(one().compact().epochs).toEqual([copy]);
  expect(one().write(first, 20, { k: 2 }).compact({ mustShrink }).epochs).toEqual([copy]);
  expect(two({ a: 1 }, { b: 1 }).compact({ mustShrink }).epochs).toEqual([copy]);
});

test('restored entries get no checkpoint, and follow the latest head', () => {
  const log = two({ a: 1 }, { b: 1 });
  const { hash } = log.replica.heads().find(({ epoch }) => epoch === second)!;
  log.compact({ epochs: [], added: [{ key: 'c', value: 1, at: 5 }] });

  expect(ofType(log.effects, 'sign-checkpoint')).toEqual([]);
  expect(ofType(log.effects, 'publish-frame').at(-1)?.frame).toMatchObject({ epoch: copy, prev: hash });
});

test('no checkpoint follows a copy whose last frame was refused', () => {
  let hasFirstFrame = () => false;
  const log = new AuthorLog({ mayWrite: () => (hasFirstFrame() ? 'no' : 'yes') });
  hasFirstFrame = () => log.epochs.includes(copy);
  log.write(first, 10, manyKeys).compact();

  expect(ofType(log.effects, 'edit-refused').at(-1)?.reason).toBe('incomplete-copy');
  expect([...log.replica.entries()]).toHaveLength(129);
});

test('a checkpoint that arrives first waits for the whole copy, and is stored once', () => {
  const log = new AuthorLog().write(first, 10, manyKeys).compact();
  const checkpoint = ofType(log.effects, 'publish-checkpoint')[0]!;
  const peer = new AuthorLog();

  const epochs = ofType(log.effects, 'publish-frame').map((frame) => {
    peer.take(log, { effect: checkpoint });
    peer.take(log, { effect: frame });
    return peer.epochs;
  });
  peer.take(log, { effect: checkpoint });

  expect(epochs).toEqual([[first], [first, copy], [copy]]);
  expect(peer.ignoredCount('duplicate')).toBe(3);
  expect(new TestNode('restarted', { rows: peer.rows }).replica.heads()).toEqual(log.replica.heads());
});

test.for<[string, Partial<Checkpoint>]>([
  ['of another mesh', { mesh: 'other' }],
  ['of another space', { space: 'other' }],
  ['with an unproven key', { key: didOf('key') }],
  ['for another copy', { next: { epoch: second, seq: 0, head: '1'.repeat(64) } }],
])('a checkpoint %s replaces nothing', ([, changes]) => {
  const log = new AuthorLog({ maySign: () => 'unknown' })
    .write(first, 10, { k: 1 })
    .write(second, 20, { k: 1 });
  expect(log.replaceFirst(0, second, changes).epochs).toEqual([first, second]);
  expect(log.replaceFirst(0, second, { sig: 'other' }).epochs).toEqual([second]);
});

test('a checkpoint counts if one of its epochs is new, and each epoch keeps its first checkpoint', () => {
  const log = two({ k: 1 }, { k: 1 }).replaceFirst(0, second).write(copy, 30, { k: 1 });
  log.replaceFirst(0, copy, { supersedes: [first, second].map((epoch) => ({ epoch, seq: 0, head: '' })) });
  expect([first, second].map((epoch) => log.replica.checkpointOf(author, epoch)?.next.epoch)).toEqual([
    second,
    copy,
  ]);
});

test('a peer that has missed two compactions loses the omitted entries too', () => {
  const log = two({ a: 1 }, { b: 1 });
  const peer = new TestNode('peer');
  settle([log, peer]);
  log.compact({ omitted: ['a'] }, oldCopy).compact();
  log.outbox.length = 0;
  settle([log, peer], 3);

  expect([[...peer.view.keys()], peer.replica.missingCount()]).toEqual([[`${author}/b`], 0]);
});

test.for<[string, string[], boolean]>([
  ['that names only the replaced epoch cuts', [`${first}:0`], true],
  ['within the copy cuts', [`${first}:0`, `${copy}:0`], true],
  ['at the end of the copy keeps', [`${first}:0`, `${copy}:1`], false],
  ['that names an earlier copy cuts', [`${first}:0`, `${oldCopy}:1`], true],
])('a removal %s the last copy', ([, heads, expected]) => {
  const { replica } = new AuthorLog().write(first, 10, manyKeys).compact({}, oldCopy).compact();
  const removed = heads.map((lastHead) => ({ agent: author, lastHead }));
  expect(hasCutCopy(replica, partial({ members: [], removed }))).toBe(expected);
  expect(hasCutCopy(replica, partial({ members: [{ agent: author }], removed }))).toBe(false);
});
