/** What must not arrive beside a chain. All data is invented and model-written. */

import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { gzipSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { makeOutFolder } from '../../../apps/host/out-folder.ts';
import { writeFiles } from '../documents/owners.ts';
import { startSourceMesh, time } from './source-mesh.ts';

function runGit(cwd: string, ...words: string[]): string {
  const author = ['-c', 'user.name=A', '-c', 'user.email=a@example.com'];
  return execFileSync('git', [...author, ...words], { cwd, stdio: 'pipe', encoding: 'utf8' });
}

function commitAll(cwd: string, subject: string): void {
  for (const words of [['init'], ['add', '.'], ['commit', '-m', subject]]) runGit(cwd, ...words);
}

test('a host without a digit links two notes, other list items lead nowhere, and a miss is admitted', async () => {
  const { share, ask } = await startSourceMesh();
  await share('notes', {
    'export.md': 'The nightly export stalls when it writes to vault.corp.example.',
    'order.md': 'The order ord-58213 did fail.',
    'todo.md': '- The invoice page shows a 500, request req-7f3a91.\n- Renew TLS in February.\n- Buy milk\n',
  });
  await share('wiki', {
    'a.md': 'We retired vault.corp.example last week.',
    'b.md': 'TLS came in February.',
  });
  expect((await ask('Why does the nightly export stall?')).facts).toContain('We retired');

  await share('logs', { 'app.log': `${time(0)} ERROR req-7f3a91 TypeError\n` });
  const chain = await ask('Why does the invoice page show a 500?');
  expect(chain.text.match(/(?<=^Source: )\w+/gm)).toEqual(['notes', 'logs']);
  expect(chain.text).toContain('ampmesh query');

  const missed = await ask('Why did the order ord-99120 fail?').then(({ text }) => text, String);
  expect(missed).toMatch(/No source covers.*mentions ord-99120/);
  expect(missed).not.toContain('ord-58213');
});

test('beside a repository, an answer and an LLM’s first prompt have only what the question needs', async () => {
  const { share, ask, folderOf, startLlm, prompts } = await startSourceMesh();
  const guides = ['a', 'b', 'c', 'd'].map((name) => [
    `guide-${name}.md`,
    `Guide ${name} of February: a page may show sessions, and needs TLS. Call res.redirect or cleanPath.`,
  ]);
  const cwd = writeFiles(folderOf('code'), {
    ...Object.fromEntries(guides),
    'lib/response.js': 'res.redirect = function (url) {\n  throw new TypeError(url);\n};\n',
    'path.go': 'func cleanPath(p string) string {\n  return p\n}\n',
    'router.go': 'route = cleanPath(prefix)\n',
  });
  commitAll(cwd, 'Be strict');
  await share('code', {}, { include: ['history', 'queries'] });
  await share('notes', {
    'todo.md': '- The invoice page shows a 500, request req-7f3a91.\n- Renew TLS in February.\n- Buy milk\n',
    'decisions.md': 'We keep sessions in signed cookies, not in Redis.',
  });
  await share('logs', {
    'app.log': `${time(0)} ERROR req-7f3a91\n    at redirect (/srv/express/lib/response.js:2:9)\n`,
  });
  const answer = (question: string) => ask(question).then(({ text }) => text, String);
  const listFiles = async (question: string) => (await answer(question)).match(/(?<=^Source: \w+: )[^,]+/gm);

  const invoice = 'Why does the invoice page show a 500?';
  expect.soft((await listFiles(invoice))?.slice(0, 3)).toEqual(['todo.md', 'app.log', 'lib/response.js']);
  expect
    .soft(await answer('Request req-7f3a91 has a stack trace. Which line throws, and which commit added it?'))
    .toMatch(/throw new TypeError.*\nlast changed in commit.*Be strict/);
  expect.soft(await listFiles('Why do we not keep sessions in Redis?')).toEqual(['decisions.md']);
  expect.soft((await listFiles('Where is res.redirect implemented?'))?.[0]).toBe('lib/response.js');
  expect.soft(await answer('Who calls cleanPath?')).toMatch(/router.go, line 1.*search --grep/s);
  expect.soft(await answer('Who last changed path.go?')).toContain('ampmesh query');
  for (const name of ['Kafka', 'computeShippingRate']) {
    const text = await answer(`Who uses ${name}?`);
    expect
      .soft(text)
      .toMatch(new RegExp(`AMP-1406 No source covers.*mentions ${name}.*Checked: code.*--since`, 'i'));
    expect.soft(text).not.toContain('agent');
  }

  await startLlm('clerk', { can: 'Answers questions' }, () => 'It throws [1].');
  await ask(invoice);
  expect(prompts[0]!.prompt).toMatch(/tables for query.*shows a 500.*throw new TypeError/s);
  expect(prompts[0]!.prompt).not.toContain('may show sessions');

  makeOutFolder(join(cwd, 'ampmesh-out'));
  writeFiles(join(cwd, 'ampmesh-out'), { 'answer.md': 'A quotation' });
  expect(runGit(cwd, 'status', '--porcelain')).toBe('');
});

test('an answer shows six items and counts the rest, and a log without a past shows its failures', async () => {
  const { share, ask } = await startSourceMesh();
  const steps = Array.from({ length: 8 }, (_, at) => [
    `${at}.log`,
    `${time(at)} ${at === 7 ? 'ERROR' : 'INFO'} hop-${at}1 called hop-${at + 1}1\n`,
  ]);
  await share('logs', Object.fromEntries(steps));

  const { text, team } = await ask('What happened to hop-01?');
  expect(team!.facts).toHaveLength(8);
  expect(text.match(/^Source: /gm)).toHaveLength(6);
  expect(text).toContain('Not shown: 2 further items');

  const [first] = (await ask('What changed?', { since: time(0) })).text.split('Source: ');
  expect(first).toContain('ERROR');
  expect(first).toContain('no earlier ones');
});

test('a window leads from a traceback to its commit, and not to the other requests of a client', async () => {
  const { share, ask, folderOf } = await startSourceMesh();
  const cwd = writeFiles(folderOf('code'), { 'tix/pricing.py': 'fee = seat["venue_fee"]\n' });
  commitAll(cwd, 'Simplify fee handling');
  await share('code', {}, { include: ['history'] });

  const seconds = Array.from({ length: 600 }, (_, at) => 3 * at);
  const hasFailed = (second: number) => second > 1_500 && second % 9 === 0;
  const toAccess = (second: number) =>
    `${time(second)} 192.0.2.${second % 67} "GET /book HTTP/1.1" ${hasFailed(second) ? 500 : 200}\n`;
  function toMessage(second: number): string {
    if (second === 0 || second === 3) return 'INFO starting release v2.13.4';
    if (second === 1_500) return 'INFO starting release v2.14.0';
    if (second === 30 || second === 1_497) return 'ERROR smtp timeout, will retry';
    if (!hasFailed(second)) return 'INFO served';
    return 'ERROR booking failed\nTraceback:\n  File "/srv/tix/pricing.py", line 1, in price\nKeyError: venue_fee';
  }
  await share('logs', {
    'access.log': seconds.map(toAccess).join(''),
    'app.log': seconds.map((second) => `${time(second)} ${toMessage(second)}\n`).join(''),
  });

  const { text } = await ask('What is wrong?', { since: time(1_440), until: time(1_800) });
  expect(text).toMatch(/KeyError.*v2\.14\.0.*Simplify fee handling/s);
  expect(text).not.toMatch(/Found through 192|smtp/);

  // Routine lines that have one word of the question come after the changes.
  const named = await ask('Why is serving broken?', { since: time(1_440), until: time(1_800) });
  expect(named.text.split('KeyError')[0]).not.toMatch(/```\n\S+ INFO served/);
  expect((await ask('How many requests returned 500?')).text).toMatch(/HTTP\/1.1" 500.*of 33 records/s);
});

test('a note hides no matching failure, one word answers no question, and unread files take one line', async () => {
  const { share, ask } = await startSourceMesh();
  await share('notes', {
    'shop.md': 'If checkout should fail in the morning, call Dana.',
    'spa.md': 'The sauna closes at eight.',
  });
  const log = `${time(0)} ERROR Internal Server Error: /checkout/\n`;
  await share(
    'logs',
    {
      'app.log': log,
      'old.log.gz': gzipSync(log),
      'a.journal': Buffer.alloc(64),
      'logs.tar': Buffer.alloc(1_024),
    },
    { include: [] },
  );

  const { text, team } = await ask('Why did checkout fail this morning?');
  expect(text).toMatch(/call Dana.*Internal Server Error.*--since/s);
  expect(text).toContain('Some data of logs was not read.');
  expect(text).not.toContain('a.journal');
  expect(team!.checked!.notices.join()).toContain('a.journal');
  expect(team!.checked!.notices.join()).toContain('--include logs');
  expect((await ask('Who built the sauna?')).text).toMatch(/^No source covers.*closes at eight/s);
});

test('a row leads to the rows that refer to it, and a name in free text to its row or note', async () => {
  const { share, ask, folderOf } = await startSourceMesh();
  const database = new DatabaseSync(join(writeFiles(folderOf('shop'), { 'app.db': '' }), 'app.db'));
  database.exec(`
    CREATE TABLE users (id INTEGER PRIMARY KEY, name TEXT);
    CREATE TABLE payments (user_id INTEGER, remark TEXT);
    CREATE TABLE bikes (id INTEGER PRIMARY KEY, colour TEXT);
    INSERT INTO users VALUES (1042, 'Marta Lind'), (7, 'tvasko');
    INSERT INTO payments VALUES (1042, 'first'), (1042, 'second'), (1043, 'third');
    INSERT INTO bikes VALUES (1042, 'green'), (8, 'mauve tandem on hire from Ardleigh Cycles');`);
  database.close();
  await share(
    'shop',
    { 'hire.md': 'Ardleigh Cycles close on Mondays.', 'post.md': 'A cron job sends the post.' },
    { include: ['databases'] },
  );
  await share('logs', { 'app.log': `${time(0)} WARN price list purged by tvasko via cron\n` });

  const { facts } = await ask('Why was Marta Lind charged twice?');
  expect(facts).toMatch(/Marta Lind.*first.*second/s);
  expect(facts).not.toMatch(/third|green/);

  expect((await ask('Who purged the price list?')).facts).toMatch(/via cron\nid=7 name=tvasko$/);
  expect((await ask('Where is the mauve tandem?')).facts).toContain('close on Mondays');
});
