/** The view on disk: what a start reads, when it is rebuilt, and what writes and queries cost. */

import { cpSync, existsSync, rmSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { expect, test, vi } from 'vitest';
import { frameBucket } from '../../../crdt/index.ts';
import { textBucket } from '../../../crdt/texts/index.ts';
import { ViewDatabase } from '../../../node/adapters/graph-view/view-database.ts';
import { ViewFile } from '../../../node/runtime/graph/view-file.ts';
import { commons, createDiskMesh, equipmentText } from './disk-mesh.ts';
import { space } from './team.ts';

function createFilled() {
  const read = { frameCount: 0 };
  const mesh = createDiskMesh(1, {
    addComponents(_at, { store }) {
      const scan = store.scan.bind(store);
      store.scan = (bucket, ...range) => {
        const rows = scan(bucket, ...range);
        if (bucket === frameBucket) read.frameCount += rows.length;
        return rows;
      };
      return {};
    },
  });

  const ann = mesh.join(0, 'ann');
  for (let n = 0; n < 50; n++) mesh.claim(ann, { text: equipmentText(n) });
  mesh.run(5_000);
  return { mesh, ann, read };
}

test('a start reads only the frames that the view has not committed', () => {
  const { mesh, ann, read } = createFilled();
  mesh.claim(ann, { text: 'Written just before the crash' });
  const before = mesh.look(0, 'graph');

  mesh.crash(0);
  read.frameCount = 0;
  mesh.restart(0);

  expect(mesh.look(0, 'graph')).toEqual(before);
  expect(read.frameCount).toBeLessThan(10);
});

test.each([
  ['deleted', (file: string) => rmSync(file)],
  ['damaged', (file: string) => writeFileSync(file, 'not a database'.repeat(1_000))],
])('a %s view is rebuilt from the log', (_, spoil) => {
  const { mesh } = createFilled();
  const before = mesh.look(0, 'graph');

  mesh.crash(0);
  spoil(mesh.viewFile(0));
  mesh.restart(0);

  expect(mesh.look(0, 'graph')).toEqual(before);
});

test('a rebuild that was interrupted continues from its last commit', () => {
  const { mesh, read } = createFilled();
  const before = mesh.look(0, 'graph');
  const folder = dirname(mesh.viewFile(0));
  mesh.crash(0);
  rmSync(folder, { recursive: true });

  // The copy is what a kill leaves before the last page of the log.
  const progress = vi.spyOn(ViewFile.prototype, 'saveProgress').mockImplementation(function (this: ViewFile) {
    this.view.commit();
    cpSync(folder, `${folder}-killed`, { recursive: true });
  });
  mesh.restart(0);
  progress.mockRestore();

  mesh.crash(0);
  cpSync(`${folder}-killed`, folder, { recursive: true });
  read.frameCount = 0;
  mesh.restart(0);

  expect(mesh.look(0, 'graph')).toEqual(before);
  expect(read.frameCount).toBeGreaterThan(10);
  expect(read.frameCount).toBeLessThan(50);
});

test('a compacted log keeps its texts and its view across a restart, also without its history', () => {
  const { mesh, ann } = createFilled();
  for (const text of ['Replaced', 'Current']) mesh.claim(ann, { id: 'note', text });
  mesh.spaceAt(0).give({
    type: 'compact-author',
    author: ann.did,
    request: 'c',
    members: '0',
    freshEpoch: 'ab'.repeat(16),
  });
  mesh.run(5_000);
  const before = mesh.look(0, 'graph');
  expect(before.items).toHaveLength(51);

  const { store } = mesh.componentsOf(0);
  expect(mesh.peers[0]!.memory.upkeep.deleteHistory().frameCount).toBe(52);
  expect(store.scan(textBucket, '', '', 99)).toHaveLength(51);
  mesh.crash(0);
  mesh.restart(0);

  expect(mesh.look(0, 'graph')).toEqual(before);
  expect(mesh.look(0, 'history').items).toHaveLength(51);
});

test('a view that is ahead of a restored log is discarded', () => {
  const { mesh } = createFilled();
  mesh.crash(0);

  const store = mesh.disks[0]!.open();
  store.commit(
    store
      .scan(frameBucket, '', '', 50)
      .slice(30)
      .map(({ key }) => ({ bucket: frameBucket, key, value: null })),
  );
  store.close();
  mesh.restart(0);

  expect(mesh.look(0, 'graph').items).toHaveLength(30);
});

test('updating a value reads no more rows as its earlier values pile up', () => {
  const mesh = createDiskMesh(1);
  const ann = mesh.join(0, 'ann');
  let value = 0;

  /** The steps of `graph.claim`. */
  function update(): void {
    const about = { subject: `tank ${value % 2}`, predicate: 'level' };
    const earlier = mesh.query(ann, { ...about, statuses: ['hypothesis', 'fact'] }).items;
    mesh.claim(ann, { ...about, text: 'A level', value: value++ });
    for (const { id } of earlier) mesh.write(ann, { type: 'retract', entity: id });
  }

  function countRowsAt(count: number): number {
    while (value < count) update();
    mesh.run(5_000);

    const rows = vi.spyOn(ViewDatabase.prototype, 'rows');
    update();
    const rowCount = rows.mock.results.reduce((sum, result) => sum + 1 + result.value.length, 0);
    rows.mockRestore();
    return rowCount;
  }

  const early = countRowsAt(210);
  expect(countRowsAt(420)).toBe(early);
  expect(mesh.query(ann, { subject: 'tank 1' }).explain.conflicts).toMatchObject([{ isCut: true }]);
  expect(mesh.look(0, 'conflicts').items).toMatchObject([
    { sides: { length: 211 } },
    { sides: { length: 210 } },
  ]);
});

test('a query says when it was cut, and relations may have the user’s own kinds', () => {
  const { mesh, ann } = createFilled();
  const ids = mesh.query(ann).items.map(({ id }) => id);
  for (let n = 0; n < 10; n++) {
    mesh.write(ann, { type: 'relate', relation: { kind: 'works-at', from: ids[n], to: ids[n + 1] } });
  }
  const path = (from: number, to: number) =>
    mesh.query(ann, { from: ids[from], to: ids[to] }, { what: 'path' }).explain;

  expect(mesh.query(ann, {}, { limit: 50 }).explain.isCut).toBeUndefined();
  expect(mesh.query(ann, {}, { limit: 49 }).explain.isCut).toBe(true);
  expect(mesh.query(ann, {}, { text: 'pump', limit: 3 }).explain.isCut).toBe(true);
  expect(mesh.query(ann, { kind: 'works-at' }, { what: 'relations', limit: 9 }).explain).toEqual({
    total: 10,
    isCut: true,
  });
  expect(mesh.query(ann, { entity: ids[1] }, { what: 'relations' }).items).toHaveLength(2);
  expect(mesh.query(ann, { relation: { kind: 'works-at', to: ids[1] } }).items).toMatchObject([
    { id: ids[0] },
  ]);

  expect(path(0, 8)).toEqual({ isConnected: true, total: 8 });
  expect(path(0, 9)).toEqual({ isConnected: false, total: 0, isCut: true });
  expect(path(9, 0)).toEqual({ isConnected: false, total: 0 });
});

test('a space moves to disk when it grows, and keeps its subscribers', () => {
  const mesh = createDiskMesh(1);
  const ann = mesh.join(0, 'ann');
  const ben = mesh.join(0, 'ben');
  ann.send({ type: 'invite', space, to: ben.did, goal: 'remember' });
  mesh.run(500);
  ben.send({ type: 'accept', space, invitation: ben.of('invite')[0]!.id, to: ann.did });
  mesh.run(500);
  ben.send({ type: 'subscribe', subscription: 'all', filter: { topic: 'graph', space } });

  mesh.claim(ann, { text: 'The first' }, { space });
  expect(existsSync(mesh.viewFile(0, space))).toBe(false);
  for (let n = 0; n < 1_030; n++) mesh.claim(ann, { text: equipmentText(n) }, { space });

  expect(existsSync(mesh.viewFile(0, space))).toBe(true);
  expect(ben.of('event').filter(({ subscription }) => subscription === 'all')).toHaveLength(1_031);
  expect(mesh.look(0, 'graph', { space }).items).toHaveLength(1_031);
  expect(mesh.look(0, 'graph', { space: commons }).items).toEqual([]);
});
