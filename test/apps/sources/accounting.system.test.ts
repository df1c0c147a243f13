/** Each file of a share is read, excluded, a copy, of no concern, or a gap. A new kind of file adds a row to `forms`. */
import { execFileSync } from 'node:child_process';
import { appendFileSync, linkSync, readFileSync, renameSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { gzipSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { toMaskInit } from '../../../apps/masking/masker/fields.ts';
import { createClassifier } from '../../../apps/sources/folder/classify-file.ts';
import { openFolderInputs } from '../../../apps/sources/folder/folder-inputs.ts';
import { connectSources } from '../../../client.ts';
import { isErrorLine } from '../../../protocol/sources/failures.ts';
import { failureMark, lacksData } from '../../../protocol/sources/index.ts';
import { countByMachine } from '../../../web/ui/explore/log-queries.ts';
import type { View } from '../../../web/ui/explore/view.ts';
import { makeFolder, openLocalShare } from './local-share.ts';
import { startSourceMesh, time } from './source-mesh.ts';
import { writeParquet } from './write-parquet.ts';

const toLog = (word: string, count = 100) =>
  Array.from({ length: count }, (_, at) => `${time(at)} ERROR ${word} ${at}\n`).join('');
const count = 'SELECT count(*) FROM lines';

function createDatabase(path: string, sql: string): void {
  const db = new DatabaseSync(path);
  db.exec(sql);
  db.close();
}

/** Each makes `$file` beside `app.log`. `$other` is another log of 100 lines, outside the share. */
const forms = [
  ['read', 'app.log.bak', 'cp $other $file'],
  ['read', 'app.log~', 'cp $other $file'],
  ['read', 'old/@400000006b37d5c01a2b3c4d.s', 'mkdir old; cp $other $file'],
  ['read', 'notes.md', 'cp $other $file'],
  ['copy', 'app.log.gz', 'gzip -k app.log'],
  ['copy', 'app.log.20270102', 'ln app.log $file'],
  ['copy', 'old/app.log.1', 'mkdir old; head -n 40 app.log > $file'],
  ['alike', 'backup/saved.log', 'mkdir backup; cp app.log $file'],
  ['silent', 'pay.log.bak', 'cp $other $file'],
  ['silent', 'pay.log.tar.gz', 'tar czPf $file $other'],
  ['silent', 'README', 'ln -s /usr/share/doc/systemd/README.logs $file'],
  ['silent', 'control', 'mkfifo $file'],
  ['silent', 'wtmp', 'head -c 384 /dev/zero > $file'],
  ['silent', 'latest.log', 'ln -s app.log $file'],
  ['gap', 'app.log.tar.gz', 'tar czPf $file $other'],
  ['gap', 'app.2026-12-30.log.zip', 'python3 -m zipfile -c $file $other'],
  ['gap', 'app.log.1.gz', 'gzip < $other | head -c 300 > $file'],
  ['gap', 'dmesg.1.gz', 'seq 100 | gzip > $file'],
  ['gap', 'web.log', 'ln -s $other $file'],
] as const;

test.each(forms)('%s: %s', async (account, file, script) => {
  const folder = makeFolder({ 'app.log': toLog('own') });
  const other = join(makeFolder({ 'other.log': toLog('other') }), 'other.log');
  execFileSync('sh', ['-ec', script], { cwd: folder, env: { ...process.env, file, other } });
  const named = (severity: string) => [{ severity, text: expect.stringContaining(file) }];

  const result = await openLocalShare(folder, ['logs'], { exclude: ['pay.log'] }).query(count);
  expect(result).toEqual({
    rows: [account === 'read' || account === 'alike' ? '200' : '100'],
    gaps: { read: [], silent: [], copy: named('assumed'), alike: named('assumed'), gap: named('unread') }[
      account
    ],
  });
  if (account !== 'gap') return;

  expect(result.gaps[0]!.text).toContain('--accept');
  expect((await openLocalShare(folder, ['logs'], { accept: [file] }).query(count)).gaps).toEqual(
    named('assumed'),
  );
});

test.each(forms.filter(([account]) => account === 'copy'))(
  'a lookup leaves out the %s %s',
  async (_, file, script) => {
    const folder = makeFolder({ 'app.log': toLog('own').replace('own 7', 'req-7f3a91') });
    const lookUp = () =>
      openLocalShare(folder, ['logs']).ask({ kind: 'lookup', identifiers: ['req-7f3a91'] });
    const { records } = await lookUp();
    expect(records).toMatchObject([{ file: 'app.log' }]);

    execFileSync('sh', ['-ec', script], { cwd: folder, env: { ...process.env, file } });
    const withCopy = await lookUp();
    expect(withCopy.records).toEqual(records);
    expect(JSON.stringify(withCopy)).toContain(`${file} (in app.log)`);
  },
);

test('equal lines are no copies without evidence, and a copy that a query names is read', async () => {
  const once = toLog('down', 1);
  const folder = makeFolder({
    'worker.1.log': once,
    'worker.2.log': once,
    'job.log': 'ok\n',
    'job.log.1': 'ok\n',
  });
  const { query } = openLocalShare(folder, ['logs']);
  expect(await query(count)).toEqual({ rows: ['4'], gaps: [] });

  linkSync(join(folder, 'job.log'), join(folder, 'job-today.log'));
  expect((await query(`${count} WHERE file = 'job-today.log'`)).rows).toEqual(['1']);
});

test('an owner can accept requests in an unknown format', async () => {
  const folder = makeFolder({ 'web.log.1': '500;/cart;GET\n' });
  const listGaps = async (accept: string[]) =>
    (await openLocalShare(folder, ['logs'], { accept }).query('FROM requests')).gaps;
  expect([await listGaps([]), await listGaps(['web.log'])]).toMatchObject([
    [{ severity: 'unread' }],
    [{ severity: 'assumed' }],
  ]);
});

test('a journal that a crash has left is read', async () => {
  const journal = execFileSync('xz', ['-dc', join(import.meta.dirname, 'shop.journal.xz')], {
    maxBuffer: 2 ** 26,
  });
  const folder = makeFolder({ 'system@0006-4a.journal~': journal });
  const lines = execFileSync('journalctl', ['-q', '-D', folder], { encoding: 'utf8' }).trimEnd().split('\n');
  expect(await openLocalShare(folder, ['journal']).query(count)).toEqual({
    rows: [`${lines.length}`],
    gaps: [],
  });
});

test('a log that appears during a read does not repeat it, but a rotation does', () => {
  const folder = makeFolder({ 'app.log': toLog('own') });
  const { hasChanged } = openFolderInputs({ folder, include: [], classify: createClassifier() }).list(
    undefined,
  );
  writeFileSync(join(folder, 'job-17.log'), toLog('job'));
  expect(hasChanged!()).toBe(false);
  renameSync(join(folder, 'app.log'), join(folder, 'app.log.1'));
  writeFileSync(join(folder, 'app.log'), toLog('next'));
  expect(hasChanged!()).toBe(true);
});

test('an idle poll keeps its cursor, and notices a new line, file or gap', async () => {
  const folder = makeFolder({ 'app.log': toLog('own') });
  const { operate } = openLocalShare(folder, ['logs']);
  let cursor: string | undefined;
  async function pollAfter(change: () => void) {
    // A full poll seals a new cursor.
    for (let before: string | undefined = ''; before !== cursor;) {
      before = cursor;
      ({ cursor } = await operate({ kind: 'follow', cursor }));
    }
    change();
    const { records, coverage } = await operate({ kind: 'follow', cursor });
    return [records.length, coverage.gaps.length];
  }

  expect(await pollAfter(() => appendFileSync(join(folder, 'app.log'), toLog('late', 2)))).toEqual([2, 0]);
  expect(await pollAfter(() => writeFileSync(join(folder, 'job.log'), toLog('job', 3)))).toEqual([3, 0]);
  expect(await pollAfter(() => symlinkSync(makeFolder(), join(folder, 'web')))).toEqual([0, 1]);
});

test('a window applies to the lines after a long banner', async () => {
  const banner = Array.from({ length: 3_000 }, (_, at) => `setting_${at} is on\n`).join('');
  const folder = makeFolder({
    'a.log': banner + toLog('ord-1', 3),
    'b.log.1.gz': gzipSync(`b\n${banner}${toLog('ord-1', 50)}`),
  });
  const { query, lookUp } = openLocalShare(folder, ['logs']);
  expect((await query(count, { since: Date.parse(time(1)) })).rows).toEqual(['51']);
  expect(await lookUp('ord-1', { since: Date.parse(time(3_600)) })).toEqual([]);
});

test('a Parquet file is a masked table, and takes no name from another', async () => {
  const folder = makeFolder({ 'stock.csv': 'item,n\nbolt,1\n', 'cut.parquet': 'PAR1', 'plans.orc': 'ORC\0' });
  await writeParquet(join(folder, 'stock.parquet'), 'SELECT 2 n');
  await writeParquet(
    join(folder, 'sales.parquet'),
    `SELECT (range / 100)::DECIMAL(9,2) cents, TIMESTAMPTZ '2026-03-09 09:00:00+01' + to_seconds(range) sold,
      'MadeUp7Value' "password", {'token': 'MadeUp7Value'} extra, 'MadeUp7Value'::BLOB photo, 'MadeUp' email FROM range(3000)`,
  );
  const { query, operate } = openLocalShare(folder, [], toMaskInit({ mask: ['sales.email'] }));

  expect(await query('SELECT sum(cents), min(sold) FROM sales')).toEqual({
    rows: ['44985.00|2026-03-09 08:00:00'],
    gaps: [],
  });
  expect((await query('SELECT count(*) FROM sales', { until: Date.parse(time(9)) })).rows).toEqual(['10']);
  expect((await query('FROM sales LIMIT 1')).rows![0]).not.toContain('MadeUp');
  expect((await query('SELECT a.n, b.n FROM stock a, stock_parquet b')).rows).toEqual(['1|2']);
  for (const name of ['cut', 'plans']) {
    expect((await query(`FROM ${name}`)).gaps.filter(lacksData), name).toHaveLength(1);
  }

  // In a list of all tables, busy cores can leave the later ones without their columns.
  const { tables, textFiles } = await operate({ kind: 'describe', path: 'sales.parquet' });
  expect(tables).toContainEqual(expect.objectContaining({ name: 'sales', timeColumn: 'sold' }));
  expect(textFiles).not.toContain('sales.parquet');
});

test('a hidden table, a lost collation and rows without a time get notices', async () => {
  const folder = makeFolder({
    'access.log': readFileSync(join(import.meta.dirname, 'access-logs/combined.txt')),
  });
  createDatabase(
    join(folder, 'app.db'),
    `CREATE TABLE requests (id); CREATE TABLE people (name TEXT, email TEXT COLLATE NOCASE, seen DATETIME);
    INSERT INTO people VALUES ('Ann', 'Ann@x', '${time(1)}'), ('Bo', 'ann@x', NULL)`,
  );
  const { query } = openLocalShare(folder, ['databases']);
  const notice = (part: string) => ({ severity: 'assumed', text: expect.stringContaining(part) });

  expect(await query('SELECT count(*) FROM requests')).toEqual({
    rows: ['4'],
    gaps: [notice('app_db_requests')],
  });
  expect((await query('SELECT count(DISTINCT email) FROM people')).gaps).toEqual([notice('email')]);
  expect((await query('SELECT count(DISTINCT name) FROM people')).gaps).toEqual([]);
  expect((await query('SELECT name FROM people', { since: 1 })).gaps).toContainEqual(notice('1 row without'));
});

test('authors have the names of git shortlog, also after .mailmap changes', async () => {
  const folder = makeFolder({ 'a.md': 'a' });
  const run = (script: string) => execFileSync('sh', ['-ec', script], { cwd: folder });
  run(
    'git init -q; for n in Ann ann; do echo $n > a.md; git add .; git -c user.name=$n -c user.email=a@x commit -qm $n; done',
  );
  const { query } = openLocalShare(folder, ['history']);
  expect((await query('SELECT DISTINCT author FROM commits')).rows).toHaveLength(2);
  run('echo "Ann Lee <a@x>" > .mailmap');
  expect((await query('SELECT DISTINCT author FROM commits')).rows).toEqual(['Ann Lee']);
});

test('a stated level decides whether a line is an error', async () => {
  const healthy = ['{"level":"info","msg":"done","error":null}', 'level=info msg=done err=<nil>'];
  const failed = ['{"level":"info","status":503}', 'level=error msg=lost', 'ERROR lost'];
  const lines = [...healthy, ...failed];
  expect(lines.filter(isErrorLine)).toEqual(failed);
  expect(healthy.filter(failureMark.test)).toEqual([]);

  const { query } = openLocalShare(makeFolder({ 'app.log': lines.join('\n') }), []);
  expect((await query(String(countByMachine({ only: 'errors' } as View, {}).sql))).rows).toEqual(['3||']);
});

test('a declared foreign key is followed whatever its names, and AT TIME ZONE gets advice', async () => {
  const path = join(makeFolder(), 'app.db');
  createDatabase(
    path,
    `CREATE TABLE companies (id INTEGER PRIMARY KEY, name TEXT); INSERT INTO companies VALUES (4172, 'Ardleigh Cycles');
    CREATE TABLE contracts (holder INTEGER REFERENCES companies, remark TEXT);
    INSERT INTO contracts VALUES (4172, 'suspended'), (4172, 'unpaid')`,
  );
  const { share, ask, asker } = await startSourceMesh();
  await share('shop', { 'app.db': readFileSync(path), 'app.log': toLog('own', 1) });
  expect((await ask('What happened with Ardleigh Cycles?')).text).toContain('suspended');

  const convert = (cast: string) =>
    connectSources(asker).query({ sql: `SELECT hour(time${cast} AT TIME ZONE 'Europe/Berlin') FROM lines` });
  expect((await convert('')).coverage.gaps).toMatchObject([
    { text: expect.stringContaining('::TIMESTAMPTZ') },
  ]);
  expect(await convert('::TIMESTAMPTZ')).toMatchObject({
    rows: [[expect.anything(), 'shop', 9]],
    coverage: { gaps: [] },
  });
});

test('Parquet files are left to queries, each is a table, and an old codec is named', async () => {
  const folder = makeFolder({ 'events/day=1/part-0.parquet': '', 'events/day=2/part-0.parquet': '' });
  for (const day of [1, 2]) {
    await writeParquet(join(folder, `events/day=${day}/part-0.parquet`), `SELECT ${day} n`);
  }
  const { refresh, describe, operate, query } = openLocalShare(folder, []);
  expect([refresh(), describe()]).toEqual([[], ['2 Parquet tables']]);
  expect((await operate({ kind: 'describe' })).tables).toHaveLength(2);

  // In the footer, the codec follows the column's name. Thrift writes Snappy as 2, and LZO as 6.
  const bytes = readFileSync(join(folder, 'events/day=1/part-0.parquet'));
  bytes[bytes.lastIndexOf('\x01n\x15\x02') + 3] = 6;
  writeFileSync(join(folder, 'old.parquet'), bytes);
  expect((await query('FROM old')).gaps).toMatchObject([{ text: expect.stringContaining('not supported') }]);
});

test.each([
  ['app.log', 1, 'assumed'],
  ['app.log', 10, 'unread'],
  ['proxy-access.log', 1, 'unread'],
])('in %s, a request without a status (%i times) is %s', async (file, lineCount, severity) => {
  const folder = makeFolder({
    'access.log': readFileSync(join(import.meta.dirname, 'access-logs/combined.txt')),
    [file]: `2026-03-10T08:03:00Z INFO calling "GET /health HTTP/1.1" on upstream\n`.repeat(lineCount),
  });
  expect(await openLocalShare(folder, ['logs']).query('SELECT count(*) FROM requests')).toMatchObject({
    rows: ['4'],
    gaps: [{ severity }],
  });
});

test('a log that its owner has left out is a notice in an answer, and a gap in a count', async () => {
  const { share, ask, asker } = await startSourceMesh();
  const archive = { 'app.log': toLog('own', 1), 'app.log.1.gz': gzipSync(toLog('old')) };
  await share('shop', { 'app.log': `${time(0)} INFO ord-4711 was shipped\n` });
  await share('chosen', archive, { include: [] });

  const answer = await ask('What happened to ord-4711?');
  expect(answer).toMatchObject({ outcome: 'answered' });
  expect(JSON.stringify(answer.team)).toContain('--include logs');
  expect((await connectSources(asker).query({ sql: count })).coverage.isComplete).toBe(false);

  await share('default', archive, { include: undefined });
  expect(await ask('Was ord-4711 shipped?')).toMatchObject({ outcome: 'partial', lacks: ['unread'] });
});
