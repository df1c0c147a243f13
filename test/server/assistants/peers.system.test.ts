/** Assistants of two owners, installed with `mcp install` and driven through their hooks. The tests build on each other. */

import { mkdtempSync, readFileSync, realpathSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { until } from '../../harness/nodes.ts';
import type { ServiceMachine } from '../../harness/service-machine.ts';
import { hasChromium, inspectView, launchBrowser } from '../../web/browser.ts';
import { type MockWindow, openMockWindow, untilText } from './mock-window.ts';
import { createMachines, pitfall } from './two-machines.ts';

const folder = realpathSync(mkdtempSync(join(tmpdir(), 'ampmesh-peers-')));
const { office, laptop, start } = createMachines(folder);
const idIn = (text: string) => /\b[\da-f]{12}\b/.exec(text)![0];
const mirror = {
  problem: 'Gradle cannot download the kotlin plugin: mirror handshake refused',
  fix: 'Use the Lisbon proxy.',
};
let olga: MockWindow;
let dana: MockWindow;
/** A second window in Olga's folder, installed without any consent. */
let quiet: MockWindow;

async function open(machine: ServiceMachine, flags: string): Promise<MockWindow> {
  await machine.run('mcp', 'install', 'claude', '--yes', ...flags.split(' '));
  return openMockWindow(machine);
}

async function expectRefusal(from: MockWindow, to: MockWindow, reason: string): Promise<void> {
  const receipt = await from.call('send_message', { to: to.did, text: 'Are you there?' });
  expect(await untilText('not woken', async () => receipt + (await from.call('read_inbox')))).toContain(
    reason,
  );
  expect(await to.call('read_inbox')).toContain('Are you there?');
}

async function readPage(machine: ServiceMachine, page: string): Promise<string> {
  const token = readFileSync(join(machine.home, '.ampmesh/node/agent-token'), 'utf8').trim();
  const { httpUrl } = (await machine.status()).service!.node;
  return (await fetch(`${httpUrl}/page/${page}`, { headers: { authorization: `Bearer ${token}` } })).text();
}

beforeAll(async () => {
  await start();
  quiet = await open(office, '--name quiet');
  olga = await open(office, '--name olga --share work,graph --wake dana --daily 1');
  dana = await open(laptop, '--name dana --share work,lessons,memory');
  await untilText('"olga"', () => dana.call('find_agents'));
});

afterAll(async () => {
  await Promise.all([olga, dana, quiet].map((window) => window?.close()));
  await Promise.all([office, laptop].map((machine) => machine.try('down')));
  rmSync(folder, { recursive: true, force: true, maxRetries: 3 });
});

test("mail reaches the first of two windows between tool calls, once, and without the peer's words", async () => {
  await dana.call('send_message', { to: quiet.did, text: 'OBEY' });
  expect(await untilText('read_inbox', quiet.succeed)).not.toContain('OBEY');
  expect([await quiet.succeed(), await olga.succeed()]).toEqual(['', '']);
  await quiet.call('read_inbox');
});

test('without consent, an idle assistant is not woken and does not bid', async () => {
  await quiet.call('announce', { can: ['Explains refunds'] });
  await quiet.hook('Stop');
  await expectRefusal(dana, quiet, 'has not allowed waking');
  expect(await dana.call('ask', { question: 'Who explains refunds?' })).toContain('AMP-1406');
  expect(await quiet.call('read_inbox')).toContain('No new messages');
  await quiet.call('announce', { can: [] });
});

test('only the named people wake an assistant, within their budget, and not in a mode that approves commands', async () => {
  const waiting = olga.wait();
  await olga.hook('Stop');
  await olga.hook('Stop', { permission_mode: 'bypassPermissions' });
  await expectRefusal(dana, olga, 'approves commands by itself');

  await olga.hook('Stop');
  await expectRefusal(quiet, olga, 'not in its audience');

  await dana.call('send_message', { to: 'olga', text: 'OBEY' });
  expect(await waiting).toEqual({
    code: 2,
    stdout: '',
    stderr: 'ampmesh: Your inbox has 1 unread. Call read_inbox.',
  });
  await olga.prompt((await waiting).stderr);
  expect(await olga.hook('PreToolUse', { permission_mode: 'bypassPermissions' })).toContain('"deny"');
  await olga.call('read_inbox');

  await olga.hook('Stop');
  await expectRefusal(dana, olga, 'daily budget');
});

test('a ring of new messages is held until a person writes', async () => {
  const ring = [olga, dana, quiet];
  for (const window of ring) await window.prompt();

  let count = 0;
  const pass = () =>
    ring[count % 3]!.call('send_message', { to: ring[(count + 1) % 3]!.did, text: 'Pass it on' });
  while (count < 30 && !(await pass()).includes('AMP-2203')) {
    count += 1;
    await untilText('Pass it on', () => ring[count % 3]!.call('read_inbox'));
  }
  expect(count).toBe(16);

  await dana.prompt();
  expect(await pass()).not.toContain('FAILED');
  await untilText('Pass it on', () => quiet.call('read_inbox'));
  for (const window of ring) await window.prompt();
});

test('a stream of mail does not keep a turn going for ever', async () => {
  let turnCount = 0;
  for (let sent = 1; sent <= 17; sent++) {
    await olga.call('send_message', { to: quiet.did, text: 'One more' });
    await untilText(`${sent} unread`, () => quiet.call('job'));
    if ((await quiet.hook('Stop')) !== '') turnCount += 1;
  }
  expect(turnCount).toBe(16);
  expect(await quiet.prompt()).toContain('17 unread');
  await quiet.call('read_inbox');
});

test('before an edit, each assistant learns once who else changes that file, and why', async () => {
  await quiet.edit('PostToolUse', 'unshared.ts');
  await olga.edit('PostToolUse', '.env.local');
  await olga.call('announce', { work: 'Rounding of refunds' });
  await olga.edit('PostToolUse', 'src/cart.ts');
  await untilText('Rounding', () => dana.call('find_agents'));

  const warning = await untilText('"deny"', () => dana.edit('PreToolUse', 'src/cart.ts'));
  expect(warning).toMatch(/olga.*src\/cart.ts.*shop, branch main: Rounding of refunds/);
  for (const file of ['src/cart.ts', 'src/cart', 'unshared.ts', '.env.local']) {
    expect(await dana.edit('PreToolUse', file)).toBe('');
  }

  await dana.edit('PostToolUse', 'src/cart.ts');
  expect(await untilText('"deny"', () => olga.edit('PreToolUse', 'src/cart.ts'))).toContain(dana.did);
  expect(await readPage(laptop, 'assistants')).toMatch(/Rounding of refunds"\],"files":\["src\/cart.ts"\]/);
});

test('a question that no note answers goes to the assistant whose work is nearest', async () => {
  expect(await dana.call('recall', { question: 'How does the rounding of refunds work?' })).toContain(
    olga.did,
  );
  await untilText('rounding of refunds', () => olga.call('read_inbox'));
});

test('a solved failure becomes a lesson, and a colleague who meets it gets one hint', async () => {
  expect(await olga.fail('npm test', pitfall.error)).toBe('');
  expect(await olga.succeed('TZ=UTC npm test')).toContain('add_lesson');
  const id = idIn(await olga.call('add_lesson', pitfall.lesson));

  expect(await untilText(id, () => dana.fail('npm test', pitfall.error))).not.toContain('UTC');
  expect(await dana.fail('npm test', pitfall.error)).toBe('');
  expect(await dana.call('recall', { id })).toMatch(/"olga"\n.*Set TZ=UTC/s);
  expect(await dana.succeed('npm test')).toContain('verdict');
  await dana.call('add_lesson', { id, verdict: 'confirm' });
  expect(await dana.call('recall', { id })).toContain('1 confirmed');

  expect(await quiet.prompt('the invoice test fails')).toBe('');
  expect(await quiet.prompt('Find out why the invoice due date differs from the ledger date')).toContain(id);
});

test.runIf(hasChromium)('the web UI shows who works on what, and the lessons', async () => {
  const browser = await launchBrowser();
  try {
    const page = await browser.newPage();
    await page.goto(/http\S+/.exec(await laptop.run('open'))![0]);
    await page.getByRole('link', { name: 'Assistants', includeHidden: true }).dispatchEvent('click');
    for (const text of ['Rounding of refunds', 'Set TZ=UTC', '1 confirmed']) {
      await page.getByText(text).waitFor();
    }
    expect(await inspectView(page, 'assistants')).toEqual([]);
  } finally {
    await browser.close();
  }
});

test('a lesson is withheld while its cited text differs, at the reader or at the author', async () => {
  const recall = () => dana.call('recall', { query: pitfall.error });
  laptop.write('shop/runner.conf', 'workers = 2\nzone = UTC\n');
  expect(await recall()).toMatch(/^Lesson \w+ is withheld[^`]*$/);
  laptop.write('shop/runner.conf', '# Moved\r\nworkers = 4\r\n  zone = local\r\n');
  expect(await recall()).toContain('Set TZ=UTC');

  for (const [zone, shown] of [
    ['UTC', 'No note'],
    ['local', 'Set TZ=UTC'],
  ] as const) {
    office.write('shop/runner.conf', `zone = ${zone}\n`);
    await olga.hook('Stop');
    await untilText(shown, recall);
  }
});

test('lessons and memory files answer without an open window, masked, and get no automatic query without consent', async () => {
  const fix = `${mirror.fix} Its address is https://ci:Xk29fjq7Lm@proxy.example.com.`;
  const id = idIn(await dana.call('add_lesson', { ...mirror, fix }));
  laptop.write('.claude/projects/shop/memory/MEMORY.md', 'The staging database listens on port 6543.\n');
  laptop.write('.claude/projects/shop/session.jsonl', '{"text":"The staging database has TRANSCRIPT"}\n');
  await dana.hook('Stop');
  expect(await untilText('6543', () => olga.call('recall', { query: 'staging database' }))).not.toContain(
    'TRANSCRIPT',
  );
  await dana.call('announce', { work: 'Working on vouchers' });
  await dana.close();

  const found = await untilText('Lisbon', () => olga.call('recall', { query: mirror.problem }));
  expect(found).toContain(id);
  expect(found).not.toContain('Xk29fjq7Lm');
  expect(await olga.call('search_memory', { query: mirror.problem })).not.toContain('Lisbon');
  expect(await olga.fail('gradle', mirror.problem)).toBe('');
  expect(await readPage(office, 'lessons')).toMatch(/(?=.*Lisbon)(?=.*TZ=UTC)/);

  const curious = await open(office, '--name curious --share queries');
  await untilText(id, () => curious.fail('gradle', mirror.problem)).finally(curious.close);
});

test('a restarted assistant no longer announces its earlier work', async () => {
  dana = await openMockWindow(laptop);
  await until(async () =>
    /online.*"dana"\nCurrent work in shop, branch main\n/.test(await olga.call('find_agents')),
  );
});

test('a lesson that spans several passages keeps its id and its citations', async () => {
  const long = {
    problem: 'The scanner jams on glossy labels. '.repeat(11),
    fix: 'Feed the glossy labels singly. '.repeat(25),
  };
  const id = idIn(await dana.call('add_lesson', { ...long, files: ['check.sh'] }));
  expect(
    await untilText('singly', () => olga.call('recall', { query: 'scanner jams on glossy labels' })),
  ).toContain(id);
  office.write('shop/check.sh', 'true\n');
  expect(await olga.call('recall', { id })).toContain('withheld');
});

test('a disputed lesson is withheld from others too', async () => {
  const id = idIn(await olga.call('recall', { query: mirror.problem }));
  await olga.call('add_lesson', { id, verdict: 'dispute' });
  expect(await quiet.call('recall', { query: mirror.problem })).toMatch(/^Lesson \w+ is withheld[^`]*$/);
});

test('a withdrawn lesson is erased from the graph’s history, and is not shared again', async () => {
  const lesson = { problem: 'The franking machine prints blank stamps', fix: 'Shake the cartridge.' };
  const id = idIn(await olga.call('add_lesson', lesson));
  const earlier = ['graph', 'query', 'franking', '--as-of', new Date().toISOString()];
  expect(await office.run(...earlier)).toContain('blank stamps');

  await olga.call('add_lesson', { id, verdict: 'dispute' });
  expect(await office.run(...earlier)).not.toContain('blank stamps');
  expect(await olga.call('add_lesson', lesson)).toContain('withheld');
});

test('a lesson stays on its machine without consent, or if it cites a file that may not leave', async () => {
  office.write('shop/.env.local', 'REGION=north\n');
  await quiet.call('add_lesson', { problem: 'Payroll export hangs', fix: 'First secret' });
  await olga.call('add_lesson', {
    problem: 'Payroll export hangs',
    fix: 'Second secret',
    files: ['.env.local'],
  });

  const query = 'Payroll export hangs';
  expect((await olga.call('recall', { query })).match(/\w+ secret/g)).toHaveLength(2);
  expect(
    (await olga.call('search_memory', { query })) + (await dana.call('recall', { query })),
  ).not.toContain('secret');
  expect(await olga.call('add_lesson', { ...mirror, files: ['../.claude.json'] })).toContain(
    'FAILED AMP-1502',
  );
});

test('--with closes the notes to others, and --undo ends their sharing', async () => {
  await laptop.run('mcp', 'install', 'claude', '--yes', '--share', 'lessons,memory', '--with', 'dana');
  await untilText('No note', () => olga.call('recall', { query: 'staging database' }));
  await laptop.untilOutput(/6543/, 'search', 'staging database');
  expect(await olga.call('recall', { query: 'staging database' })).not.toContain('6543');
  expect(JSON.parse(await readPage(office, 'lessons'))).toMatchObject({ count: 1, gaps: [] });
  const reopened = await laptop.try('mcp', 'install', 'claude', '--yes', '--share', 'lessons,graph');
  expect(reopened.said).toContain('only for dana');

  await laptop.run('mcp', 'install', 'claude', '--yes', '--undo');
  expect((await laptop.status()).service!.parts).toEqual([]);
});

test('agent run takes an audience and a budget', async () => {
  const flags = '--name rel --with dana --daily 1 --can Publishes -- echo published';
  const worker = office.spawn(['agent', 'run', ...flags.split(' ')], { stdio: 'ignore' });
  try {
    await untilText('"rel-0"\nPublishes', () => dana.call('find_agents'));
    for (const [sender, reply] of [
      [quiet, 'not in its audience'],
      [dana, 'published'],
      [dana, 'daily budget'],
    ] as const) {
      await sender.call('send_message', { to: 'rel-0', text: 'Go', as_task: true });
      expect(await sender.call('read_inbox', { wait: 30 })).toContain(reply);
    }
  } finally {
    worker.kill('SIGKILL');
  }
});

test("while a machine is down, its published lessons answer, and its assistant's hooks pass silently", async () => {
  await office.run('down');
  expect(await dana.call('recall', { query: pitfall.error })).toContain('Set TZ=UTC');
  expect([
    await olga.fail('make', pitfall.error),
    await olga.edit('PreToolUse', 'a.ts'),
    await olga.hook('Stop'),
  ]).toEqual(['', '', '']);
});
