/**
 * Wrong results that release 0.2.0 reported as success. The tests use only the command line, so `AMPMESH_TEST_COMMAND`
 * can point them at that release, where each of them fails.
 */
import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, expect, test, vi } from 'vitest';
import type { NodeProcess } from '../../node/local/spawn-node.ts';
import { bin, spawnNode } from '../harness/command.ts';
import { openSharedVenv } from '../python/venv.ts';

const folder = mkdtempSync(join(tmpdir(), 'ampmesh-wrong-results-'));
const save = (name: string, content: string | Buffer) => writeFileSync(join(folder, name), content);
const read = (name: string) => readFileSync(join(folder, name), 'utf8');
const eventually = (check: () => unknown) => vi.waitFor(check, { timeout: 60_000, interval: 200 });
const children: ChildProcess[] = [];
let node: NodeProcess;

beforeAll(async () => {
  node = await spawnNode({ name: 'office', data: join(folder, 'node'), mesh: 'wrong-results' });
}, 120_000);
afterEach(() => {
  for (const child of children.splice(0)) child.kill('SIGKILL');
});
afterAll(async () => {
  await node.stop();
  rmSync(folder, { recursive: true });
});

function launch([program, ...args]: readonly string[], user = 'ann') {
  const env = {
    PATH: process.env.PATH!,
    HOME: folder,
    AMPMESH_HOME: join(folder, user),
    AMPMESH_NODE: node.agentUrl,
    AMPMESH_TOKEN: node.token,
    PYTHONPATH: join(import.meta.dirname, '../../python'),
  };
  const child = spawn(program!, args, { cwd: folder, env, stdio: ['ignore', 'pipe', 'ignore'] });
  children.push(child);
  const output = Promise.all([child.stdout.setEncoding('utf8').toArray(), once(child, 'close')]);
  return { child, output: output.then(([parts]) => parts.join('').trim()) };
}

const run = (args: readonly string[], user?: string) => launch([process.execPath, bin, ...args], user).output;
const ask = (question: string, ...flags: string[]) => run(['ask', question, ...flags]);
const untilListed = (can: string) => eventually(async () => expect(await run(['agents'])).toContain(can));

async function startAgent(name: string, can: string, ...flags: string[]): Promise<void> {
  void run(['agent', 'run', '--name', name, '--can', can, ...flags]);
  await untilListed(can);
}

async function startCoder(name: string) {
  const repo = join(folder, name);
  const git = (args: string) => String(execFileSync('git', args.split(' '), { cwd: repo })).trim();
  const commit = (file: string) => {
    writeFileSync(join(repo, file), 'text\n');
    git('add .');
    git('-c user.name=A -c user.email=a@a.invalid commit -qm change');
  };
  mkdirSync(repo);
  git('init -qb main');
  commit('old.txt');
  const program = `"${process.execPath}" "${join(import.meta.dirname, '../server/integrations/stand-in-coder.ts')}"`;
  await startAgent(name, `Changes code in ${name}`, '--acp', program, '--repo', repo);
  return { commit, head: () => git('rev-parse HEAD').slice(0, 7) };
}

test('a build that turned red is no longer reported as green', async () => {
  save('build', 'Yes');
  await startAgent('ci', 'Says whether the build is green', '--', 'sh', '-c', 'cat build');
  expect(await ask('Is the build green?')).toContain('Yes');
  save('build', 'No');
  expect(await ask('Is the build green?')).toContain('No');
});

test.each([
  ['stock', "Write down one sold tea in the shop's stock list"],
  ['bookings', 'Kannst du bitte die Räume für heute buchen und die Rechnungen senden?'],
])('a repeated order is carried out twice: %s', async (name, order) => {
  await startAgent(name, order.slice(0, 30), '--', 'sh', '-c', `echo x >> ${name}; echo Done`);
  await ask(order);
  await ask(order);
  expect(read(name)).toBe('x\nx\n');
});

test("one user does not get another's shared vacation balance", async () => {
  const question = 'Wie viele von meinen Urlaubstagen habe ich noch?';
  await startAgent('hr', 'Wie viele Urlaubstage', '--', 'cat', 'balance');
  save('balance', '12 Tage');
  expect(await ask(question, '--share')).toContain('12 Tage');
  save('balance', '3 Tage');
  expect(await run(['ask', question], 'bob')).toContain('3 Tage');
});

test('"that invoice" is the latest one', async () => {
  const script = `grep -o 'invoice [0-9][0-9]' > found && mv found latest; echo "About $(cat latest)"`;
  await startAgent('books', 'Who sent an invoice, when due', '--', 'sh', '-c', script);
  for (const question of ['Who sent invoice 58?', 'When is that invoice due?', 'Who sent invoice 77?']) {
    await ask(question);
  }
  expect(await ask('When is that invoice due?')).toContain('invoice 77');
});

test('a patch is made again after a new commit', async () => {
  const { commit, head } = await startCoder('shop');
  expect(await ask('Suggest code changes in shop')).toContain(head());
  commit('new.txt');
  expect(await ask('Suggest code changes in shop')).toContain(head());
});

test('`jobs cancel` reaches a coding agent and withdraws its approval', async () => {
  await startCoder('site');
  const id = await ask('Change code in site: delete old.txt', '--detach', '--agent', 'site-0');
  await eventually(async () => expect(await run(['approvals'])).toContain('old.txt'));
  await run(['jobs', 'cancel', id]);
  await eventually(() => expect(existsSync(join(folder, 'session-cancelled'))).toBe(true));
  await eventually(async () => expect(await run(['approvals'])).not.toContain('old.txt'));
});

test('a Python agent finishes its task after SIGTERM', async () => {
  save(
    'payer.py',
    `import asyncio, os, pathlib, signal
from ampmesh import Agent, Task
agent = Agent("payer")
@agent.can("Pays salaries")
async def pay(task: Task) -> str:
    os.kill(os.getpid(), signal.SIGTERM)
    await asyncio.sleep(1)
    pathlib.Path("paid").write_text("once")
    return "Paid"
agent.run()
`,
  );
  const payer = launch([(await openSharedVenv()).python, '-B', 'payer.py']);
  await untilListed('Pays salaries');
  void ask('Pay salaries');
  await payer.output;
  expect(existsSync(join(folder, 'paid'))).toBe(true);
});

test('`--timeout` takes the durations that workflows take', async () => {
  await startAgent('greeter', 'Greets visitors', '--', 'echo', 'Hello');
  expect(await ask('Greet visitors', '--timeout', '120s')).toContain('Hello');
});

test('AMPMESH_HOME moves the default data folder', async () => {
  expect(await run(['config', 'show'])).toContain(join(folder, 'ann/node'));
});

test.each([
  ['Windows-1252', Buffer.from('name: büro\n', 'latin1')],
  ['a Markdown fence', '```yaml\nname: büro\n```\n'],
  ['a no-break space', 'name:\u00a0büro\n'],
])('settings with %s read like clean ones', async (_, content) => {
  save('settings.yaml', content);
  expect(await run(['config', 'show', '--config', 'settings.yaml'])).toContain('büro');
});

test('an agent file with decomposed accents joins under its name', async () => {
  save(
    'office.yaml',
    'name: büro\ncan: Files invoices\nmodel: { url: http://127.0.0.1:1/v1, name: q }\n'.normalize('NFD'),
  );
  const agent = run(['agent', 'run', 'office.yaml']);
  await Promise.race([agent, untilListed('Files invoices')]);
  expect(await run(['agents'])).toContain('büro-0');
});

test('a task list in Windows-1252 is accepted', async () => {
  save('tasks.txt', Buffer.from('Grüner Tee\r\nSchwarzer Tee\r\n', 'latin1'));
  void run(['queue', 'serve', 'teas', '--', 'cat']);
  expect(await run(['queue', 'add', 'teas', '--from', 'tasks.txt', '--wait'])).toContain('Grüner Tee');
});

test('`flow check` reports a text that "#" cuts', async () => {
  save('close.yaml', 'steps:\n  close:\n    ask: Close ticket #4711 now\n');
  expect(await run(['flow', 'check', 'close.yaml'])).toContain('#4711');
});
