/** What happens to a folder's index file: on a full disk, after an edit of private text, and with a private folder's copy. */
import { cpSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { eraseRemoved, makeErasing } from '../../../apps/documents/host/erase-text.ts';
import { PassageIndex } from '../../../apps/documents/host/passage-index.ts';
import { folderOfAgent } from '../../../apps/host/agent-home.ts';
import type { Knowledge } from '../../../apps/sources/folder/serve-folder.ts';
import { nodesInProcess, until } from '../../harness/nodes.ts';
import { startOwner, writeFiles } from './owners.ts';

const mesh = nodesInProcess();
beforeAll(() => mesh.start());
afterAll(() => mesh.stop());

async function start(name: string, more: Partial<Knowledge> = {}) {
  vi.stubEnv('AMPMESH_HOME', join(mesh.folder, 'home'));
  const agent = await mesh.attach(mesh.nodes[0]!, name);
  return startOwner(agent, folderOfAgent(name), { folder: join(mesh.folder, name), ...more });
}

test('a full disk leaves the index as it is, and only a damaged one is built again', async () => {
  writeFiles(join(mesh.folder, 'legal'), { 'lease.md': 'The lease runs for 24 months.' });
  await (await start('legal')).stop();
  const file = join(folderOfAgent('legal'), 'documents-2.db');
  const before = readFileSync(file);
  const exec = vi.spyOn(DatabaseSync.prototype, 'exec').mockImplementation(() => {
    // SQLITE_IOERR_SHMSIZE, which a full disk causes when the log is opened.
    throw Object.assign(new Error('disk I/O error'), { errcode: 4_874 });
  });
  await expect(start('legal').finally(() => exec.mockRestore())).rejects.toThrow('disk I/O error');
  expect(readFileSync(file).equals(before)).toBe(true);
  writeFileSync(file, before.fill(7));
  const rebuilt = await start('legal');
  onTestFinished(rebuilt.stop);
  expect([rebuilt.warnings, (await rebuilt.source.search('lease')).length]).toEqual([
    [expect.stringContaining('builds its index again')],
    1,
  ]);
});

test('an edit in a private folder erases the old text without rewriting the index', async () => {
  const write = (word: string) =>
    writeFiles(join(mesh.folder, 'staff'), {
      'ana.md': `Ana is treated for ${word}.`,
      'bo.md': 'Bo has a parrot.',
    });
  write('zygomycosis');
  // An index of an open folder has the layout of earlier releases.
  await (await start('staff')).stop();
  const owner = await start('staff', { with: ['finance'] });
  onTestFinished(owner.stop);
  const home = folderOfAgent('staff');
  const isStored = (text: string) =>
    readdirSync(home).some(
      (name) => statSync(join(home, name)).isFile() && readFileSync(join(home, name)).includes(text),
    );
  write('xerophthalmia');
  await until(() => isStored('xerophthalmi') && !isStored('ygomycosi'));
  const exec = vi.spyOn(DatabaseSync.prototype, 'exec');
  onTestFinished(() => exec.mockRestore());
  write('quinsy');
  await until(() => isStored('quinsy') && !isStored('erophthalmi'));
  expect(exec.mock.calls.filter(([sql]) => /VACUUM|words/.test(sql))).toEqual([]);
  expect(await owner.source.search('parrot')).toMatchObject([{ file: 'bo.md' }]);
});

test('an open share leaves out a copy of a private folder', async () => {
  const payroll = writeFiles(join(mesh.folder, 'payroll'), {
    'may.md': 'Ana earns 4,100.',
    'june.md': 'Ana earns 4,300.',
  });
  onTestFinished((await start('payroll', { with: ['finance'] })).stop);
  cpSync(payroll, join(writeFiles(join(mesh.folder, 'office'), { 'tea.md': 'Tea is free.' }), 'old'), {
    recursive: true,
  });
  const office = await start('office');
  onTestFinished(office.stop);
  expect(office.warnings).toEqual([
    expect.stringMatching(/leaves out .*old.june\.md.*private folder payroll/),
    expect.stringMatching(/leaves out .*old.may\.md.*private folder payroll/),
  ]);
});

test('no text outlives many edits, also where SQLite has moved its row', () => {
  const file = join(mesh.folder, 'edited.db');
  const index = new PassageIndex(file);
  onTestFinished(() => index.close());
  makeErasing(index.db);
  index.db.exec('PRAGMA synchronous = OFF');
  const versions = new Map<number, number>();
  // With this seed, SQLite leaves a copy of a deleted row.
  let state = 2;
  const random = (count: number) => {
    state = (state * 48_271) % 2_147_483_647;
    return state % count;
  };
  for (let version = 0; version < 400; version++) {
    const number = random(100);
    const write = () => ({ file: `${number}.md`, text: `secret${version}x `.repeat(1 + random(80)) });
    index.put(`${number}.md`, '', { excerpts: Array.from({ length: 1 + random(5) }, write), unread: [] });
    versions.set(number, version);
  }
  eraseRemoved(index.db);
  const stored = new Set(
    readFileSync(file, 'latin1')
      .match(/(?<=secret)\d+(?=x)/g)!
      .map(Number),
  );
  expect(stored).toEqual(new Set(versions.values()));
  expect(index.db.column('PRAGMA integrity_check')).toEqual(['ok']);
});

function openErasing(name: string) {
  const file = join(mesh.folder, name);
  const index = new PassageIndex(file);
  onTestFinished(() => index.close());
  makeErasing(index.db);
  const put = (text: string) => index.put('a.md', '', { excerpts: [{ file: 'a.md', text }], unread: [] });
  return { file, db: index.db, put };
}

test('no page is written while another program reads the index, and the erasure can be repeated', () => {
  const { file, db, put } = openErasing('read.db');
  put('zygomycosis');
  db.exec('PRAGMA wal_checkpoint(TRUNCATE)');
  const reader = new DatabaseSync(file);
  reader.exec('BEGIN; SELECT * FROM passages');
  put('quinsy');
  const before = readFileSync(file);
  expect(() => eraseRemoved(db)).toThrow('another program');
  expect(readFileSync(file).equals(before)).toBe(true);
  reader.close();
  eraseRemoved(db);
  expect(readFileSync(file).includes('ygomycosi')).toBe(false);
});

test('an index that someone has given auto_vacuum stays whole', () => {
  const { file, db, put } = openErasing('vacuumed.db');
  db.exec('PRAGMA auto_vacuum = INCREMENTAL; VACUUM');
  // So many pages need further pointer maps, whose first byte can be that of a b-tree page.
  db.exec('CREATE TABLE filler (bytes BLOB)');
  db.inTransaction(() => {
    for (let row = 0; row < 4_000; row++) db.run('INSERT INTO filler VALUES (zeroblob(3000))');
  });
  put('zygomycosis');
  put('quinsy');
  eraseRemoved(db);
  expect([db.column('PRAGMA integrity_check'), readFileSync(file).includes('ygomycosi')]).toEqual([
    ['ok'],
    false,
  ]);
});
