/** A complete result over `requests` equals what the clients of real servers saw. */
import { appendFileSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { compileLogFormat } from '../../../apps/sources/kinds/log/requests/compile-format.ts';
import { bitOf, fields } from '../../../apps/sources/kinds/log/requests/fields.ts';
import { createRequestReader } from '../../../apps/sources/kinds/log/requests/request-reader.ts';
import { fieldsOf } from '../../../protocol/fields-of.ts';
import { lacksData } from '../../../protocol/sources/index.ts';
import { formatCount, judgeFormats } from './generated-formats.ts';
import { makeFolder, openLocalShare } from './local-share.ts';
import { hasWebServers, loadCount, sendLoad, serverNames } from './web-servers.ts';

type Sent = Awaited<ReturnType<typeof sendLoad>>;

const samples = join(import.meta.dirname, 'access-logs');
const readSample = (name: string) => readFileSync(join(samples, `${name}.txt`), 'utf8');
const project = (sent: Sent, columns: string) =>
  sent.map((record) =>
    columns
      .split(', ')
      .map((name) => fieldsOf(record)[name])
      .join('|'),
  );
const seed = Number(process.env.AMPMESH_TEST_SEED ?? 1);

describe.skipIf(!hasWebServers && !process.env.CI)('real servers', () => {
  test.each(serverNames)('the standard log of %s is right, and its error log adds nothing', async (name) => {
    const logs = makeFolder();
    const sent = await sendLoad(name, logs);
    const { query } = openLocalShare(logs, ['logs']);
    const columns = `client, method, path, query, status${name === 'haproxy' ? '' : ', bytes, referer, agent'}`;

    const { rows, gaps } = await query(`SELECT ${columns} FROM requests`);
    expect(rows?.sort()).toEqual(project(sent, columns).sort());
    expect(gaps).toEqual([]);
    expect(await query('SELECT count(duration) FROM requests WHERE duration < 30')).toMatchObject(
      ['caddy', 'haproxy'].includes(name)
        ? { rows: [`${loadCount}`], gaps: [] }
        : { rows: ['0'], gaps: [{ severity: 'assumed' }] },
    );
  });

  test.each([seed, seed + 1])(
    'a log_format of seed %i is right or reported, and right once declared',
    async (own) => {
      const judged = await judgeFormats(own);
      const read = judged.filter(({ verdict, isDeclared }) => verdict === 'read' && !isDeclared);
      expect(judged.filter(({ verdict }) => verdict === 'wrong')).toEqual([]);
      expect(read.length).toBeGreaterThan(formatCount / 5);
    },
  );

  test('an unknown LogFormat is a gap until its owner declares it', async () => {
    const logFormats = [String.raw`%{%Y-%m-%d %T}t %D %B %>s %m %U%q %a \"%{User-agent}i\"`];
    const logs = makeFolder();
    const sent = await sendLoad('apache', logs, logFormats);
    const columns = 'client, method, path, query, status, bytes, agent';
    const sql = `SELECT ${columns} FROM requests WHERE duration < 30 ORDER BY line`;
    const exclude = ['access.log'];

    expect((await openLocalShare(logs, ['logs'], { exclude }).query(sql)).gaps).toEqual([
      { severity: 'unread', text: expect.stringMatching(/^0\.log: 30 .*--log-format/) },
    ]);
    expect(await openLocalShare(logs, ['logs'], { exclude, logFormats }).query(sql)).toEqual({
      rows: project(sent, columns),
      gaps: [],
    });
  });
});

test('the usual formats are counted, and a field is true or null', async () => {
  const names = readdirSync(samples).map((file) => file.replace('.txt', ''));
  const { query } = openLocalShare(
    makeFolder(Object.fromEntries(names.map((name) => [`${name}.log`, readSample(name)]))),
    ['logs'],
  );

  const counted = await query('SELECT count(*), count_if(status = 500) FROM requests GROUP BY file');
  expect(counted.rows).toEqual(names.map(() => '4|1'));
  expect(counted.gaps.filter(lacksData)).toEqual([]);

  const { rows, gaps } = await query(
    "SELECT file, client, username, bytes, duration FROM requests WHERE path = '/ok/2' ORDER BY file",
  );
  expect(rows).toEqual([
    'alb.log|203.0.113.2||10|',
    'caddy.log|127.0.0.1||10|0.008073367',
    'combined.log|127.0.0.1||10|',
    'cri-django.log|||10|',
    'envoy.log|203.0.113.2||10|0.004',
    'forwarded.log|203.0.113.2||10|',
    'haproxy.log|127.0.0.1||133|0.008',
    'iis.log|203.0.113.2|||0.015',
    'nginx-duration.log|127.0.0.1||10|',
    'nginx-host.log|127.0.0.1||10|',
    'nginx-json.log|127.0.0.1||10|',
    'nginx-short.log||||',
    'nginx-status-first.log|127.0.0.1||10|',
    'user-with-space.log|203.0.113.2|Ann Lee|10|',
    'uvicorn.log|203.0.113.2|||',
  ]);
  expect(gaps).toContainEqual({ severity: 'assumed', text: expect.stringContaining('bytes') });
});

test.each([
  ['[GIN] 2026/03/09 - 08:00:00 | 503 |    1.5s |       192.0.2.1 | GET      "/a"'],
  [
    '192.0.2.1 - - [09/Mar/2026:08:00:00 +0000] "GET /a HTTP/1.1" 503 9 "-" "-" 7 "web@docker" "http://x" 1500ms',
  ],
  [
    '192.0.2.1 - - [09/Mar/2026:08:00:00 +0000] "GET /a HTTP/1.1" 503 9 "-" "c" 81 1.500 [shop-80] [] x 9 0.1 503 f',
  ],
  [
    '{"req":{"method":"GET","url":"/a","remoteAddress":"192.0.2.1"},"res":{"statusCode":503},"responseTime":1500}',
  ],
  [
    '{"ClientHost":"192.0.2.1","DownstreamStatus":503,"Duration":1500000000,"RequestMethod":"GET","RequestPath":"/a"}',
  ],
  ['level=info remote_addr=192.0.2.1:5012 method=GET path="/a" status=503 duration=1.5s'],
  ['remote_addr:192.0.2.1\treq:GET /a HTTP/1.1\tstatus:503\treqtime:1.5'],
])('the duration of %s is in seconds', (line) => {
  const [client, , , path, , status, , , , duration] = createRequestReader({ file: 'a.log' }).read(
    line,
  )!.values;
  expect([client, path, status, Number(duration)]).toEqual(['192.0.2.1', '/a', '503', 1.5]);
});

test.each([
  ['', ' "203.0.113.7, 10.0.0.1"', []],
  ['', ' 0.012 10.0.0.2:80 rt=0.012 uct="0.001" id=7', []],
  ['Mar  9 08:00:00 web1 nginx[7]: shop.example:443 ', '', []],
  ['2026-03-09T08:00:00Z stdout F ', ' "-"', []],
  ['ann ', '', ['username']],
  ['192.0.2.9 ', '', ['client', 'username']],
  ['', ' 5120', ['username', 'bytes']],
  ['', ' 5120 "-" "-" http', ['username', 'bytes', 'agent']],
  ['', ' 502', ['username', 'status', 'bytes']],
  ['', ' "curl/8"', ['agent']],
  ['', ' "https://shop.example/"', ['referer', 'agent']],
])('between "%s" and "%s", a combined line leaves %j in doubt', (start, end, expected) => {
  const line = `${start}192.0.2.1 - - [09/Mar/2026:08:00:00 +0000] "GET /a HTTP/1.1" 200 9 "-" "probe"${end}`;
  const doubted = fields.filter((field) => {
    const { read, counts } = createRequestReader(
      { file: 'a.log' },
      undefined,
      bitOf(field) | bitOf('status'),
    );
    // Only the wanted fields of a second line are read.
    read(readSample('combined').split('\n')[0]!);
    read(line);
    return field !== 'duration' && counts.unknownFields & bitOf(field);
  });
  expect(doubted).toEqual(expected);
});

test('lines that follow a change of format are counted, or are a gap', async () => {
  const folder = makeFolder({ 'web.log': readSample('combined') + readSample('nginx-duration') });
  const { query } = openLocalShare(folder, ['logs']);
  expect(await query('SELECT count(*) FROM requests')).toEqual({ rows: ['8'], gaps: [] });

  appendFileSync(join(folder, 'web.log'), '500;/cart;GET\n');
  expect(await query('SELECT count(*) FROM requests')).toMatchObject({
    rows: ['8'],
    gaps: [{ severity: 'unread' }],
  });
});

test('duration changes neither SELECT * nor a query that has its own', async () => {
  const { query } = openLocalShare(
    makeFolder({ 'web.log': readSample('iis'), 'plans.csv': 'name,duration\na,7\n' }),
    ['logs'],
  );
  expect((await query('SELECT count(*) FROM (DESCRIBE requests)')).rows).toEqual(['16']);
  expect((await query('SELECT status duration FROM requests WHERE duration = 500')).rows).toEqual(['500']);
  expect((await query('SELECT max(duration) FROM requests, plans')).rows).toEqual(['7']);
  expect((await query('SELECT max(duration) duration FROM requests')).rows).toEqual(['0.015']);
});

test('units are converted, and num says that it drops them', async () => {
  const lines = [
    '850µs size=900B rows=950',
    '12.5ms size=2KB rows=1,200',
    '1m30s size=1GiB rows=3',
    '7 size=1,200B',
  ];
  const log = lines.map((rest) => `time=2026-03-09T08:00:00Z n=5 took=${rest}\n`).join('');
  const { query } = openLocalShare(makeFolder({ 'job.log': log }), ['logs']);

  expect(await query("SELECT seconds(text, 'took'), bytes(text, 'size') FROM lines ORDER BY line")).toEqual({
    rows: ['0.00085|900.0', '0.0125|2000.0', '90.0|1073741824.0', '|'],
    gaps: [],
  });
  expect((await query("SELECT seconds('1h 2min'), bytes('2K'), seconds('3 months')")).rows).toEqual([
    '3720.0|2048.0|',
  ]);
  expect(
    (await query("SELECT num(text, 'took'), num(text, 'rows'), num(text, 'n') FROM lines")).gaps,
  ).toEqual([
    { severity: 'unread', text: expect.stringContaining('1,200') },
    { severity: 'assumed', text: expect.stringContaining('1m30s') },
  ]);
});

test('one late value that num misreads makes a sum incomplete', async () => {
  const values = { a: '1,010.00', b: '1.010,00', c: '1 010', d: "1'010", e: '$5', f: '1.010.000' };
  const toLine = (fields: object) => `${JSON.stringify({ ts: '2026-03-09T08:00:00Z', n: 1.5, ...fields })}\n`;
  const log = toLine({ a: 1 }).repeat(2_500) + toLine(values);
  const { query } = openLocalShare(makeFolder({ 'pay.jsonl': log }), ['logs']);

  const sums = ['n', ...Object.keys(values)].map((name) => `sum(num(text, '${name}'))`);
  expect((await query(`SELECT ${sums} FROM lines`)).gaps).toEqual(
    Object.values(values).map((value) => ({ severity: 'unread', text: expect.stringContaining(value) })),
  );
});

test.each(['', 'combined', '$remote_addr "$request"', '$a$b $status', "log_format main '$status'"])(
  'the format "%s" is refused',
  (format) => expect(compileLogFormat(format)).toBeUndefined(),
);
