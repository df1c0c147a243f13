/** The commands and programs of the guide to queries, on a service that release 0.7.0 has set up. All data is invented. */

import {
  appendFileSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { text } from 'node:stream/consumers';
import { parseArgsStringToArgv } from 'string-argv';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { readGuide } from '../../cli/guides.ts';
import { reservePort } from '../../harness/reserve-port.ts';
import { ownPortFlags, ServiceMachine } from '../../harness/service-machine.ts';
import { unpackRelease } from '../../package/unpack-release.ts';
import { openSharedVenv } from '../../python/venv.ts';

const folder = mkdtempSync(join(tmpdir(), 'ampmesh-query-'));
const office = new ServiceMachine(join(folder, 'office'));
const guide = readGuide('sources#query-all-machines');
const blocks = [...guide.matchAll(/^```(\w+)\n(.*?)^```$/gms)];
const commands = blocks
  .flatMap(([, kind, body]) => (kind === 'sh' ? body!.replaceAll('\\\n', '').trim().split('\n') : []))
  .map((line) => parseArgsStringToArgv(line.replace(/\s+#\s.*/, '')).slice(1));
const request = (status: number, seconds: number) =>
  `192.0.2.7 - ann [09/Mar/2026:08:00:00 +0000] "GET /items/${status} HTTP/1.1" ${status} 5 rt=${seconds}\n`;

beforeAll(() => {
  office.write('web/access.log', request(200, 0.1) + request(500, 1.7));
  office.write('web/app.log', '2026-03-09T08:00:00Z INFO ready\n2026-03-09T08:00:01Z ERROR pool exhausted\n');
  office.write('pay/wages.csv', 'login,cents\nann,471100\n');
  mkdirSync(join(office.home, 'shop'));
  const db = new DatabaseSync(join(office.home, 'shop/shop.db'));
  db.exec("CREATE TABLE customers AS SELECT 'ann' AS login, 'Ghana' AS country");
  db.close();
});

afterAll(async () => {
  await office.try('down');
  rmSync(folder, { recursive: true, force: true, maxRetries: 3 });
});

test('a service of 0.7.0 keeps its audiences, and its database answers SQL only after consent', async () => {
  const old = new ServiceMachine(office.home);
  old.command = unpackRelease('0.7.0', join(folder, 'release'));
  // `--tail` reconnects to the address that it had, so the port must survive a restart.
  const { port } = await reservePort();
  await old.run('up', '--name', 'office', ...(await ownPortFlags()).with(-1, `port=${port}`));
  const people = { ida: new ServiceMachine(office.home), bo: new ServiceMachine(office.home) };
  for (const [name, person] of Object.entries(people)) {
    person.env.AMPMESH_TOKEN = (await old.run('people', 'add', name)).trim();
  }
  await old.run('add', 'pay', '--with', 'ida,bo');
  await old.run('add', 'shop');
  await old.run('access', 'set', 'pay', '--with', 'ida');
  await old.untilPart('shop', ({ summary }) => summary);

  await old.run('down');
  await office.run('up');
  await people.ida.untilOutput(/471100/, 'query', 'FROM wages');
  expect(readFileSync(join(office.home, '.ampmesh/service.yaml'), 'utf8')).toMatch(/\bbo\b/);
  expect((await people.bo.try('query', 'FROM wages')).said).not.toContain('471100');
  expect((await office.try('query', 'FROM wages')).said).not.toContain('471100');
  await office.run('access', 'set', '--team');
  expect((await office.try('query', 'FROM wages')).said).toContain('471100');

  await office.untilPart('shop', ({ summary }) => summary);
  const refused = await office.try('query', 'FROM customers');
  expect(refused).toMatchObject({ code: 1, out: '', said: expect.stringContaining('--include queries') });
  await office.run('add', 'shop', '--include', 'queries');
  await office.untilOutput(
    /^machine,source,login,country\noffice,\S+,ann,Ghana$/m,
    'query',
    'FROM customers',
    '--csv',
  );
});

test('each command of the guide works, and --tail continues through a restart and a rotation', async () => {
  await office.run('add', 'web', '--open');
  await office.untilPart('web', ({ summary }) => summary);
  const expected = [
    /customers\(login, country\)/,
    /192.0.2.7\W+2/,
    /items\/N\W+1.7/,
    /Ghana\W+1/,
    /web\W+1\b/,
    /-1- .*:2: /s,
    /rt=1.7/,
    /:2: .*pool/,
  ];
  expect(commands).toHaveLength(expected.length + 1);
  for (const [at, pattern] of expected.entries()) expect(await office.run(...commands[at]!)).toMatch(pattern);

  const tail = office.spawn(commands.at(-1)!);
  onTestFinished(() => void tail.kill());
  let output = '';
  for (const stream of [tail.stdout!, tail.stderr!]) {
    stream.on('data', (chunk) => {
      output += chunk;
    });
  }
  await expect.poll(() => output).toContain('1 of 1 machine');

  await office.run('down');
  const log = join(office.home, 'web/app.log');
  appendFileSync(log, '2026-03-09T08:00:02Z ERROR before\n');
  renameSync(log, `${log}.1`);
  appendFileSync(log, '2026-03-09T08:00:03Z INFO quiet\n2026-03-09T08:00:04Z FATAL after\n');
  await office.run('up');
  await expect
    .poll(() => output.match(/(?:INFO|ERROR|FATAL) \w+/g) ?? output)
    .toEqual(['ERROR before', 'FATAL after']);
});

test('Python joins the tables of the guide’s two sources in code', async () => {
  const venv = await openSharedVenv();
  symlinkSync(venv.folder, join(office.home, '.venv'));
  await office.run('add', office.write('billing.ts', blocks.at(-2)![2]!));
  await office.run('add', office.write('racks.py', blocks.at(-1)![2]!));
  await office.untilOutput(/costs\(.*racks\(/s, 'query');

  const program = `
import asyncio
from ampmesh import Agent
sql = {"c": "FROM costs", "r": "FROM racks"}
print(asyncio.run(Agent("asker").sources.query(sql, merge="SELECT cents, slot FROM c JOIN r USING (host)"))["rows"])
whole = "SELECT cents, slot FROM costs JOIN racks USING (host)"
print(asyncio.run(Agent("asker").sources.query(whole, whole=True))["rows"])`;
  const child = office.spawnProgram([venv.python, '-c', program]);
  expect(await Promise.all([text(child.stdout!), text(child.stderr!)])).toEqual([
    '[[4200, 17]]\n'.repeat(2),
    '',
  ]);
});
