/** When a local author begins an epoch, and which times its frames get. */
import { expect, test, vi } from 'vitest';
import { isCheckedCopy } from '../../../crdt/frames/index.ts';
import { writerBucket } from '../../../crdt/replica/index.ts';
import { type FrameSigner, SpaceWriters } from '../../../node/runtime/graph/space-writers.ts';
import { partial } from '../../harness/partial.ts';
import { didOf, members } from '../harness.ts';
import { AuthorLog, author, first, ofType, second } from './author-log.ts';

const signer: FrameSigner = { key: undefined, members };
const edits = [{ key: 'k', value: 1 }];

function open() {
  const log = new AuthorLog({ maySign: () => 'yes' });
  const compactor = { noteBegun: vi.fn(), isCheckDue: vi.fn(), plan: vi.fn(), planRedating: vi.fn() };
  const deferred: (() => void)[] = [];
  let drawCount = 0;
  const core = {
    rng: { bytes: (length: number) => new Uint8Array(length).fill(++drawCount) },
    clocks: { errorMs: 0 },
    turn: { beforeCommit: (work: () => void) => deferred.push(work) },
  };
  const writers = new SpaceWriters(
    partial({ core, compactor, replica: log.replica, give: log.give.bind(log) }),
  );
  const done = vi.fn();
  const edit = (more: Partial<FrameSigner> = {}) => writers.edit(author, { ...signer, ...more }, edits, done);
  const lastEdit = () => ofType(log.effects, 'edited').at(-1)!;
  const confirm = () => writers.settle(lastEdit().request, { ok: true, ...lastEdit() });
  return { log, compactor, deferred, writers, done, edit, lastEdit, confirm };
}

const timesOf = (log: AuthorLog) => ofType(log.effects, 'publish-frame').map(({ frame }) => frame.at);

test('an epoch continues after a clean close, and ends with its key', () => {
  const { log, writers, edit } = open();
  edit();
  writers.closeAll();
  expect(log.rows.buckets.get(writerBucket)?.size).toBe(1);

  edit();
  edit({ untilMs: 99 });
  expect([log.epochs.length, log.rows.buckets.get(writerBucket)?.size]).toEqual([1, 0]);
  edit({ untilMs: 99, key: didOf('key') });
  expect(log.epochs).toHaveLength(2);
});

test('the key of an author that has left signs one checked copy, dated within its validity', () => {
  const { log, writers, compactor, edit } = open();
  edit();
  const { epochs } = log;
  log.nowMs = 500;

  expect(writers.compact(author, signer, { epochs, mustShrink: true })).toBe(false);
  expect(writers.signers.size).toBe(1);
  expect(writers.compact(author, { ...signer, untilMs: 70 }, { epochs })).toBe(true);

  const checkpoint = log.replica.checkpointOf(author, epochs[0]!)!;
  expect([checkpoint.at, isCheckedCopy(checkpoint), writers.signers.size]).toEqual([70, true, 0]);
  for (const epoch of [...epochs, ...log.epochs]) expect(compactor.noteBegun).toHaveBeenCalledWith(epoch);
});

test('an edit that finds its epoch full is repeated in a new one, and answered once', () => {
  const { log, writers, done, edit, lastEdit, confirm } = open();
  edit();
  writers.settle(lastEdit().request, { ok: false, code: 'AMP-1702', reason: 'quota' });
  confirm();
  confirm();
  expect([log.epochs.length, done.mock.calls]).toMatchObject([2, [[{ ok: true }]]]);
});

test('a writer that closes before the commit is not compacted', () => {
  const { compactor, deferred, writers, edit, confirm } = open();
  compactor.isCheckDue.mockReturnValue(true);
  edit();
  confirm();
  writers.closeAll();
  deferred[0]!();
  expect(compactor.plan).not.toHaveBeenCalled();
});

test('future-dated entries are rewritten once, when their author returns', () => {
  const { log, compactor, writers, edit } = open();
  log.write(first, 1e6, { ahead: 1 });
  log.nowMs = 0;
  compactor.planRedating.mockReturnValue({ epochs: [first] });
  writers.authorsAhead.add(author);
  edit();
  expect([log.replica.entry(author, 'ahead')?.mark.at, writers.authorsAhead.size]).toEqual([30_000, 0]);
});

test('a frame follows all earlier ones, and only its own epoch can put it more than 30 s ahead', () => {
  const log = new AuthorLog().write(first, 50_000, { k: 1 }).write(first, 50_000, { k: 2 });
  log.write(first, 0, { k: 3 }).write(second, 0, { k: 4 });
  expect(timesOf(log)).toEqual([50_000, 50_001, 50_001, 30_000]);
});

test('a replaced epoch takes no further edit, and is not continued', () => {
  const log = new AuthorLog().write(second, 5, { k: 1 }).write(first, 10, { k: 1 });
  log.give({ type: 'close-writer', author });
  log.replaceFirst(0, second).write(second, 20, { k: 2 }).write(first, 30, { k: 3 });

  expect(ofType(log.effects, 'edit-refused')).toMatchObject([{ reason: 'epoch-ended' }]);
  expect(log.replica.find(author, 'k')).toBe(2);
});

test('a writer that awaits a signature neither compacts nor closes cleanly', () => {
  const log = new AuthorLog().write(first, 10, { k: 0 });
  log.replica.step({ type: 'local-edit', atMs: 10, author, request: 'slow', members, edits });
  log.compact().give({ type: 'close-writer', author });

  expect(ofType(log.effects, 'edit-refused').map(({ reason }) => reason)).toEqual(['busy', 'writer-closed']);
  expect(log.rows.buckets.has(writerBucket)).toBe(false);
});
