/** The rules under "Moves" in `docs/reference/graph.md`. */
import { describe, expect, test, vi } from 'vitest';
import { ClassicView } from '../../../crdt/classic/classic-view.ts';
import type { EntryChange } from '../../../crdt/index.ts';
import { describeDropped } from '../../../node/maintenance/graph-problems.ts';
import { markGraphRestored } from '../../../node/runtime/graph/compaction/restored-logs.ts';
import type { MemorySpace } from '../../../node/runtime/graph/memory-space.ts';
import { DroppedWrites } from '../../../node/runtime/graph/moves/dropped-writes.ts';
import { adoptBase, describeBase } from '../../../node/runtime/graph/moves/own-entries.ts';
import { StartHold } from '../../../node/runtime/graph/moves/start-hold.ts';
import type { SpaceId } from '../../../protocol/brand.ts';
import { standInDid } from '../../../sim/discovery/stand-ins.ts';
import { openLoneCore } from '../../harness/lone-core.ts';
import { partial } from '../../harness/partial.ts';

const author = standInDid(1);
const commons = 'commons' as SpaceId;

describe('the base of a write', () => {
  const value = { up: 5 };
  const counter = { type: 'amend', kind: 'counter', name: 'n' };
  const spaceAt = (at: number) =>
    partial<MemorySpace>({ give: vi.fn(), replica: { entry: () => ({ value, mark: { at } }) } });

  test.for([
    ['counter', 'c/counter/n'],
    ['set', 'c/set/n'],
    ['last-writer-set', 'c/lww/n'],
    ['register', undefined],
  ] as const)('of a %s moves the next node’s clock, and restores the entry %s', ([kind, key]) => {
    const message = { ...counter, kind };
    const base = describeBase(spaceAt(101), author, partial(message));
    const next = spaceAt(100);

    expect(adoptBase(next, author, partial({ ...message, base }))).toEqual(key && { key, value });
    expect(next.give).toHaveBeenCalledWith({ type: 'time-seen', seenAt: 101 });
  });

  test.for([
    ['is not newer', { at: 100 }, 'counter'],
    ['has no valid time', { at: '200' }, 'counter'],
    ['is that of another author', { author: standInDid(2) }, 'counter'],
    ['belongs to a lease', {}, 'lease'],
  ] as const)('is ignored if it %s, but `afterMs` still counts', ([, fields, kind]) => {
    const base = JSON.stringify({ author, at: 200, value, ...fields });
    const next = spaceAt(100);

    expect(adoptBase(next, author, partial({ ...counter, kind, base, afterMs: 7 }))).toBeUndefined();
    expect(vi.mocked(next.give).mock.calls).toEqual([[{ type: 'time-seen', seenAt: 7 }]]);
  });
});

describe('a starting node', () => {
  function start({ wasStored = true, isRestored = false } = {}) {
    const { core, run } = openLoneCore();
    if (isRestored) markGraphRestored(core.store, 1);

    const hasFetchedAll = vi.fn(() => false);
    const space = partial<MemorySpace>({ id: commons, wasStored, compactor: { hasFetchedAll } });
    const hold = new StartHold(core);
    const served: string[] = [];
    const delays = (request: string) => hold.delays(space, request === 'add', () => served.push(request));
    return { run, delays, served, hasFetchedAll };
  }

  test('holds an addition and the requests behind it for at most five seconds', () => {
    const { run, delays, served } = start();
    expect(['read', 'add', 'read'].map(delays)).toEqual([false, true, true]);

    run(4_999);
    expect(served).toEqual([]);
    run(1);
    expect(served).toEqual(['add', 'read']);
    expect(delays('add')).toBe(false);
  });

  test('goes on once it has its peers’ edits', () => {
    const { run, delays, served, hasFetchedAll } = start();
    delays('add');
    hasFetchedAll.mockReturnValue(true);

    run(100);
    expect(served).toEqual(['add']);
  });

  test('holds a write to a new space only after a restore', () => {
    expect(start({ wasStored: false }).delays('add')).toBe(false);
    expect(start({ wasStored: false, isRestored: true }).delays('add')).toBe(true);
  });
});

describe('overwritten writes', () => {
  test.for([
    ['counter', { up: 5, down: 1 }, { up: 2, down: 4 }, 3],
    ['counter', { up: 5, down: 3 }, { up: 6, down: 1 }, -2],
    ['counter', { up: 5, down: 3 }, { up: 4, down: 2 }, 0],
    ['counter', { up: 5 }, { up: 6 }, undefined],
    ['set', { in: { a: 1, b: 2, c: 3 } }, { in: { c: 3 }, floor: 1 }, ['b']],
    ['set', { in: { a: 1 } }, { in: { a: 1, b: 2 } }, undefined],
    ['lww', { a: 1, b: 1 }, { b: 2 }, ['a']],
    ['register', { in: { a: 1 } }, {}, undefined],
  ] as const)('a %s that goes from %j to %j in another epoch lacks %j', ([kind, before, after, lacking]) => {
    const change = (value: object, epoch: string) =>
      partial<EntryChange>({ author, key: `c/${kind}/n`, value, mark: { epoch, at: 1 } });
    const view = new ClassicView();
    view.apply([change(before, 'first')]);

    expect(view.findOverwritten(change(after, 'second'))).toEqual(lacking);
    expect(view.findOverwritten(change(after, 'first'))).toBeUndefined();
  });

  function openDropped(entry: object = {}) {
    const { core, run } = openLoneCore();
    const space = partial<MemorySpace>({ replica: { find: () => entry } });
    const dropped = new DroppedWrites(core, new Map([[commons, space]]));

    function lose(key: string, lacking: number | readonly string[], by = author): void {
      dropped.noteOverwritten(commons, { author: by, key }, lacking);
      run(1);
    }

    return { dropped, lose, run, startMs: core.clock.nowMs() };
  }

  test.for([
    ['counter', [2, 3], {}, [5]],
    [
      'set',
      [
        ['a', 'b'],
        ['b', 'c'],
      ],
      { in: { c: 1 } },
      [['a', 'b']],
    ],
    ['lww', [['a']], { a: 1 }, []],
  ] as const)(
    'of a %s add up, less the elements that were written again',
    ([kind, losses, entry, values]) => {
      const { dropped, lose } = openDropped(entry);
      for (const lacking of losses) lose(`c/${kind}/n`, lacking);

      expect(dropped.list().map(({ value }) => value)).toEqual(values);
    },
  );

  test('expire together with their author’s last one', () => {
    const { dropped, lose, run, startMs } = openDropped();
    lose('c/counter/a', 1);
    lose('c/counter/a', 2, standInDid(2));
    lose('c/counter/b', 3);

    dropped.expire(startMs + 2);
    run();
    expect(dropped.list().map(({ value }) => value)).toEqual([1, 3]);
  });
});

test.for([
  ['forked', 24 * 3_600_000 - 1, 'fault'],
  ['forked', 24 * 3_600_000, 'note'],
  ['overwritten', 0, 'note'],
] as const)('a %s write that is %i ms old is a %s', ([state, ageMs, level]) => {
  expect(describeDropped([{ space: commons, author, key: 'e/1', at: 0, state }], ageMs)).toMatchObject([
    { level },
  ]);
});

test.for(['forked', 'overwritten'] as const)('`doctor` reports a %s write for seven days', (state) => {
  const writes = [{ space: commons, author, key: 'c/counter/n', at: 1_000, state, value: 2 }];
  const endMs = 1_000 + 7 * 24 * 3_600_000;

  expect(describeDropped(writes, endMs - 1)).toHaveLength(1);
  expect(describeDropped(writes, endMs)).toEqual([]);
});
