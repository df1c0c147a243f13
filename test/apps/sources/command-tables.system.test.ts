/** A command's table passes the same exit as its lines. */
import { expect, onTestFinished, test } from 'vitest';
import { type CommandInit, openCommandShare } from '../../../apps/sources/kinds/command/command-share.ts';
import { createCommandRunner } from '../../../apps/sources/kinds/command/run-command.ts';
import { openExit } from '../../../apps/sources/serve/open-exit.ts';
import { createMemoryStore } from '../../../client.ts';
import { askExit } from './local-share.ts';

function open(script: string, more: Partial<CommandInit> = {}) {
  const share = openCommandShare(
    {
      name: 'shop-users',
      words: ['sh', '-c', script],
      table: { format: 'json' },
      run: createCommandRunner('/'),
      timeoutMs: 60_000,
      allowsQueries: true,
      ...more,
    },
    createMemoryStore(),
    () => undefined,
  );
  onTestFinished(share.close);
  return askExit(openExit(share, { cursorKey: Buffer.alloc(32) }));
}

const users = `echo '[{"id":"usr-4411","logins":"9","password":"hunter2"},{"id":"usr-4412","logins":"10"}]'`;

test('rows are typed and masked, and a warning is reported instead of parsed', async () => {
  const source = open(`${users}; echo 'cache is old' >&2`);
  const { rows, gaps } = await source.query('SELECT max(logins) FROM shop_users');
  expect(rows).toEqual(['10']);
  expect(gaps).toMatchObject([{ text: expect.stringContaining('cache is old') }]);

  for (const reply of [
    await source.query('FROM shop_users'),
    await source.lookUp('usr-4411'),
    await source.ask({ kind: 'match', text: 'List each shop user' }),
    await source.operate({ kind: 'open', file: 'shop_users', place: 'table shop_users, row 1' }),
  ]) {
    expect(JSON.stringify(reply)).toMatch(/^(?!.*hunter2).*usr-4411/);
  }
});

test('SQL needs the consent of the owner', async () => {
  expect(await open(users, { allowsQueries: false }).query('FROM shop_users')).toMatchObject({
    rows: undefined,
    gaps: [{ severity: 'unread' }],
  });
});

test('an output of another form fails, and gives no empty table', async () => {
  await expect(open('echo Usage').query('FROM shop_users')).rejects.toThrow('JSON');
});

test.each([
  [true, ['1']],
  [false, undefined],
])('with keepLines %s, the count of lines is %j', async (keepLines, rows) => {
  expect(
    (await open(users, { table: { format: 'json', keepLines } }).query('SELECT count(*) FROM lines')).rows,
  ).toEqual(rows);
});

test('a query reads the labels of a metric', async () => {
  const source = open(`echo 'free_bytes{mountpoint="/"} 1.5e+03'; echo 'limit +Inf'`, {
    table: { format: 'prometheus', name: 'metrics' },
  });
  expect(
    (await source.query("SELECT labels->>'mountpoint', value::INT FROM metrics WHERE value < 2000")).rows,
  ).toEqual(['/|1500']);
});

test.each([
  [20, 'Who are the shop users?', 20],
  [21, 'Who are the shop users?', 0],
  [20, 'Who are the users?', 0],
])('of %i lines, "%s" gets %i', async (lineCount, text, count) => {
  expect(
    (await open(`seq ${lineCount}`, { table: undefined }).ask({ kind: 'match', text })).records,
  ).toHaveLength(count);
});

test.each([
  ['shop_users', { format: 'columns', columns: { text: 'text' } }],
  ['lines', undefined],
] as const)('output with exit code 1 is a gap of %s until that code is declared', async (name, table) => {
  const sql = `SELECT text FROM ${name}`;
  const check = 'echo raid degraded; exit 1';
  const run = createCommandRunner('/', [1]);

  await expect(open(check, { table }).query(sql)).rejects.toThrow(/^(?!.*raid).*exit code 1/);
  expect(await open(check, { table, run }).query(sql)).toEqual({ rows: ['raid degraded'], gaps: [] });
  expect(await open('exit 1', { table }).query(sql)).toEqual({ rows: [], gaps: [] });
  await expect(open('echo denied >&2; exit 1', { table, run }).query(sql)).rejects.toThrow('code 1');
});

test('df keeps its rows if one mount fails, and only its owner gets the message', async () => {
  const table = { format: 'columns', skipLines: 1, columns: { mount: 'text' } } as const;
  const source = open('', { words: ['df', '--output=target', '/', '/no-such-mount'], table });
  expect(await source.query('FROM shop_users')).toEqual({
    rows: ['/'],
    gaps: [{ severity: 'unread', text: expect.not.stringContaining('no-such-mount') }],
  });
});

test.each([
  ['tank/My Files 1024 44 96% /srv/files', true],
  ['tank 1024 44 96% /srv/my files', false],
  ['tank unknown 44 96% /srv/my files', false],
])('the cells of "%s" have shifted: %s', async (line, isShifted) => {
  const columns = {
    device: 'text',
    size: 'integer',
    free: 'integer',
    used: 'integer',
    mount: 'text',
  } as const;
  const source = open(`echo '${line}'`, { table: { format: 'columns', columns } });
  const { gaps } = await source.query('SELECT mount FROM shop_users WHERE used > 90');
  expect(gaps.map(({ severity }) => severity)).toEqual(isShifted ? ['unread'] : []);
});
