/** Credentials stay at their owner and harmless values leave, through the public operations. All data is invented. */

import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { gzipSync } from 'node:zlib';
import { expect, onTestFinished, test } from 'vitest';
import {
  downloadDocument,
  findLinks,
  listDocuments,
  queryTable,
  readDocument,
} from '../../../apps/documents/client/index.ts';
import { sheetLibrary } from '../../../apps/documents/files/spreadsheet.ts';
import { searchDocuments } from '../../../client.ts';
import { unpackRelease } from '../../package/unpack-release.ts';
import { startOwner, writeFiles } from '../documents/owners.ts';
import { docker, encodings, forms, invent, inventKeyLines, marker } from './planted.ts';
import { startSourceMesh, time } from './source-mesh.ts';

function toWorkbook(rows: (string | number)[][]): Buffer {
  const { utils, write } = sheetLibrary();
  return write(utils.book_new(utils.aoa_to_sheet(rows)), { type: 'buffer', bookType: 'xlsx' });
}

const toCsv = (rows: string[][], delimiter = ',') =>
  rows.map((row) => `${row.map((cell) => `"${cell.replaceAll('"', '""')}"`).join(delimiter)}\n`).join('');

function writeDatabase(folder: string, tables: Record<string, string[][]>): void {
  const db = new DatabaseSync(join(writeFiles(folder, { 'shop.db': '' }), 'shop.db'));
  db.exec('BEGIN');
  for (const [name, [columns = [], ...rows]] of Object.entries(tables)) {
    db.exec(`CREATE TABLE ${name} (${columns})`);
    for (const row of rows) db.prepare(`INSERT INTO ${name} VALUES (${row.map(() => '?')})`).run(...row);
  }
  db.exec('COMMIT');
  db.close();
}

function commit(folder: string, message: string, files: Record<string, string>): void {
  const cwd = writeFiles(folder, files);
  for (const words of [['init'], ['add', '.'], ['commit', '-m', message]]) {
    execFileSync('git', ['-c', 'user.name=A', '-c', 'user.email=a@example.com', ...words], {
      cwd,
      stdio: 'pipe',
    });
  }
}

test('no planted credential leaves any kind of source, in any encoding, through any operation', async () => {
  const { asker, share, command, folderOf, request, ask } = await startSourceMesh();
  const planted = encodings.flatMap((encode, at) =>
    forms.map((form, seed) => `ord-7000${at} ${encode(form(seed))}`),
  );
  const key = inventKeyLines(1);
  const log = [...planted, ...key.map((line) => `ord-70000 ${line}`)]
    .map((line, at) => `${time(at)} ${line}\n`)
    .join('');
  const events = [['time', 'event'], ...planted.map((line, at) => [time(at), line])];
  const accounts = [
    ['since', 'account', 'password', 'pw_hash'],
    ...[1, 2].map((at) => [time(at), 'ord-70000', `${marker}, too`, invent(at, 20)]),
  ];
  const settings = [
    ['shop', 'name', 'value'],
    ['ord-70000', 'smtp_password', invent(1, 9)],
    ['ord-70000', 'smtp_host', 'mail-1'],
  ];
  const tokens = [
    ['key', 'user'],
    [invent(1, 40), 'ord-70000'],
  ];
  const grid = accounts
    .map((row) => row.join(' | '))
    .toSpliced(1, 0, '---|---|---|---')
    .join('\n');

  const folder = folderOf('shop');
  const versions = [
    { 'config.py': key.join('\n'), 'old.csv': toCsv(accounts) },
    // This diff has neither the key's first line nor the table's header.
    { 'config.py': inventKeyLines(2).join('\n'), 'old.csv': toCsv(accounts.slice(0, 2)) },
    { 'config.py': 'read_vault()', 'old.csv': 'nothing' },
  ];
  for (const files of versions) commit(folder, `Change ord-70000 ${forms[0]!(1)}`, files);
  for (const encode of [...encodings, () => 'gone']) {
    commit(folder, 'Edit ord-70001', { 'old.md': forms.map((form) => encode(form(1))).join('\n') });
  }
  writeDatabase(folder, { events, accounts, settings, authtoken_token: tokens, otp_totp_totpdevice: tokens });

  const tables = {
    'events.csv': toCsv(events),
    'accounts.csv': Buffer.from(`\ufeffAll accounts\n${toCsv(accounts, ';')}`, 'utf16le'),
    'settings.tsv': toCsv(settings, '\t'),
    'accounts.xlsx': toWorkbook(accounts),
  };
  const files = {
    ...tables,
    'timed.csv': toCsv(accounts),
    'app.log': log,
    'app.log.1.gz': gzipSync(log),
    'windows.log': Buffer.from(`\ufeff${log.replaceAll('\n', '\r\n')}`, 'utf16le'),
    'docker-json.log': log.split('\n').map(docker).join('\n'),
    'notes.md': `${planted.join('\n\n')}\n\n${key.join('\n')}\n\n${grid}`,
    'page.html': `<table>${accounts.map((row) => `<tr><td>${row.join('<td>')}`).join('')}</table>`,
  };
  await share('shop', files, { share: 'files', include: ['logs', 'databases', 'history'] });
  await command('state', ['echo', [...planted, ...key, grid].join('\n')]);

  function expectMasked(reply: unknown): void {
    const text = JSON.stringify(reply);
    expect(text.match(new RegExp(`.{0,80}${marker}`, 'g'))).toBeNull();
    expect(text).toContain('[credential]');
  }

  const seen = new Set<string | undefined>();
  for (const at of encodings.keys()) {
    for (const answer of await request({ kind: 'lookup', identifiers: [`ord-7000${at}`] })) {
      expectMasked(answer);
      for (const { file, place } of answer.records) seen.add(answer.name).add(file).add(place);
    }
  }
  expect([...seen]).toEqual(
    expect.arrayContaining(['state', 'git history', 'table authtoken_token, row 1', 'table settings, row 1']),
  );
  expectMasked(await request({ kind: 'match', text: '' }));
  expectMasked(await request({ kind: 'match', text: 'password' }));
  expectMasked(await request({ kind: 'changes', since: 0 }));
  expectMasked([
    await searchDocuments(asker, 'password'),
    await listDocuments(asker),
    await findLinks(asker, 'password'),
  ]);
  expectMasked((await ask('What happened to ord-70000?')).text);

  for (const file of Object.keys(files)) {
    const read = await readDocument(asker, { owner: 'shop', file });
    expect(read.passages).toHaveLength(read.matchCount);
    expectMasked(read);
    await expect(downloadDocument(asker, { owner: 'shop', file })).rejects.toMatchObject({
      code: 'AMP-1502',
    });
  }
  for (const file of Object.keys(tables)) {
    const result = await queryTable(asker, {
      owner: 'shop',
      file,
      sql: `SELECT contains(t::text, 'zQ' || '7x') AS hit, * FROM t`,
    });
    expectMasked(result);
    expect(new Set(result.rows.map(([hit]) => hit))).toEqual(new Set(['false']));
    expect(result.notices).toContainEqual(expect.stringContaining('masked'));
  }

  const guesses = await request({ kind: 'lookup', identifiers: [invent(0, 12), invent(1, 40), key[1]!] });
  expect(guesses.flatMap(({ records, passages }) => [...records, ...passages])).toEqual([]);
});

test('harmless values are counted and summed, and prose in a .log file is a document', async () => {
  const { asker, share, request } = await startSourceMesh();
  await share('office', {
    'visits.csv': 'url,ms\n/list?page_token=a1,10\n/list?page_token=b2,20\n/list?page_token=c3,30\n',
    'costs.xlsx': toWorkbook([
      ['item', 'euros', 'remark'],
      ['LLM', 5, 'Price per token: 0.00002'],
      ['Desk', 7, 'password=tulip42'],
    ]),
    'boiler.log': 'Diary\n\nThe valve leaked again.\nMarta replaced the gasket.\n\nThe chimney was swept.\n',
    'app.log': docker(`${time(0)} charge failed \x1b[36morder=\x1b[0mord-70001 to=<ord-70002>`),
  });
  const query = async (file: string, sql: string) => (await queryTable(asker, { file, sql })).rows;
  expect(await query('visits.csv', 'SELECT count(DISTINCT url) FROM t')).toEqual([['3']]);
  expect(await query('costs.xlsx', 'SELECT sum(euros), min(remark) FROM t')).toEqual([
    ['12', 'Price per token: 0.00002'],
  ]);

  const find = async (text: string, since?: string) =>
    (await searchDocuments(asker, text, { limit: 1, since })).passages[0];
  expect((await find('Who fixed the leaking valves?'))?.text).toContain('Marta');
  expect((await find('chimney', '2020'))?.file).toBe('boiler.log');
  expect(await request({ kind: 'match', text: 'chimney' })).toMatchObject([{ records: [{ line: 6 }] }]);
  for (const identifier of ['ord-70001', 'ord-70002']) {
    expect(await find(identifier)).toMatchObject({
      title: 'app',
      version: expect.any(String),
      passageCount: 1,
    });
  }
});

test('an owner sees what is masked and allows a field, and a stored index follows the current rules', async () => {
  const { mesh, folderOf } = await startSourceMesh();
  const agent = await mesh.attach(1, 'owner');
  const rows = [
    ['job', 'sync_token', 'password'],
    ['job-70001', 'cursor-4471', invent(1, 9)],
  ];
  const folder = writeFiles(folderOf('jobs'), { 'jobs.csv': toCsv(rows), 'plain.md': 'Nothing secret' });
  writeDatabase(folder, { jobs: rows });

  async function serve(unmask: string[]) {
    const { source, stop, warnings, read } = await startOwner(agent, folderOf('home'), {
      folder,
      include: ['databases'],
      unmask,
    });
    const { records } = await source.records!({ kind: 'lookup', identifiers: ['job-70001'] });
    const shown = [...records, ...source.files!.read('jobs.csv')].map(
      ({ text }) => ['cursor-4471', marker].filter((secret) => text.includes(secret)).length,
    );
    await stop();
    return { shown, warnings, readCount: read.length };
  }

  expect(await serve(['sync_token', 'password'])).toMatchObject({ shown: [2, 2], readCount: 2 });
  const { warnings, ...masked } = await serve([]);
  expect(masked).toEqual({ shown: [0, 0], readCount: 1 });
  for (const file of ['jobs.csv', 'shop.db']) {
    expect(warnings).toContainEqual(expect.stringMatching(`${file}.*sync_token, password`));
  }
  expect(await serve(['jobs.sync_token'])).toMatchObject({ shown: [1, 1], readCount: 1 });
  expect(await serve(['jobs.sync_token'])).toMatchObject({ shown: [1, 1], readCount: 0 });

  const withoutConsent = await startOwner(agent, folderOf('home'), { folder, include: [] });
  onTestFinished(withoutConsent.stop);
  expect(withoutConsent.warnings.filter((line) => line.includes('shop.db'))).toEqual([
    expect.stringContaining('--include databases'),
  ]);
});

test('an index of release 0.7.0 stops serving what is now masked, and keeps its other files', async () => {
  const { mesh, folderOf } = await startSourceMesh();
  const rows = [
    ['user', 'password'],
    ['ann', invent(1, 9)],
  ];
  const files = {
    'users.csv': toCsv(rows),
    'users.xlsx': toWorkbook(rows),
    'prices.md': 'Price per token: 0.00002',
    'plain.md': 'Nothing secret',
  };
  const folder = writeFiles(folderOf('office'), files);
  const home = writeFiles(folderOf('home'), { 'documents-2.db': '' });
  unpackRelease('0.7.0', folderOf('release'));
  const program = `
    import { FolderIndex } from './apps/documents/host/folder-index.ts';
    import { PassageIndex } from './apps/documents/host/passage-index.ts';
    const index = new PassageIndex(process.argv[2]);
    await new Promise((onChange) => new FolderIndex({ folder: process.argv[1], index, onChange, onProgress() {}, onProblem() {} }));
    console.log(index.read('users.csv')[0].text);
    process.exit();`;
  const words = ['--input-type=module', '-e', program, folder, join(home, 'documents-2.db')];
  expect(execFileSync(process.execPath, words, { cwd: folderOf('release'), encoding: 'utf8' })).toContain(
    marker,
  );

  const { source, stop, read } = await startOwner(await mesh.attach(1, 'owner'), home, { folder });
  onTestFinished(stop);
  const served = JSON.stringify(Object.keys(files).map((file) => source.files!.read(file)));
  expect(served).not.toContain(marker);
  expect(served).toContain('0.00002');
  expect(read).toHaveLength(3);
});
