/** A limit counts what is alive. These rules need no mesh. */
import { expect, test } from 'vitest';
import { ClassicView, type Edit, TraceView } from '../../../crdt/index.ts';
import { describeGrowth, findGrowthProblems, recordSample } from '../../../node/maintenance/disk-growth.ts';
import type { Did } from '../../../protocol/brand.ts';
import { createSimDisk } from '../../../sim/shell/index.ts';

const ann = 'did:key:ann' as Did;
const ben = 'did:key:ben' as Did;
const hourMs = 3_600_000;

function write(view: ClassicView | TraceView, author: Did, edit: Edit | undefined): void {
  view.apply([{ ...edit!, author, mark: { epoch: '', seq: 0, at: 0, members: '0' } }]);
}

function deposit(view: TraceView, location: string, amount: number, nowMs = 0): boolean {
  const edit = view.deposit(ann, { location, kind: 'k', amount, halfLifeMs: hourMs }, nowMs);
  if (edit.ok) write(view, ann, edit.value);
  return edit.ok;
}

test('a negative trace is deleted only when it has faded, like a positive one', () => {
  const view = new TraceView();
  deposit(view, 'attracts', 1);
  deposit(view, 'repels', -1);

  expect([9.9, 10].map((hours) => view.collect(ann, hours * hourMs).length)).toEqual([0, 2]);
});

test('faded traces free their places', () => {
  const view = new TraceView();
  for (let at = 0; at < 1_000; at++) deposit(view, `tickets/${at}`, 1);

  expect([9.9, 10].map((hours) => deposit(view, 'tickets/new', 1, hours * hourMs))).toEqual([false, true]);
});

test.each([ann, ben])('removed elements free their places in a set (removed by %s)', (remover) => {
  const view = new ClassicView();
  write(view, ann, view.add(ann, 's', 'stays'));
  write(view, ann, view.add(ann, 's', 'returns'));
  const lateRemoval = view.remove('did:key:cat' as Did, 's', 'returns');
  write(view, remover, view.remove(remover, 's', 'returns'));

  for (let at = 0; at < 600; at++) {
    write(view, ann, view.add(ann, 's', `incident ${at}`));
    write(view, remover, view.remove(remover, 's', `incident ${at}`));
    expect(view.observedSet('s')).toEqual(['stays']);
  }

  write(view, ann, view.add(ann, 's', 'returns'));
  write(view, 'did:key:cat' as Did, lateRemoval);
  expect(view.observedSet('s')).toEqual(['returns', 'stays']);
  expect([...view.measureSets()][0]!.share).toBeLessThan(0.1);
});

test('the forecast of a full disk follows the last week, and names the fastest part', () => {
  const store = createSimDisk().open();
  const sampleOf = (day: number) => ({
    atMs: day * 24 * hourMs,
    graph: 900 * day,
    history: 5_000 * Math.min(day, 10),
    files: 100 * day,
  });
  for (let day = 1; day <= 20; day += 0.5) recordSample(store, sampleOf(day));

  const growth = describeGrowth(store, sampleOf(20), 25_000, { keepHistoryDays: 10 });
  expect(growth.daysUntilFull).toBe(25);
  expect(growth.parts[0]).toMatchObject({ setting: 'keepGraphDays', bytesPerDay: 900, keptDays: 0 });
  expect(findGrowthProblems(growth)).toHaveLength(1);
  expect(findGrowthProblems({ ...growth, daysUntilFull: 31 })).toEqual([]);
});
