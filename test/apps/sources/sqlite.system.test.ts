/** A shared SQLite file belongs to another program, which must not notice the questions. */

import { fork } from 'node:child_process';
import { once } from 'node:events';
import {
  chmodSync,
  chownSync,
  copyFileSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { expect, onTestFinished, test } from 'vitest';
import { findDatabaseLeftovers } from '../../../migrations/apps/database-leftovers.ts';
import { until } from '../../harness/nodes.ts';
import { isLong } from '../../tiers.ts';
import { writeFiles } from '../documents/owners.ts';
import { startSourceMesh } from './source-mesh.ts';

const isRoot = process.getuid?.() === 0;
const questionCount = isLong ? 1_000 : 25;

function makeFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'ampmesh-sqlite-'));
  chmodSync(folder, 0o777);
  onTestFinished(() => rmSync(folder, { recursive: true }));
  return folder;
}

function start(program: string, words: string[]) {
  const child = fork(join(import.meta.dirname, program), words, { execArgv: [] });
  onTestFinished(() => void child.kill());
  return child;
}

test('no write fails during questions, in any journal mode, while the writer closes and reopens its file', async () => {
  const { mesh, request } = await startSourceMesh();
  const folder = makeFolder();
  const modes = ['WAL', 'DELETE', 'TRUNCATE', 'PERSIST', 'MEMORY', 'OFF'];
  const writers = modes.map((mode) => start('sqlite-writer.ts', [join(folder, `${mode}.db`), mode]));
  await Promise.all(writers.map((writer) => once(writer, 'message')));

  const { agentUrl, agentToken } = mesh.nodes[0]!;
  const owner = start('sqlite-owner.ts', [folder, makeFolder(), agentUrl, agentToken]);
  await once(owner, 'message');
  const lookUp = () => request({ kind: 'lookup', identifiers: ['ord-70001'] });
  await until(async () => (await lookUp())[0]?.records.length === modes.length);
  owner.send('drop privileges');
  await once(owner, 'message');

  for (let count = 0; count < questionCount; count += 1) {
    if (isLong && count % 100 === 0) console.log(`${count} questions`);
    expect(await lookUp()).toMatchObject([
      { records: modes.map(() => ({ text: 'ref=ord-70001' })), notices: [] },
    ]);
  }

  for (const [at, writer] of writers.entries()) {
    writer.send('stop');
    const [report] = await once(writer, 'message');
    if (isLong) console.log(modes[at], report);
    expect(report.failures).toEqual([]);
    expect(report.openings).toBeGreaterThan(1);
  }
  expect(new Set(readdirSync(folder).map((file) => statSync(join(folder, file)).uid)).size).toBe(1);
  owner.kill();
  await once(owner, 'exit');
});

test('a database at rest, after a crash or in a backup is read whole, and no file appears or changes', async () => {
  const { share, request } = await startSourceMesh();
  const folder = makeFolder();
  const path = join(folder, 'closed #1?.db');
  const db = new DatabaseSync(path);
  db.exec(`PRAGMA journal_mode = WAL;
    CREATE TABLE plain AS WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 900)
      SELECT char(65 + i % 5 + 32 * (i % 2)) AS a, i AS b, 'ord-70001' AS ref FROM n;
    CREATE TABLE keyed (a, b, ref, PRIMARY KEY (a COLLATE NOCASE, b DESC)) WITHOUT ROWID;
    INSERT INTO keyed SELECT * FROM plain`);
  for (const ending of ['', '-wal', '-shm']) copyFileSync(path + ending, join(folder, `crashed.db${ending}`));
  for (const ending of ['', '-wal']) copyFileSync(path + ending, join(folder, `backup.db${ending}`));
  db.close();

  const readAll = () => readdirSync(folder).map((file) => [file, readFileSync(join(folder, file), 'base64')]);
  const before = readAll();
  await share('shop', {}, { folder });
  const [answer] = await request({ kind: 'lookup', identifiers: ['ord-70001'] });
  const counts = new Map(
    answer!.records.map(({ file, place, count }) => [`${file} ${place!.split(',')[0]}`, count]),
  );
  expect([answer!.notices, [...counts.values()]]).toEqual([[], Array(6).fill(900)]);
  expect(readAll()).toEqual(before);
});

test.runIf(isRoot)(
  "doctor explains this user's files beside another user's database, and deletes none",
  () => {
    const files = { 'app.db': 'x', 'app.db-wal': '', 'app.db-shm': '', 'own.db': 'x', 'own.db-wal': '' };
    const folder = writeFiles(makeFolder(), files);
    chownSync(join(folder, 'app.db'), 65_534, 65_534);
    expect(findDatabaseLeftovers([folder])).toMatchObject([
      { todo: expect.stringMatching(/65534.*app.db-wal.*app.db-shm/) },
    ]);
    expect(readdirSync(folder)).toHaveLength(5);
  },
);
