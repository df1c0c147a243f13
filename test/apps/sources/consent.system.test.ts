/** Chosen masks and tables under changing schemas and files. All data is invented, and each private value has a marker. */
import { execFileSync } from 'node:child_process';
import { copyFileSync, readFileSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { gzipSync } from 'node:zlib';
import * as fc from 'fast-check';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { listFolder } from '../../../apps/documents/host/list-folder.ts';
import { maskFile } from '../../../apps/masking/mask-file.ts';
import { toMaskInit } from '../../../apps/masking/masker/fields.ts';
import { type Choices, openConsentFile } from '../../../apps/sources/consent/consent-file.ts';
import { formatLevels } from '../../../apps/sources/consent/formats.ts';
import { openFolderRecords } from '../../../apps/sources/folder/folder-records.ts';
import type { Inclusion } from '../../../apps/sources/folder/inclusions.ts';
import { openPostgresShare } from '../../../apps/sources/kinds/postgres/postgres-share.ts';
import { openExit } from '../../../apps/sources/serve/open-exit.ts';
import { lacksData, quoteName } from '../../../protocol/sources/index.ts';
import { ownPortFlags, ServiceMachine } from '../../harness/service-machine.ts';
import { isLong, readFirstSeed, reportMissing } from '../../tiers.ts';
import { writeFiles } from '../documents/owners.ts';
import { askExit, makeFolder } from './local-share.ts';
import { hasPostgres, startPostgres } from './postgres-server.ts';

const marker = /zqx/i;
const csv =
  'Id,Full Name,E-Mail,phone\ncli-5001,Pia Lund,zqx-pia@example.org,tel-0177\ncli-5002,Rolf Ek,zqx-rolf@example.org,tel-0178\n';
const schema = `CREATE TABLE clients (id text, email text, city text);
INSERT INTO clients VALUES ('cli-5001', 'zqx-mara@example.org', 'Tartu');
CREATE TABLE deals (id text, eur int, email text, cents int GENERATED ALWAYS AS (eur * 100) STORED,
  loud text GENERATED ALWAYS AS (upper("email")) STORED);
INSERT INTO deals VALUES ('cli-5001', 10, 'zqx-deal@example.org');
CREATE VIEW contacts AS SELECT id, email AS address, city FROM clients;`;
const dump = `PRAGMA foreign_keys=OFF;\nBEGIN TRANSACTION;\n${schema}\nCOMMIT;\n`;
const mask = ['clients.email', 'deals.email', 'subscribers.e-mail'];

function alter(folder: string, sql: string): void {
  const db = new DatabaseSync(join(folder, 'crm.sqlite'));
  try {
    db.exec(sql);
  } finally {
    db.close();
  }
}

function makeCrm(folder = makeFolder()): string {
  alter(writeFiles(folder, { 'subscribers.csv': csv, 'notes.md': 'Call cli-5001 on Monday.\n' }), schema);
  return folder;
}

function createConsent(formats: number = formatLevels.current) {
  const consent = openConsentFile(makeFolder());
  consent.write({ formats });
  return consent;
}

/** All that lookups and queries tell. */
async function readAll({ ask, operate }: ReturnType<typeof askExit>): Promise<string> {
  const described = await operate({ kind: 'describe' });
  const names = ['lines', ...described.tables.map(({ name }) => quoteName(name))];
  const results = await Array.fromAsync(names, (name) =>
    operate({ kind: 'query', sql: `FROM ${name}`, machine: 'm', source: 's', bytesMax: 2 ** 20 }),
  );
  return JSON.stringify([described, results, await ask({ kind: 'lookup', identifiers: ['cli-5001'] })]);
}

async function openShare(folder: string, choices: Choices, formats?: number, more: Inclusion[] = []) {
  const init = {
    folder,
    ...choices,
    ...toMaskInit(choices),
    consent: createConsent(formats),
    onProblem: () => undefined,
  };
  const records = openFolderRecords(init, ['logs', 'databases', 'queries', ...more], {
    cursorKey: Buffer.alloc(32),
    cacheFolder: join(makeFolder(), 'cache'),
  });
  async function readDocuments(): Promise<string> {
    const documents = records.divide(await records.screen(listFolder(folder, undefined, {})));
    return String(
      await Array.fromAsync(documents, ({ file, path }) => maskFile(file, readFileSync(path, 'utf8'), init)),
    );
  }
  await readDocuments();
  return { ...askExit({ ...records, records: records.answer }), readDocuments };
}

const table = fc.constantFrom('clients', 'deals', 'archive');
const column = fc.constantFrom('email', 'city', 'contact', 'note');
const migration = fc
  .tuple(table, table, column, column)
  .chain(([table, other, from, to]) =>
    fc.constantFrom(
      `ALTER TABLE ${table} RENAME ${from} TO ${to}`,
      `ALTER TABLE ${table} RENAME email TO swap; ALTER TABLE ${table} RENAME ${to} TO email; ALTER TABLE ${table} RENAME swap TO ${to}`,
      `ALTER TABLE ${table} ADD copy_${to} text; UPDATE ${table} SET copy_${to} = email`,
      `ALTER TABLE ${table} RENAME TO ${other}`,
      `CREATE TABLE ${other}_2 AS SELECT * FROM ${table}`,
      `DROP VIEW contacts; CREATE VIEW contacts AS SELECT id, id AS address, email || '' AS city FROM ${table}`,
      `CREATE VIEW recent AS SELECT id, email AS ${to} FROM ${table}`,
    ),
  );

describe('a folder with masks', () => {
  const names = [
    'subscribers.csv',
    'old/subscribers.csv',
    'old.csv',
    'a.txt',
    'a.sql',
    'a.log',
    'notes.md',
    'export',
  ];
  const renamed = csv.replace('E-Mail', 'Address');
  const cells = ['cli-5001', 'zqx-mara@example.org', 'Tartu'];
  const grid = `| id | account | city |\n|---|---|---|\n| ${cells.join(' | ')} |\n`;
  const exported = [
    grid,
    `${'A long introduction.\n'.repeat(2_000)}${grid}`,
    ...['|', ',', ';', '\t', '  ', ' │ '].map((border) => `${cells.join(border)}\n`),
    `<TR>${cells.map((cell) => `<TD>${cell}</TD>\n`).join('')}</TR>`,
    `${cells.join(' & ')} \\\\\n`,
    `account = ${cells[1]}\n`,
    `- id: ${cells[0]}\n  account: ${cells[1]}\n`,
    JSON.stringify([{ account: cells[1] }], null, 2),
  ];
  const documents = [
    'notes.md',
    'a.md',
    'a.rst',
    'a.tex',
    'a.html',
    'a.txt',
    'a.rtf',
    'a.docx',
    'a.pdf',
    'a.eml',
  ];
  const written = fc.oneof(
    fc.tuple(fc.constantFrom(...documents), fc.constantFrom(...exported)),
    fc.tuple(fc.constantFrom(...names), fc.constantFrom(csv, dump, csv.replaceAll(',', ' | '))),
    fc.tuple(
      fc.constantFrom('subscribers.csv', 'b.json', 'b.txt'),
      fc.constantFrom(renamed, csv.replace(/.*\n/, '')),
    ),
    fc.constant(['a.log.gz', gzipSync(dump)] as const),
  );
  const step = fc.oneof(
    fc.record({ sql: migration }),
    fc.record({ written }),
    fc.record({ sql: migration }),
    fc.record({ copy: fc.constantFrom('backup.db', 'crm.sqlite.1') }),
  );

  test('no marked value leaves, whatever happens to its schemas and files', async () => {
    const runs = await fc.sample(fc.array(step, { minLength: 5, maxLength: 5 }), {
      seed: readFirstSeed(1),
      numRuns: isLong ? 100 : 8,
    });
    for (const steps of runs) {
      const folder = writeFiles(makeCrm(), { 'towns.csv': 'town,people\nLund,94000\n' });
      const share = await openShare(folder, { mask });
      for (const step of steps) {
        if ('written' in step) writeFiles(folder, Object.fromEntries([step.written]));
        else if ('copy' in step) copyFileSync(join(folder, 'crm.sqlite'), join(folder, step.copy));
        else attempt(() => alter(folder, `BEGIN; ${step.sql}; COMMIT`));

        // Requests come first, as before the index has noticed the change.
        const told = (await readAll(share)) + (await share.readDocuments());
        expect(told, JSON.stringify(steps)).not.toMatch(marker);
        expect(told).toContain('94000');
      }
    }
  });

  test('a dump of a renamed column waits in every form, in new documents and in known ones', async () => {
    const toFiles = (prefix: string, text: string) =>
      Object.fromEntries(documents.map((name) => [prefix + name, text]));
    const rooms = '| room | seats |\n|---|---|\n| Osmere | 4 |\n';
    const folder = writeFiles(makeCrm(), { ...toFiles('', 'Call on Monday.\n'), 'rooms.md': rooms });
    const share = await openShare(folder, { mask });
    alter(folder, 'ALTER TABLE clients RENAME email TO account');
    writeFiles(folder, { 'a.log': grid, 'a.py': grid, 'rooms.md': `${rooms}| Tarnwick | 9 |\n` });

    for (const text of exported) {
      writeFiles(folder, { ...toFiles('', text), ...toFiles('new-', text) });
      const told =
        JSON.stringify(await share.query('SELECT text FROM lines')) + (await share.readDocuments());
      expect(told, text.slice(-100)).not.toMatch(marker);
      expect(told).toContain('Tarnwick');
    }
  });

  test('new rows, notes and logs flow, and only a query of a new column has a gap', async () => {
    const folder = makeCrm();
    const share = await openShare(folder, { mask });
    alter(folder, "ALTER TABLE clients ADD tier; UPDATE clients SET tier = 'gold'");
    writeFiles(folder, {
      'subscribers.csv': `${csv}cli-5003,Ann Bo,zqx-ann@example.org,tel-0179\n`,
      'plan.md': 'Visit Osmere.\n',
      'app.log': '2026-03-10T08:14:00Z cli-5001 moved\n',
    });

    expect(await share.readDocuments()).toMatch(/Osmere.*Ann Bo/s);
    expect(await readAll(share)).toContain('cli-5001 moved');
    expect(await share.query('SELECT city FROM clients')).toEqual({ rows: ['Tartu'], gaps: [] });
    expect((await share.query('SELECT cents, loud FROM deals')).rows).toEqual(['1000|[credential]']);
    expect(await share.query('SELECT tier FROM clients')).toMatchObject({
      rows: ['[credential]'],
      gaps: [{ severity: 'unread' }],
    });
  });

  test('without choices, a share serves new columns and copies', async () => {
    const folder = makeCrm();
    const share = await openShare(folder, {});
    alter(writeFiles(folder, { 'old.csv': csv }), 'ALTER TABLE clients RENAME email TO contact');
    const { rows, gaps } = await share.query('SELECT contact FROM clients JOIN "old" USING (id)');
    expect([rows, gaps.filter(lacksData)]).toEqual([['zqx-mara@example.org'], []]);
  });

  test('an upgrade withholds the copies, dumps and renamed columns that were leaking', async () => {
    const folder = writeFiles(makeCrm(), { 'subscribers-old.csv': csv, 'dump.sql': dump });
    alter(folder, 'ALTER TABLE clients RENAME email TO contact');
    const share = await openShare(folder, { mask }, formatLevels.wholeHistory);
    const told = (await readAll(share)) + (await share.readDocuments());
    expect(told).not.toMatch(marker);
    expect(told).toContain('Pia Lund');
  });

  test('git history shows no masked column under an earlier name', async () => {
    const folder = makeFolder({ 'people.csv': csv.replace('E-Mail', 'Mail'), 'notes.md': grid });
    const commit = () =>
      execFileSync(
        'sh',
        ['-c', 'git init -q; git add -A; git -c user.name=A -c user.email=a@example.org commit -qm Edit'],
        { cwd: folder },
      );
    commit();
    renameSync(join(folder, 'people.csv'), join(folder, 'subscribers.csv'));
    commit();
    writeFiles(folder, { 'subscribers.csv': csv.replace('Pia Lund', 'Pia Berg'), 'notes.md': 'Cleared.\n' });
    commit();

    const share = await openShare(folder, { mask: ['e-mail'] }, undefined, ['history', 'deleted']);
    expect(await readAll(share)).not.toMatch(marker);
    expect(String((await share.query('SELECT text FROM diffs')).rows)).toContain('Pia Berg');
  });
});

/** A generated migration may not fit the schema. */
function attempt(migrate: () => void): void {
  try {
    migrate();
  } catch (error) {
    expect(String(error)).toMatch(/no such|duplicate|already|does not exist/);
  }
}

if (!hasPostgres) reportMissing('consent: PostgreSQL is not installed');

describe.runIf(hasPostgres)('with PostgreSQL', () => {
  let postgres: Awaited<ReturnType<typeof startPostgres>>;
  beforeAll(async () => {
    postgres = await startPostgres();
  });
  afterAll(() => postgres.stop());

  const reset = (more = '') =>
    postgres.psql(`DROP SCHEMA public CASCADE; CREATE SCHEMA public; ${schema} ${more}`);

  function openDatabase(tables: string[]) {
    const init = {
      ...postgres,
      tables,
      mask,
      ...toMaskInit({ mask }),
      consent: createConsent(),
      allowsQueries: true,
    };
    return askExit(
      openExit(
        openPostgresShare(init, () => undefined),
        { cursorKey: Buffer.alloc(32) },
      ),
    );
  }

  test('a mask follows its column through views, and leaves their other columns', async () => {
    reset(`CREATE VIEW whole AS SELECT * FROM clients;
      CREATE MATERIALIZED VIEW nested AS SELECT city, a AS "b} :resno 1" FROM (SELECT address AS a, city FROM contacts) s;
      CREATE VIEW packed AS SELECT city, row_to_json(c) FROM clients c;
      CREATE VIEW stacked AS SELECT city FROM clients UNION SELECT email FROM deals;
      CREATE FUNCTION first_mail() RETURNS text LANGUAGE sql AS 'SELECT min(email) FROM clients';
      CREATE VIEW called AS SELECT city, first_mail() FROM clients;
      CREATE VIEW counted AS SELECT city, count(*) AS n FROM clients GROUP BY 1;`);
    const views = ['contacts', 'whole', 'nested', 'packed', 'called', 'counted'];
    const share = openDatabase(['deals', 'stacked', ...views]);

    expect(await readAll(share)).not.toMatch(marker);
    for (const view of views) expect((await share.query(`SELECT city FROM ${view}`)).rows).toEqual(['Tartu']);
    expect((await share.query('SELECT n, cents FROM counted, deals')).rows).toEqual(['1|1000']);
  });

  test('no marked value leaves, whatever happens to the schema', async () => {
    for (const steps of await fc.sample(fc.array(migration, { minLength: 4, maxLength: 4 }), {
      seed: readFirstSeed(1),
      numRuns: isLong ? 60 : 3,
    })) {
      reset();
      const share = openDatabase(['clients', 'deals', 'contacts']);
      expect(await share.lookUp('cli-5001')).not.toEqual([]);
      for (const sql of steps) {
        attempt(() => postgres.psql(sql));
        expect(await readAll(share), String(steps)).not.toMatch(marker);
      }
    }
  });

  test('masks add up, and status names the command that shares what waits', async () => {
    reset();
    const office = new ServiceMachine(join(makeFolder(), 'office'));
    onTestFinished(async () => void (await office.try('down')));
    await office.run('up', '--name', 'office', ...(await ownPortFlags()));
    const folder = makeCrm(join(office.home, 'crm'));
    await office.run('add', 'crm', '--tables', 'deals', '--mask', 'deals.email,subscribers.e-mail');
    writeFiles(folder, { 'subscribers-old.csv': csv.replace('Full Name', 'Name'), 'dump.sql': dump });
    await office.run('add', 'crm', '--mask', 'subscribers.phone');

    expect(await office.untilOutput(/Pia Lund/, 'search', 'cli-5001')).not.toMatch(/zqx|tel-01/i);
    await office.untilOutput(/dump\.sql.*ampmesh access consent "crm"/s, 'status');
    expect((await office.try('query', 'FROM subscribers_old')).said).toContain('consents');
    await office.run('add', 'crm', '--mask', 'none,e-mail,email', '--exclude', 'dump.sql');
    expect((await office.try('add', 'crm', '--dry-run')).said).toContain('subscribers-old.csv (waits');
    for (const flags of [['--dry-run'], []]) {
      expect((await office.try('access', 'consent', 'crm', ...flags)).said).toContain(
        'subscribers-old.csv: no mask covers',
      );
    }
    expect(await office.untilOutput(/tel-0177/, 'query', 'FROM subscribers_old')).not.toMatch(marker);
    await office.untilPart('crm', ({ notice }) => notice === undefined);

    const { url, password } = postgres.server;
    await office.run(
      'add',
      url.replace('@', `:${encodeURIComponent(password)}@`),
      '--tables',
      'clients',
      '--mask',
      'clients.email',
    );
    postgres.psql('ALTER TABLE clients RENAME email TO contact');
    expect(await office.untilOutput(/contact/, 'query', 'FROM clients')).not.toMatch(marker);
    await office.untilPart('postgres', ({ notice }) => notice?.includes('clients.contact'));
    await office.run('add', url, '--mask', 'clients.contact');
    await office.run('access', 'consent', 'postgres');
    expect(await office.untilOutput(/Tartu/, 'query', 'FROM clients')).not.toMatch(marker);

    const readVariables = () => readFileSync(join(office.home, '.ampmesh/service.env'), 'utf8');
    expect(readVariables()).toContain(password);
    await office.run('remove', 'postgres');
    expect(readVariables()).not.toContain(password);
  });
});

describe('a later export', () => {
  const orders = 'id,email,cents\ncli-5001,zqx-pia@example.org,5\n';
  const unnamed = '5001,7,5\n5002,8,6\n';

  test.each([
    ['email', orders, true],
    ['orders_01.email', orders, false],
    ['email', orders.replace('email', 'contact'), false],
    ['email', 'id,email,cents,note\ncli-5001,a,5,zqx\n', false],
    ['email', unnamed, false],
  ])('with the mask %s and the text %j is served: %s', async (chosen, text, isServed) => {
    const folder = makeFolder({ 'orders-01.csv': orders, 'counts.csv': unnamed });
    const share = await openShare(folder, { mask: [chosen] });
    writeFiles(folder, { 'orders-02.csv': text });

    const { rows } = await share.query('FROM orders_02');
    expect(rows).toEqual(isServed ? ['cli-5001|[credential]|5'] : undefined);
    expect((await share.readDocuments()) + (await readAll(share))).not.toMatch(marker);
  });

  test('keeps its earlier versions out of the history', async () => {
    const folder = makeFolder();
    function commit(files: Record<string, string>): void {
      const script =
        'git init -q; git add .; git -c user.name=A -c user.email=a@example.org commit -qm Export';
      execFileSync('sh', ['-ec', script], { cwd: writeFiles(folder, files), stdio: 'pipe' });
    }
    commit({ 'orders-01.csv': orders });
    const share = await openShare(folder, { mask: ['email'] }, undefined, ['history']);
    commit({ 'orders-02.csv': orders.replace('email', 'contact') });
    commit({ 'orders-02.csv': orders });
    expect((await share.readDocuments()) + (await readAll(share))).not.toMatch(marker);
  });
});
