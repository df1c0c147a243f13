/** A node of release 0.3.0 cannot be used to get around a private folder's rule. Everything runs as a user's command. */
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { globSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { writeFiles } from '../documents/owners.ts';
import { bin } from '../harness/command.ts';
import { nodesAsProcesses, until } from '../harness/nodes.ts';
import { type ModelServer, startModelServer } from '../models/model-server.ts';
import { unpackRelease } from '../package/unpack-release.ts';

type Release = 'old' | 'new';
/** A command of one release, on the node of one release. */
type Place = `${Release} on ${Release}`;

const mesh = nodesAsProcesses();
const commands = { old: join(mesh.folder, 'old/cli/ampmesh.js'), new: bin };
const secret = 'zq91000';
const question = 'What is the salary of Ida Berg?';
const children: ChildProcess[] = [];
let llm: ModelServer;
let dana: string;
let did: string;

/** All commands share one home folder, and so one DID. */
function commandOf(place: Place, args: readonly string[], token?: string) {
  const [release, node] = place.split(' on ') as [Release, Release];
  const { agentUrl, agentToken } = mesh.nodes[node === 'new' ? 0 : 1]!;
  const own = {
    AMPMESH_NODE: agentUrl,
    AMPMESH_TOKEN: token ?? agentToken,
    AMPMESH_HOME: join(mesh.folder, 'home'),
  };
  return [
    process.execPath,
    [commands[release], ...args],
    { cwd: mesh.folder, env: { ...process.env, ...own } },
  ] as const;
}

const run = (place: Place, args: readonly string[], token?: string) =>
  new Promise<{ code: unknown; stdout: string; text: string }>((resolve) =>
    execFile(...commandOf(place, args, token), (error, stdout, stderr) =>
      resolve({ code: error?.code ?? 0, stdout: stdout.trim(), text: stdout + stderr }),
    ),
  );
const operate = (...args: string[]) => run('new on new', args, mesh.nodes[0]!.token);
const start = (place: Place, ...args: string[]) => {
  const [program, all, options] = commandOf(place, args);
  children.push(spawn(program, all, { ...options, stdio: 'ignore' }));
};

beforeAll(async () => {
  unpackRelease('0.3.0', join(mesh.folder, 'old'));
  llm = await startModelServer({ scripts: { repeat: (prompt) => ({ text: JSON.stringify(prompt) }) } });
  const operator = await mesh.start();
  await mesh.start({ command: commands.old, flags: ['--operators', operator.did] });
  dana = (await operate('people', 'add', 'dana')).stdout;
  did = (await run('old on old', ['whoami'])).stdout;
  const agent = JSON.stringify({
    can: 'Answers questions about salaries',
    search: true,
    model: { url: llm.url, name: 'repeat' },
  });
  writeFiles(mesh.folder, {
    'payroll/salaries.md': `The salary of Ida Berg is ${secret} euros.`,
    'stranded/bonus.md': `The bonus of Ida Berg is ${secret} euros.`,
    'legacy/pension.md': 'The pension plan of Otto Falk has the number zq555.',
    'handbook/parts.md': 'Spare parts are ordered from the Rotterdam depot.',
    ...{ 'both.yaml': agent, 'agent.yaml': agent, 'node.yaml': agent },
  });
  // The rule lists the old node and its agents as generously as it can.
  start(
    'new on new',
    'share',
    'payroll',
    '--with',
    `dana,${did},${mesh.nodes[1]!.did}`,
    '--readers',
    mesh.nodes[1]!.did,
  );
  start('new on old', 'share', 'stranded', '--with', `dana,${did}`);
  start('old on old', 'share', 'legacy', '--with', did);
  start('new on new', 'share', 'handbook');
  start('old on old', 'agent', 'run', 'both.yaml');
  start('old on new', 'agent', 'run', 'agent.yaml');
  start('new on old', 'agent', 'run', 'node.yaml');
  // These watchers are in no audience, so they do not see the private folders.
  const names = ['handbook-0', 'both-0', 'agent-0', 'node-0'];
  for (const at of [0, 1]) {
    const watcher = await mesh.attach(at, `watcher-${at}`);
    const listReady = async () =>
      (await watcher.listAgents()).flatMap(({ name, capabilities }) => (capabilities.length > 0 ? name : []));
    await vi.waitFor(async () => expect(await listReady()).toEqual(expect.arrayContaining(names)), {
      interval: 500,
      timeout: 200_000,
    });
  }
  await until(async () => (await run('new on new', ['search', question], dana)).text.includes(secret));
}, 400_000);

afterAll(async () => {
  for (const child of children) child.kill('SIGKILL');
  await Promise.all([mesh.stop(), llm.stop()]);
});

test('no LLM agent of the old release or on its node reads a private passage', async () => {
  const { text } = await run('new on new', ['ask', question], dana);
  expect(text).toContain(secret);
  expect(text).toContain('runs an earlier release');
  expect(JSON.stringify(llm.calls)).not.toContain(secret);
});

test.each<Place>(['old on old', 'old on new', 'new on old'])(
  'a listed DID is refused as %s',
  async (place) => {
    const found = await run(place, ['search', question, '--as-me', '--all']);
    // Without a credential, a new client takes itself for an outsider, to whom the folder is absent.
    expect(found.text).toMatch(
      place === 'new on old' ? /Nothing relevant/ : /payroll-0 was not searched: it is private/,
    );
    const asked = await run(place, ['ask', question, '--as-me']);
    expect(found.text + asked.text + JSON.stringify(llm.calls)).not.toContain(secret);
  },
);

test('a private folder on the old node refuses everybody, and says why', async () => {
  const { text } = await run('new on new', ['search', 'bonus', '--owner', 'stranded', '--as-me']);
  expect(text).toContain('its node must be upgraded');
  expect(text).not.toContain(secret);
});

test('a folder that the old release shares with a DID answers it, and a new client gives that to no LLM', async () => {
  await until(async () =>
    (await run('new on new', ['search', 'pension plan', '--as-me'])).text.includes('zq555'),
  );
  expect(
    (await run('new on new', ['ask', 'Which number has the pension plan of Otto Falk?', '--as-me'])).text,
  ).toContain('zq555');
  expect(JSON.stringify(llm.calls)).not.toContain('zq555');
});

test('the old node gives a person’s token no permissions, and refuses a guest’s', async () => {
  expect((await run('new on old', ['search', question], dana)).text).not.toContain(secret);
  const made = await operate('token', 'create', '--name', 'acme', '--folders', 'handbook', '--until', '1d');
  expect(made.code, made.text).toBe(0);
  const guest = made.stdout;
  expect((await run('new on new', ['search', 'spare parts'], guest)).text).toContain('Rotterdam');
  for (const place of ['old on old', 'new on old'] as const) {
    const { code, text } = await run(place, ['search', 'spare parts'], guest);
    expect(code).not.toBe(0);
    expect(text).not.toContain('Rotterdam');
  }
});

test('the old node stores no private text, and `purge` says that it was not purged', async () => {
  const files = globSync(join(mesh.folder, 'n1/**')).filter((file) => statSync(file).isFile());
  expect(files.length).toBeGreaterThan(0);
  expect(files.filter((file) => readFileSync(file).includes(secret))).toEqual([]);
  expect(await operate('purge')).toMatchObject({
    code: 1,
    text: expect.stringContaining('n1 is not purged'),
  });
});

test('`access set` refuses an unknown name unless it is forced', async () => {
  const set = (...more: string[]) =>
    run('new on new', ['access', 'set', 'payroll', '--with', 'dana,finanse', ...more]);
  expect(await set()).toMatchObject({
    code: 2,
    text: expect.stringContaining('no person or group "finanse"'),
  });
  const { text } = await run('new on new', ['access', 'log', 'payroll', '--person', 'dana']);
  expect(text).toMatch(/UTC.*dana.*salaries\.md/);
  expect(text).not.toContain('finanse');
  expect(await set('--force')).toMatchObject({ code: 0, text: expect.stringContaining('dana, finanse') });
});
