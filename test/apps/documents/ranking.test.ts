/** What one owner's index returns, by words, for files on disk. */
import { existsSync, mkdtempSync, rmSync, utimesSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { expect, onTestFinished, test, vi } from 'vitest';
import type { Excerpt } from '../../../apps/documents/client/index.ts';
import {
  FolderIndex,
  type FolderIndexInit,
  type PassageEmbedder,
} from '../../../apps/documents/host/folder-index.ts';
import { listFolder } from '../../../apps/documents/host/list-folder.ts';
import { PassageIndex } from '../../../apps/documents/host/passage-index.ts';
import { searchPassages } from '../../../apps/documents/host/search/search-passages.ts';
import { writeFiles } from './owners.ts';

function makeFolder(files: Record<string, string>): string {
  const folder = mkdtempSync(join(tmpdir(), 'ampmesh-ranking-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  return writeFiles(folder, files);
}

function open(folder: string, embedder?: PassageEmbedder, extract?: FolderIndexInit['extract']) {
  const index = new PassageIndex(join(folder, '.index.db'));
  const shared = new FolderIndex({
    folder,
    index,
    extract,
    earlierIndex: join(folder, '.earlier.db'),
    openEmbedder: embedder && (async () => embedder),
    onChange: () => undefined,
    onProgress: () => undefined,
    onProblem: () => undefined,
  });
  let stopping: Promise<void> | undefined;
  const stop = () => (stopping ??= shared.stop().then(() => index.close()));
  onTestFinished(stop);
  const untilRead = () => expect.poll(() => shared.hasRead).toBe(true);
  return { shared, index, stop, untilRead };
}

async function share(files: Record<string, string>) {
  const { shared, untilRead } = open(makeFolder(files));
  await untilRead();
  return shared;
}

function indexOf(files: Record<string, readonly Omit<Excerpt, 'file'>[]>): PassageIndex {
  const index = new PassageIndex(':memory:');
  onTestFinished(() => index.close());
  for (const [file, blocks] of Object.entries(files)) {
    index.put(file, '', { excerpts: blocks.map((block) => ({ file, ...block })), unread: [] });
  }
  return index;
}

/** A reader that holds back some files until `resume` is called. */
function pauseReading(isPaused: (file: string) => boolean) {
  const gate = Promise.withResolvers<void>();
  async function extract(file: string, bytes: Uint8Array) {
    if (isPaused(file)) await gate.promise;
    return {
      excerpts: [{ file, title: 'Read again', line: 1, text: Buffer.from(bytes).toString() }],
      unread: [],
    };
  }
  return { extract, resume: gate.resolve };
}

const oneVector = async (texts: readonly string[]) => texts.map(() => Float32Array.of(1, 0, 0, 0));

test('copies of an old rule count once, so that its update comes second', async () => {
  const old = '# Mileage allowance\n\nThe mileage allowance for private cars is 30 cents per kilometre.';
  const copies = ['hr/mileage.md', 'hr/mileage (1).md', 'hr/mileage - Copy.md', 'backup/mileage.md'];
  const shared = await share({
    ...Object.fromEntries(
      [...copies, 'hr/mileage.md~', 'hr/mileage.md.bak', 'hr/#mileage.md#'].map((file) => [file, old]),
    ),
    'hr/update-june.md':
      '# Changes from June 2026\n\nFrom 1 June 2026 the allowance for driving your own car rises to 38 cents per kilometre. This replaces the earlier mileage rule.',
  });
  const question = 'What is the mileage allowance for private cars?';
  const [first, second, ...rest] = await shared.search(question);
  expect([first!, ...first!.copies!].map(({ file }) => file).sort()).toEqual(copies.sort());
  expect(second!.text).toContain('38 cents');
  expect(rest).toEqual([]);
});

test('a passage is found by its parent headings, and is returned with them', async () => {
  const years = { Aspen: 2, Boreal: 3, Cinder: 5, Drift: 7, Ember: 3 };
  const sections = Object.entries(years).map(
    ([name, count]) =>
      `## ${name}\n\n### Power\n\nIt draws ${count}00 watts.\n\n### Warranty\n\nThe warranty lasts ${count} years.`,
  );
  const shared = await share({ 'heaters.md': `# Heater manual\n\n${sections.join('\n\n')}` });
  const found = await shared.search('How long is the warranty of the Drift heater?', { limit: 20 });
  expect(found[0]).toMatchObject({
    title: 'Heater manual',
    parentHeadings: expect.arrayContaining(['Drift']),
    text: expect.stringContaining('7 years'),
  });
  // No bare heading is a result, and the same sentence about two heaters is no copy.
  expect(found).toHaveLength(10);
});

test('a nearly identical passage moves back but stays, and another number is no copy', async () => {
  const rule = (days: number, verb: string) => ({
    text: `Staff ${verb} carry over unused holiday to the next year if their manager agrees in writing before the end of December, up to ${days} days in total.`,
  });
  const index = indexOf({
    'a.md': [rule(5, 'may')],
    'b.md': [rule(5, 'may not')],
    'c.md': [rule(8, 'may')],
    'd.md': [
      { text: 'Unused holiday that staff carry with them is paid out when they leave the company for good.' },
    ],
  });
  const found = await searchPassages(index, 'staff carry over unused holiday next year');
  expect(found.map(({ file }) => file)).toEqual(['a.md', 'c.md', 'd.md', 'b.md']);
});

test('furniture is no result and is not embedded, but the file is read whole and in order', async () => {
  const blocks = [1, 2, 3, 4].flatMap((page) => [
    { page, text: `Acme handbook, page ${page + 10}` },
    { page, heading: `Part ${'ABCD'[page - 1]}`, text: `Part ${'ABCD'[page - 1]}` },
    { page, heading: `Part ${'ABCD'[page - 1]}`, text: '(1) (1) (2)' },
    { page, heading: `Part ${'ABCD'[page - 1]}`, text: `Total: ${page * 7}` },
  ]);
  const index = indexOf({ 'a.pdf': blocks });
  expect(
    (await searchPassages(index, 'handbook part', { limit: 50 })).map(({ text }) => text).sort(),
  ).toEqual(['Acme handbook, page 11', ...['Total: 14', 'Total: 21', 'Total: 28', 'Total: 7']]);
  expect(index.unembedded(50)).toHaveLength(5);
  expect(index.read('a.pdf')).toMatchObject(blocks);
});

test('the words that name a long document choose it, and do not rank its passages', async () => {
  const report = (company: string, year: number) => [
    {
      page: 1,
      text: `${company} annual report for ${year}. ${company} thanks the staff of ${company} for ${year}.`,
    },
    ...Array.from({ length: 20 }, (_, at) => ({
      page: at + 2,
      text: `Note ${at}: ${company} paid rent in ${year} and in ${year - 1}.`,
    })),
    { page: 30, text: `Inventories were worth ${year * company.length} euros.` },
  ];
  const index = indexOf({
    'r1.pdf': report('Globex', 2022),
    'r2.pdf': report('Acme', 2023),
    'r3.pdf': report('Acme', 2022),
    'r4.pdf': report('Globex', 2023),
  });
  expect((await searchPassages(index, 'What were the inventories of Acme in FY2022?'))[0]).toMatchObject({
    file: 'r3.pdf',
    page: 30,
  });
});

test('a ledger is found by a customer’s name, although that name chose it', async () => {
  const rows = Array.from({ length: 30 }, (_, at) => ({ text: `SO-${at} | Larkspur Delis | ${at * 7}` }));
  const index = indexOf({
    'sales-2026.csv': rows,
    ...Object.fromEntries(
      [1, 2, 3].map((at) => [`invoice-${at}.md`, [{ text: `We spend ${at}00 on jars.` }]]),
    ),
  });
  const [best] = await searchPassages(index, 'Larkspur Delis spend in 2026');
  expect([best!.file, best!.choice !== undefined]).toEqual(['sales-2026.csv', true]);
});

test('filters select by path and by date, which falls back to the day of the last change', async () => {
  const folder = makeFolder({
    'hr/a.txt': 'Marker one.',
    'chr/b.txt': 'Marker two.',
    'hr/deep/c.md': 'Marker three.',
  });
  utimesSync(join(folder, 'hr/a.txt'), new Date(2020, 4, 17, 12), new Date(2020, 4, 17, 12));
  const { shared, untilRead } = open(folder);
  await untilRead();
  const files = async (filter: object) =>
    (await shared.search('marker', filter)).map(({ file }) => file).sort();
  expect(await files({ path: 'HR/' })).toEqual(['hr/a.txt', 'hr/deep/c.md']);
  expect(await files({ path: '*.txt', since: '2020-05-18' })).toEqual(['chr/b.txt']);
  expect(await files({ path: 'none' })).toEqual([]);
  expect(await shared.search('marker', { since: '2020-05-17', until: '2020' })).toMatchObject([
    { title: 'a', date: '2020-05-17' },
  ]);
});

test('a passage carries the notices of its file, but not those about hidden content', async () => {
  const index = indexOf({});
  const hidden = { file: 'a.pdf', reason: 'has hidden text', isHidden: true };
  const unread = [{ file: 'a.pdf', reason: 'has no text on page 2' }, hidden];
  index.put('a.pdf', '', { excerpts: [{ file: 'a.pdf', page: 1, text: 'The rent is due.' }], unread });
  expect(await searchPassages(index, 'rent')).toMatchObject([{ notices: ['has no text on page 2'] }]);
});

test('the start of each section is embedded first, recent files before old ones, and each wording once', () => {
  const index = indexOf({});
  const put = (file: string, modifiedAtMs: number, texts: readonly string[]) =>
    index.put(
      file,
      '',
      { excerpts: texts.map((text) => ({ file, heading: 'Fruit', text })), unread: [] },
      { modifiedAtMs },
    );
  put('old.md', 1_000, ['Apples.', 'We sold 12 pears.']);
  put('new.md', 2_000, ['Plums.', 'Figs.']);
  put('copy.md', 0, ['Plums.', 'We sold 99 pears.']);
  expect(index.unembedded(10).map(({ text }) => text)).toEqual([
    'new > Fruit\nPlums.',
    'old > Fruit\nApples.',
    'new > Fruit\nFigs.',
    'old > Fruit\nWe sold 12 pears.',
  ]);
});

test('embedding resumes after a restart, and a long backlog runs in the background', async () => {
  const letters = (at: number) => String(at).replaceAll(/\d/g, (digit) => 'abcdefghij'[Number(digit)]!);
  const sections = Array.from({ length: 400 }, (_, at) => `# Topic ${letters(at)}\n\nSome text.`);
  const folder = makeFolder({ 'a.md': sections.join('\n\n') });
  const embedded: string[] = [];
  const record = (texts: readonly string[]) => oneVector(texts).finally(() => embedded.push(...texts));
  const model = { space: 'test', dimensions: 4, embedAll: oneVector };
  const failOnSecond = vi.fn(record).mockImplementationOnce(record).mockRejectedValue(new Error('stopped'));
  const first = open(folder, { ...model, embedInBackground: failOnSecond });
  await expect.poll(() => first.shared.hasEmbedderFailed).toBe(true);
  await first.stop();
  expect(embedded.length).toBeGreaterThan(0);
  const second = open(folder, { ...model, embedInBackground: record });
  await expect.poll(() => second.index.vectors.count().waiting).toBe(0);
  expect(embedded).toHaveLength(400);
});

test('a folder answers from the files that are read, and counts the others', async () => {
  const folder = makeFolder({ 'new.txt': 'The van needs diesel.', 'old.txt': 'The barge needs methanol.' });
  utimesSync(join(folder, 'old.txt'), 1, 1);
  const { extract, resume } = pauseReading((file) => file === 'old.txt');
  const { shared, untilRead } = open(folder, undefined, extract);
  expect(await shared.search('needs')).toMatchObject([{ file: 'new.txt' }]);
  expect(shared.pendingCount).toBe(1);
  resume();
  await untilRead();
  expect(shared.pendingCount).toBe(0);
});

test('an edited file counts as pending until it is read again', async () => {
  const folder = makeFolder({ 'rule.txt': 'The limit is 110.' });
  let isEdited = false;
  const { extract, resume } = pauseReading(() => isEdited);
  const { shared, untilRead } = open(folder, undefined, extract);
  onTestFinished(() => resume());
  await untilRead();
  isEdited = true;
  writeFiles(folder, { 'rule.txt': 'The limit is now 145.' });
  await expect.poll(() => shared.pendingCount).toBe(1);
  resume();
  await expect.poll(() => shared.pendingCount).toBe(0);
});

test('an index of release 0.3.0 answers by words and by vectors while its files are read again', async () => {
  const folder = makeFolder({ 'van.txt': 'The van needs diesel.', 'edited.txt': 'Nothing.' });
  const earlier = new DatabaseSync(join(folder, '.earlier.db'));
  earlier.exec(`
    CREATE TABLE settings (name TEXT PRIMARY KEY, value TEXT);
    CREATE TABLE files (source TEXT PRIMARY KEY, stamp TEXT, digest TEXT, unread TEXT);
    CREATE TABLE passages (
      id INTEGER PRIMARY KEY AUTOINCREMENT, source TEXT, file TEXT, page INT, heading TEXT, line INT, text TEXT, vector BLOB);
    INSERT INTO settings VALUES ('space', 'test');
    INSERT INTO files VALUES
      ('van.txt', '2 ${listFolder(folder).files.find(({ file }) => file === 'van.txt')!.stamp}', '', '[]'),
      ('edited.txt', '2 1 1', '', '[]'), ('deleted.txt', '2 1 1', '', '[]');
    INSERT INTO passages SELECT NULL, source, source, NULL, NULL, 1, 'The ' || source || ' needs diesel.', x'7f000000' FROM files;`);
  earlier.close();
  const { extract, resume } = pauseReading(() => true);
  const never = Promise.withResolvers<readonly Float32Array[]>();
  // Only queries are embedded, so every vector of a passage comes from the earlier index.
  const embedAll = (texts: readonly string[]) =>
    texts[0]!.includes('\n') ? never.promise : oneVector(texts);
  const { shared, untilRead } = open(
    folder,
    {
      space: 'test',
      dimensions: 4,
      embedAll,
      embedInBackground: embedAll,
    },
    extract,
  );
  onTestFinished(() => never.resolve([]));
  for (const query of ['diesel', 'fuel']) {
    expect(await shared.search(query)).toMatchObject([{ text: 'The van.txt needs diesel.' }]);
  }
  expect(existsSync(join(folder, '.earlier.db'))).toBe(false);
  resume();
  await untilRead();
  expect((await shared.search('fuel'))[0]).toMatchObject({ file: 'van.txt', title: 'Read again' });
});

test.each([
  ['prose', 'The deposit is 1,200 EUR, or EUR 100 a month. Store: 12. It goes to Halvard.'],
  ['a table', 'Store | Deposit (EUR) | Landlord\n12 | 1,200 | Halvard\n14 | 900 |'],
  ['a CSV file', 'Store,Deposit,Currency,Landlord\n12,1200,EUR,Halvard\n14,900,EUR,\n15,700,EUR,'],
])('in %s, a second search follows names, but not units or column headers', async (_, text) => {
  const [best] = await searchPassages(indexOf({ 'rent.txt': [{ text }] }), 'deposit');
  expect(best?.lead?.names).toEqual(['Halvard']);
});

test('a file without a date of its own takes the one in its name', () => {
  const index = new PassageIndex(':memory:');
  for (const file of ['minutes-2026-03-14.md', '2026-01-01/order-1234-56-78.md']) {
    index.put(
      file,
      '1',
      { excerpts: [{ file, text: 'Agreed.' }], unread: [] },
      { modifiedAtMs: new Date(2026, 11, 27, 12).getTime() },
    );
  }
  expect(
    index
      .list()
      .map(({ date }) => date)
      .sort(),
  ).toEqual(['2026-03-14', '2026-12-27']);
  index.close();
});

test('the weakly matching rows of a large table leave room for other files', async () => {
  const index = indexOf({
    'policy.md': [{ title: 'Policy', text: 'The hotel limit is 110 pounds.' }],
    'sales.csv': Array.from({ length: 30 }, (_, at) => ({
      title: 'Sales',
      text: `Hotel Adler | Hotel Post | ${at}`,
    })),
    'minutes.md': [{ title: 'Minutes', text: `A hotel may now cost 135. ${'Other business. '.repeat(30)}` }],
  });
  const filesOf = async (query: string) =>
    (await searchPassages(index, query, { limit: 8 })).map(({ file }) => file);
  expect(await filesOf('What is the hotel limit?')).toEqual([
    'policy.md',
    'sales.csv',
    'sales.csv',
    'minutes.md',
  ]);
  expect(await filesOf('Hotel Adler')).toEqual(Array(8).fill('sales.csv'));
});
