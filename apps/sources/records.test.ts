/** The built-in sources of a folder, on real files. All data is invented. */
import { execFileSync } from 'node:child_process';
import { appendFileSync, mkdtempSync, renameSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { gzipSync } from 'node:zlib';
import * as fc from 'fast-check';
import { describe, expect, onTestFinished, test } from 'vitest';
import { findIdentifiers, hasWhole, readWindow, type SourceRequest } from '../../protocol/sources/index.ts';
import { writeFiles } from '../../test/apps/documents/owners.ts';
import { listFolder } from '../documents/host/list-folder.ts';
import { createNeedleFinder } from '../masking/masker/find-needles.ts';
import { rankChanges } from './client/rank-changes.ts';
import { createClassifier } from './folder/classify-file.ts';
import { openFolderRecords } from './folder/folder-records.ts';
import { checkTemplate, isSafeValue } from './kinds/command/command-template.ts';
import { openFolderHistory } from './kinds/git/folder-history.ts';
import { chooseTimeFormat } from './kinds/log/timestamps.ts';
import { compareSnapshots } from './scan/collectors/compare-snapshots.ts';
import { scanInputs } from './scan/scan-inputs.ts';
import { releaseRecords } from './serve/release-records.ts';

const startMs = Date.UTC(2026, 2, 9, 8);
const at = (second: number) => startMs + 1_000 * second;
const time = (second: number) => new Date(at(second)).toISOString();
const lines = (count: number, write: (second: number) => string) =>
  Array.from({ length: count }, (_, second) => `${time(second)}${write(second)}\n`).join('');

function makeFolder(files: Record<string, string | Buffer>): string {
  const folder = writeFiles(mkdtempSync(join(tmpdir(), 'ampmesh-records-')), files);
  onTestFinished(() => rmSync(folder, { recursive: true }));
  return folder;
}

async function ask(folder: string, request: SourceRequest, deadlineAtMs = Infinity) {
  const inputs = createClassifier()(listFolder(folder).files).map((file) => ({
    ...file,
    modifiedAtMs: at(1e6),
  }));
  return releaseRecords(request, await scanInputs({ request, inputs, deadlineAtMs }));
}

const lookUp = async (folder: string, identifier: string, window = {}) =>
  (await ask(folder, { kind: 'lookup', identifiers: [identifier], ...window })).records;

describe('identifiers', () => {
  test('are found by shape, unlike times, durations and amounts', () => {
    const text = `${time(0)} 09/Mar/2026:08:00:00 R4 sw-7 took 4m12s, 27.5 s, 512MiB, 1400: blk_-691 10.4.0.17:80 4471123 a-b-c`;
    expect(findIdentifiers(text)).toEqual(['R4', 'sw-7', 'blk_-691', '10.4.0.17', '4471123', 'a-b-c']);
  });

  test('match in the short forms that people write', () => {
    expect(hasWhole('req-be793e89-2cc3-4f99-9884-9c6a624a84bc', 'be793e89')).toBe(true);
    expect(['blk_-7712345', '17712345', '1-7712345'].filter((text) => hasWhole(text, '7712345'))).toEqual([
      'blk_-7712345',
    ]);
  });

  test('match only whole', () => {
    expect(
      ['sw-70', 'old-sw-7', 'sw-7.1', 'SW-7.', '/sw-7.conf'].filter((text) => hasWhole(text, 'sw-7')),
    ).toEqual(['SW-7.', '/sw-7.conf']);
  });

  test('are located in a buffer wherever a plain search finds them', async () => {
    const text = (minLength: number, maxLength: number) =>
      fc.string({ unit: fc.constantFrom(...'abB1'), minLength, maxLength, size: 'max' });
    const agrees = (needles: string[], filler: string) => {
      const whole = needles.join(filler).toUpperCase();
      const expected = [...whole].flatMap((_, start) =>
        needles.some((needle) => whole.startsWith(needle.toUpperCase(), start)) ? start : [],
      );
      expect([...new Set(createNeedleFinder(needles)(Buffer.from(whole)))]).toEqual(expected);
    };
    await fc.assert(fc.property(fc.array(text(2, 30), { minLength: 1 }), text(0, 40), agrees), { seed: 1 });
  });
});

test.each([
  '2026-03-09 09:00:05+01 LOG: ready',
  '10.0.0.1 - - [09/Mar/2026:03:00:05 -0500] "GET / HTTP/1.1" 200',
  `{"due":"2020-01-01T00:00:00Z","time":${at(5)}}`,
  'Mar  9 08:00:05 UTC host sshd[1]: ready',
  '2026-03-09 04:00:05 EDT [311] ERROR',
  '2026-03-09 16:00:05 GMT+08:00 ready',
  '09/03/26 08:00:05Z ready',
  'Start-Date: 2026-03-09  08:00:05Z',
  'Mar 09, 2026 8:00:05 AM UTC shop.Main run',
  'api.log.2026-03-09_13:53:08 2026-03-09 08:00:05Z ready',
  'Mar 09, 2026 8:00:05\u202fPM +12:00 shop.Main run',
  '2026-03-09\xa008:00:05Z ready',
  '3/9/2026 8:00:05 AM +00:00 ready',
])('the time of %s is read', (line) => {
  expect(chooseTimeFormat([line], at(9))?.read(line)).toBe(at(5));
});

test('a window includes the minute that it ends with, and a wrong time is refused', () => {
  expect(readWindow({ since: '5m', until: '2026-03-09T08:05Z' }, at(300))).toEqual({
    since: at(0),
    until: at(360) - 1,
  });
  const nowMs = new Date(2026, 2, 9, 0, 10).getTime();
  expect(readWindow({ since: '23:50' }, nowMs).since).toBe(nowMs - 1_200_000);
  for (const since of ['yesterday', '2026-02-30', '25:00', '30', '']) {
    expect(() => readWindow({ since }, at(0))).toThrow(expect.objectContaining({ code: 'AMP-1502' }));
  }
});

describe('a log', () => {
  const record = `${time(1)} ERROR Köln failed\n  at pay(ord-77)\n  at main()`;
  const text = `${time(0)} INFO ord-770 paid\n${record}\n${time(2)} INFO done`;

  test.each(
    Object.entries({
      'plain.log': text,
      'windows.log': `\ufeff${text.replaceAll('\n', '\r\n')}`,
      'utf16.log': Buffer.from(`\ufeff${text}`, 'utf16le'),
      'latin1.log': Buffer.from(text, 'latin1'),
      'colour.log': text.replace('(ord', '(\x1b[31mord'),
      'app.log.2.gz': gzipSync(text),
      'messages-20260309': text,
    }),
  )('saved as %s gives the whole record with its line and time', async (file, content) => {
    expect(await lookUp(makeFolder({ [file]: content }), 'ord-77')).toMatchObject([
      { file, line: 2, at: at(1), text: record, count: 1 },
    ]);
  });

  test('is read as it is now, after an append and a rotation', async () => {
    const folder = makeFolder({ 'app.log': `${text}\n` });
    renameSync(join(folder, 'app.log'), join(folder, 'app.log.1'));
    appendFileSync(join(folder, 'app.log'), `${time(9)} INFO ord-77 refunded\n`);
    expect((await lookUp(folder, 'ord-77')).map(({ file }) => file).sort()).toEqual(['app.log', 'app.log.1']);
    expect(await lookUp(folder, 'ord-77', { since: at(5) })).toMatchObject([{ file: 'app.log' }]);
  });

  test('that is large loses no record at the end of a chunk, or if its time steps backwards', async () => {
    const ordered = lines(9_000, (second) => ` job-${second} on host-1 ${'x'.repeat(1_000)}`);
    // With the same lines, one log would be a copy of the other.
    const folder = makeFolder({ 'once.log': ordered.replace('job', 'run'), 'twice.log': ordered + ordered });
    const found = await lookUp(folder, 'host-1', { since: at(2_000), until: at(4_999) });
    expect(Object.fromEntries(found.map(({ file, count }) => [file, count]))).toEqual({
      'once.log': 3_000,
      'twice.log': 6_000,
    });
  });

  test('that is damaged, or for which the time runs out, is named', async () => {
    const folder = makeFolder({ 'app.log.1.gz': gzipSync(text).subarray(0, -12) });
    const request: SourceRequest = { kind: 'lookup', identifiers: ['ord-77'] };
    expect((await ask(folder, request)).notices).toEqual([expect.stringContaining('app.log.1.gz')]);
    expect((await ask(makeFolder({ 'a.log': text }), request, 0)).notices).toEqual([
      expect.stringContaining('a.log'),
    ]);
  });

  test('leaves without its credentials, and no request can test a guess of one', async () => {
    const folder = makeFolder({
      'app.log': lines(50, () => ' ERROR login of ord-77 with password=tulipmeadow42'),
    });
    const replies = [await lookUp(folder, 'ord-77'), await ask(folder, { kind: 'changes', since: at(0) })];
    for (const reply of replies) expect(JSON.stringify(reply)).toMatch(/password=\[credential\]/);
    expect(JSON.stringify(replies)).not.toContain('tulip');

    expect(await lookUp(folder, 'tulipmeadow42')).toEqual([]);
    for (const prefix of ['', 'login ']) {
      const guess = (word: string) => ask(folder, { kind: 'match', text: prefix + word });
      expect(await guess('tulip')).toEqual(await guess('tulix'));
    }
  });
});

describe('changes', () => {
  const listChanges = async (files: Record<string, string>) =>
    (await ask(makeFolder(files), { kind: 'changes', since: at(100), until: at(199) })).records.map(
      ({ change, text }) => `${change!.split(':')[0]} ${text.replace(/^\S+Z /, '').split('\n')[0]}`,
    );

  test('of a log are its new errors and vanished lines, and not its routine errors', async () => {
    const write = (second: number) =>
      [' INFO served', ' ERROR no favicon', second < 100 ? ' INFO paid' : ' ERROR disk full'][second % 3]!;
    expect(await listChanges({ 'app.log': lines(200, write) })).toEqual([
      'New ERROR disk full',
      'Vanished INFO paid',
    ]);
    expect(await listChanges({ 'app.log': lines(99, write) })).toEqual(['Silent INFO paid']);
  });

  test('of a table are the columns that left their range, and not its counters', async () => {
    const write = (second: number) =>
      `;${second};web-${second % 10};${second >= 100 && second % 10 === 3 ? '97,5' : 10 + (second % 3)}`;
    expect(await listChanges({ 'load.csv': `time;id;host;cpu\n${lines(200, write)}` })).toEqual([
      'Higher cpu=97.5 host=web-3',
    ]);
  });

  const compare = (...texts: string[]) =>
    compareSnapshots(
      'kubectl',
      texts.map((text, second) => ({ at: at(second), text })),
      { since: at(texts.length - 1) },
    ).records;

  test('of a state are its edited lines, and its ages are only drift', () => {
    const past = ['7d9f Running 4m12s', '7d9f Running 6m', '7d9f Running 8m'].map(
      (pod) => `cart-${pod}\nPort: 8080`,
    );
    expect(compare(...past, 'cart-7d9f Running 9m\nPort: 8081')).toMatchObject([
      { text: 'Port: 8081\nwas: Port: 8080' },
      { change: expect.stringMatching(/^Drift/) },
    ]);
  });

  test.each([
    ['/dev/vda 252G 42G 51G 46% /', '/dev/vda 252G 42G 50G 46% /', false],
    ['tcp LISTEN 1 511 *:4001', 'tcp LISTEN 0 511 *:4001', false],
    ['tcp LISTEN 0 511 *:4001', 'tcp LISTEN 0 511 *:4002', true],
    ['surge 25% replicas 3', 'surge 25% replicas 1', true],
  ])('from %j to %j rank high: %s', (old, now, isHigh) => {
    expect(compare(old, now)[0]!.score! > 1).toBe(isHigh);
  });

  test('of a state without a past are its failures, and the lack is a gap', () => {
    const snapshots = [{ at: at(5), text: 'cart Running\nmail Error' }];
    expect(compareSnapshots('kubectl', snapshots, { since: at(0) })).toMatchObject({
      records: [{ text: 'mail Error' }],
      gaps: [{ severity: 'cut' }],
    });
    expect(compare('mail Error', 'mail Error')).toEqual([]);
  });

  test('of a state include any changed value, also in a line with an age', () => {
    const pairs = [
      ['Image: shop:1.4.2', 'Image: shop:1.5.0'],
      ['Database: 10.2.0.11', 'Database: 10.2.0.99'],
      ['cpu: 500m', 'cpu: 50m'],
      ['Timeout: 30s', 'Timeout: 1s'],
    ];
    const states = [0, 1].map((side) => pairs.map((pair) => pair[side]).join('\n'));
    expect(compare(...states).map(({ text }) => text)).toEqual(
      pairs.map(([old, now]) => `${now}\nwas: ${old}`),
    );
    expect(compare('web v1.4 1m', 'web v1.4 6m', 'web v1.4 11m', 'web v1.5 16m')).toMatchObject([
      { change: 'Changed value', score: 10 },
    ]);
  });

  test("of a container's log are told apart by as many words as those of a plain log", async () => {
    const start = ' stdout F INFO the payment of this order has just been';
    const log = lines(40, (second) => `${start} ${second < 30 ? 'accepted' : 'declined'}`);
    const { records } = await ask(makeFolder({ 'a.log': log }), { kind: 'changes', since: at(30) });
    expect(JSON.stringify(records)).toContain('declined');
  });

  test('of a gauge rank below new errors, unless it moves far towards its limit', async () => {
    const log = lines(130, (second) => (second < 100 ? ' INFO ready' : ' ERROR refused'));
    const { records } = await ask(makeFolder({ 'a.log': log }), { kind: 'changes', since: at(100) });
    const beatsErrors = (...used: number[]) =>
      compare(...used.map((size) => `/dev/sda1 100G ${size}G ${100 - size}G ${size}% /`))[0]!.score! >
      records[0]!.score!;

    expect([beatsErrors(28, 30), beatsErrors(28, 28, 28, 30), beatsErrors(26, 27, 28, 30)]).not.toContain(
      true,
    );
    expect([beatsErrors(28, 100), beatsErrors(26, 27, 28, 100), beatsErrors(97, 100)]).not.toContain(false);
  });

  test("of one owner keep their score beside another owner's new value in such a line", () => {
    const lost = compare('Endpoints: 10.0.0.1:7070', 'Endpoints:');
    const moved = compare('Endpoints: 10.0.0.2:80', 'Endpoints: 10.0.0.3:80');
    expect(rankChanges([{ records: moved }, { records: lost }])[0]!.records).toEqual(lost);
  });
});

test('a table has the same records in any encoding, and with mixed line ends', async () => {
  const text = `time,order,city\n${lines(4, (second) => `,ord-${second},Köln`)}`;
  const wide = () => Buffer.from(`\ufeff${text}`, 'utf16le');
  const mixed = text.replace('Köln\n', 'Köln\r\n').replace('\n', '\r\n');

  for (const content of [`\ufeff${text}`, Buffer.from(text, 'latin1'), wide(), wide().swap16(), mixed]) {
    expect(await lookUp(makeFolder({ 'a.csv': content }), 'ord-2')).toMatchObject([
      { text: `time=${time(2)} order=ord-2 city="Köln"`, line: 4, at: at(2) },
    ]);
  }
});

test('a database is read while it is written, and a clue is never SQL', async () => {
  const folder = makeFolder({});
  const db = new DatabaseSync(join(folder, 'shop.db'));
  onTestFinished(() => db.close());
  db.exec(`PRAGMA journal_mode = WAL; CREATE TABLE "a""b" (id, "order", password_hash); CREATE TABLE k (id PRIMARY KEY) WITHOUT ROWID;
    WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 11000) INSERT INTO "a""b" SELECT 'ord-' || i, 'paid', 'open sesame' FROM n;
    INSERT INTO k VALUES ('ord-1000'); BEGIN; DELETE FROM k`);
  expect((await lookUp(folder, 'ORD-1000')).map(({ text }) => text).sort()).toEqual([
    'id=ord-1000',
    'id=ord-1000 order=paid password_hash="[credential]"',
  ]);
  expect(await ask(folder, { kind: 'lookup', identifiers: ["') OR 1 --", 'sesame'] })).toMatchObject({
    records: [],
    notices: [],
  });
});

test('history leaves out excluded files with their messages, and deleted files unless they are wanted', async () => {
  const folder = makeFolder({});
  const git = (...words: string[]) =>
    execFileSync('git', ['-c', 'user.name=A', '-c', 'user.email=a@example.com', ...words], {
      cwd: folder,
      stdio: 'pipe',
    });
  function commit(message: string, files: Record<string, string>): void {
    writeFiles(folder, files);
    git('add', '-A');
    git('commit', '-m', message);
  }
  git('init');
  commit('ZQMESSAGEZQ', { 'hr/a.md': 'ZQHRZQ', 'nö tes.md': 'first' });
  commit('Lower the MTU', { 'nö tes.md': 'second', 'old.md': 'removed text', '.env': 'ZQENVZQ' });
  git('rm', '-rq', 'old.md', 'hr');
  commit('ZQREMOVALZQ', {});

  const read = async (wantsDeleted: boolean) => {
    const history = openFolderHistory({
      folder,
      exclude: ['hr/'],
      wantsDeleted,
      onProblem: expect.unreachable,
    });
    const deadlineAtMs = Date.now() + 60_000;
    const inputs = [await history(new Set(['nö tes.md']), { deadlineAtMs })];
    const found = await scanInputs({ request: { kind: 'changes', since: 0 }, inputs, deadlineAtMs });
    return JSON.stringify([inputs[0]!.commits, found]);
  };
  expect(await read(false)).toMatch(/Lower the MTU.*- first.*\+ second/);
  expect(await read(false)).not.toMatch(/ZQ|removed text/);
  expect(await read(true)).toContain('removed text');
  expect(await read(true)).not.toContain('ZQ');
});

test('without consent, a share serves only what release 0.6.0 could read', () => {
  const folder = makeFolder({
    'a.log': 'ord-77',
    'a.log.1.gz': gzipSync('ord-77'),
    'a.db': 'SQLite format 3\0',
  });
  const problems: string[] = [];
  const records = openFolderRecords({ folder, onProblem: (problem) => problems.push(problem) }, []);
  records.divide(listFolder(folder));
  expect([records.listNames(), problems.length]).toEqual([['a.log'], 2]);
});

test('a clue can only be a value of a command', () => {
  for (const words of ['psql -v id={id} -f q.sql', 'kubectl get pod -- {id}', 'journalctl --grep={id}']) {
    checkTemplate(words.split(' '));
  }
  for (const words of [
    ['kubectl', '{id}'],
    ['psql', '-c', 'SELECT 1 WHERE id={id}'],
    ['sh', '-c', '{id}'],
    ['ls', '-{id}'],
    ['a={id}'],
  ]) {
    expect(() => checkTemplate(words)).toThrow(expect.objectContaining({ code: 'AMP-1502' }));
  }
  expect(['ord-77', '--all', "a' OR 1", '../x', '$(id)', '@file', 'a/b'].filter(isSafeValue)).toEqual([
    'ord-77',
  ]);
});
