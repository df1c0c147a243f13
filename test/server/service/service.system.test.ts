/** One machine's service on loopback: what is added keeps serving through crashes, bad edits and a missing drive. */
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmdirSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { isAlive } from '../../../protocol/machines/is-alive.ts';
import { awaitService, notResponding } from '../../../server/service/service-client.ts';
import { type ModelServer, startModelServer } from '../../harness/model-server.ts';
import { until } from '../../harness/nodes.ts';
import { reservePort } from '../../harness/reserve-port.ts';
import { ownPortFlags, ServiceMachine } from '../../harness/service-machine.ts';

const folder = mkdtempSync(join(tmpdir(), 'ampmesh-service-'));
const machine = new ServiceMachine(join(folder, 'home'));
const stateFile = join(machine.home, '.ampmesh/service.yaml');
const key = 'sk-"only\'for-the-service';
let model: ModelServer;

const agentFile = (can: string) =>
  `can: ${can}\nmodel: { url: ${model.url}, name: plausible, key: "env:LEGAL_KEY" }\n`;
const untilFound = () => machine.untilOutput(/dana\/Documents: leave.md/, 'search', 'vacation days');
const untilHealthy = () =>
  machine.until(
    ({ problems, service }) =>
      problems.length === 0 &&
      service?.node.state === 'running' &&
      service?.parts.every(({ state }) => state === 'running'),
  );

/** Returns the node's process id. It asks only the service, because `ampmesh status` would wait for the node. */
async function untilSilent({ home }: ServiceMachine): Promise<number> {
  vi.stubEnv('AMPMESH_HOME', join(home, '.ampmesh'));
  const status = await awaitService((now) => now?.node.problem === notResponding, 90_000);
  vi.unstubAllEnvs();
  expect(status?.node.problem).toBe(notResponding);
  return status!.node.pid!;
}

beforeAll(async () => {
  model = await startModelServer();
  machine.write('Documents/leave.md', '# Leave\n\nEvery employee has 30 vacation days.\n');
  machine.write('legal.yaml', agentFile('Answers questions about vacation days'));
  await machine.run('up', ...(await ownPortFlags()));
  writeFileSync(stateFile, `${readFileSync(stateFile, 'utf8')}# My comment\nowner: dana\n`);
  // The first test expects the share to have one file.
  machine.write('Documents/drafts/leave.md', 'Every employee has 40 vacation days.\n');
  await machine.run('add', 'Documents', '--exclude', 'drafts/');
  machine.env.LEGAL_KEY = key;
  await machine.run('add', 'legal.yaml');
  delete machine.env.LEGAL_KEY;
  await machine.run('add', 'queue', 'serve', 'shout', '--', 'tr', 'a-z', 'A-Z');
});
afterAll(async () => {
  await machine.try('down');
  await model.stop();
  rmSync(folder, { recursive: true, force: true });
});

test('a folder, an agent and a worker serve, and the secret is only in a private file', async () => {
  await untilFound();
  for (const owner of ['Documents', 'Documents-0', 'dana/Documents']) {
    await machine.run('search', 'vacation days', '--owner', owner);
  }
  await machine.try('ask', 'How many vacation days do I get?');
  expect(model.calls.at(-1)?.authorization).toBe(`Bearer ${key}`);
  await machine.run('queue', 'add', 'shout', 'hello');
  expect(await machine.run('queue', 'result', 'shout', '--wait')).toContain('HELLO');
  expect(statSync(join(machine.home, '.ampmesh/service.env')).mode & 0o777).toBe(0o600);
  expect(readFileSync(stateFile, 'utf8')).toContain('# My comment');
  expect(readFileSync(stateFile, 'utf8') + (await machine.run('logs', '-n', '1000'))).not.toContain('sk-');
  expect(await machine.run('status')).toMatch(
    /Documents +running +\S+ as dana\/Documents\n +1 passage from 1 file/,
  );
  const listed = await machine.run('agents');
  expect(listed).toContain('legal-0');
  expect(listed).not.toMatch(/asker|person/);
});

test('each killed process returns while the others keep running, and status names the crash', async () => {
  for (const name of ['shout', 'Documents', 'node']) {
    const { service } = await machine.status();
    const before = [service!.node, ...service!.parts];
    const { pid } = before.find((part) => part.name === name)!;
    process.kill(pid!, 'SIGKILL');
    await machine.until((now) =>
      [now.service!.node, ...now.service!.parts].every((part) => part.pid !== pid),
    );
    await untilHealthy();
    expect(before.filter((part) => part.pid !== pid && !isAlive(part.pid!))).toEqual([]);
    expect(await machine.run('status')).toMatch(new RegExp(`${name} +running.*(\\n .*)*1 restart.*SIGKILL`));
    await untilFound();
  }
});

test('a state file that is nonsense stops nothing, also after a restart, and status names the line', async () => {
  const good = readFileSync(stateFile, 'utf8');
  const pids = await machine.listPids();
  for (const [bad, fault] of [
    [`${good}\n: [ nonsense`, /service.yaml:\d+:\d+/],
    ['', /must have the fields/],
    [good.replace(/port: \S+/, 'port: many'), /port must be a whole number/],
    [good.replace('    folder:', '    whith: [ann]\n    folder:'), /Documents: .*whith/],
  ] as const) {
    writeFileSync(stateFile, bad);
    await machine.until(({ problems }) => problems.some(({ what }) => fault.test(what)));
    expect(await machine.listPids()).toEqual(pids);
    await machine.run('search', 'vacation days');
  }
  writeFileSync(stateFile, good);
  await untilHealthy();
  await machine.killAll();
  writeFileSync(stateFile, 'nonsense');
  expect(await machine.try('doctor')).toMatchObject({
    code: 3,
    out: expect.stringContaining('is not running'),
  });
  const refused = await machine.try('share', 'Documents');
  expect(refused).toMatchObject({ code: 3, said: expect.stringContaining('ampmesh up') });
  machine.spawn(['service'], { stdio: 'ignore' });
  await untilFound();
  writeFileSync(stateFile, good);
  await untilHealthy();
});

test('a broken agent file and a crashing command stop nothing else, and doctor reports them', async () => {
  const good = readFileSync(stateFile, 'utf8');
  machine.write('bad.yaml', 'can: [');
  expect((await machine.try('add', 'bad.yaml')).code).toBe(2);
  const more = '  bad:\n    agent: ~/bad.yaml\n  gone:\n    run: [queue, serve, gone, --, no-such-program]\n';
  writeFileSync(stateFile, good.replace('parts:\n', `parts:\n${more}`));
  await machine.untilPart('gone', ({ problem }) => problem?.includes('keeps crashing'));
  const doctor = await machine.try('doctor');
  expect(doctor.code).toBe(1);
  expect(await machine.try('status')).toMatchObject({ code: 1, out: expect.stringContaining('FAULT') });
  expect((await machine.try('status', '--json')).code).toBe(1);
  expect(doctor.out).toMatch(
    /FAULT +bad: \S+bad.yaml:1:(.|\n)*FAULT +gone: It keeps crashing.*no-such-program/,
  );
  await machine.run('search', 'vacation days');
  machine.write('bad.yaml', `can: Writes poems\nmodel: { url: ${model.url}, name: plausible }\n`);
  await machine.untilPart('bad', ({ state }) => state === 'running');
  for (const name of ['bad', 'gone']) await machine.run('remove', name);
  await untilHealthy();
});

test('a folder whose drive is not mounted is not searched, and keeps its index', async () => {
  const path = join(machine.home, 'Documents');
  const away = join(machine.home, 'away');
  const index = join(machine.home, '.ampmesh/agents/Documents-0/documents-2.db');
  const changedAt = () => ['', '-wal'].map((ending) => statSync(`${index}${ending}`).mtimeMs);
  const before = changedAt();
  renameSync(path, away);
  await machine.untilPart('Documents', ({ problem }) => problem?.includes('is missing'));
  mkdirSync(path);
  await machine.untilPart('Documents', ({ problem }) => problem?.includes('is empty'));
  expect(await machine.try('doctor')).toMatchObject({
    code: 1,
    out: expect.stringContaining('drive mounted'),
  });
  expect((await machine.try('search', 'vacation days')).out).not.toContain('30 vacation');
  expect(changedAt()).toEqual(before);
  rmdirSync(path);
  renameSync(away, path);
  await untilFound();
  await untilHealthy();
});

test('when the shared process keeps crashing, each part gets its own', async () => {
  for (let count = 0; count < 3; count++) {
    const { pid } = await machine.untilPart('legal', (part) => part.pid !== undefined && isAlive(part.pid));
    process.kill(pid!, 'SIGKILL');
    await until(() => !isAlive(pid!));
  }
  const { service } = await untilHealthy();
  expect(new Set(service!.parts.map(({ pid }) => pid)).size).toBe(3);
  await untilFound();
});

test('status shows a missing model server only while it is missing, and names a refused token', async () => {
  const later = await startModelServer({ port: (await reservePort()).port });
  await later.stop();
  machine.write('late.yaml', `can: Writes poems\nmodel: { url: ${later.url}, name: plausible }\n`);
  await machine.run('add', 'late.yaml');
  await machine.untilOutput(/note: no model server answers/, 'status');
  const back = await startModelServer({ port: Number(new URL(later.url).port) });
  onTestFinished(() => back.stop());
  await machine.untilPart('late', ({ notice }) => notice === undefined);
  await machine.run('remove', 'late');
  const guest = new ServiceMachine(machine.home);
  const token = await machine.run('token', 'create', '--name', 'guest', '--may', 'ask', '--until', '1h');
  guest.env.AMPMESH_TOKEN_FILE = machine.write('guest.token', token);
  expect((await guest.try('status')).said).toMatch(/AMP-12(02|12)/);
});

test('up with another AMPMESH_HOME starts a second node', async () => {
  const other = new ServiceMachine(machine.home);
  other.env.AMPMESH_HOME = join(machine.home, 'other');
  onTestFinished(async () => void (await other.try('down')), 60_000);
  const listen = 'listen=/ip4/127.0.0.1/tcp/0';
  const { did } = JSON.parse(await other.run('up', '--detach', '--json', '--set', 'port=0', '--set', listen));
  expect(did).not.toBe((await machine.status()).did);
});

test('up and agent run wait for a node that does not respond for a while', async () => {
  const slow = new ServiceMachine(join(folder, 'slow'));
  const pause = 'if (process.argv.at(-1) === "node") process.kill(process.pid, "SIGSTOP");';
  slow.write('.ampmesh/service.env', `NODE_OPTIONS=--require=${slow.write('pause.cjs', pause)}\n`);
  const { pid } = (await machine.status()).service!.node;
  process.kill(pid!, 'SIGSTOP');
  const agent = machine.spawn([
    'agent',
    'run',
    '--name',
    'counter',
    '--can',
    'Counts words',
    '--',
    'wc',
    '-w',
  ]);
  onTestFinished(async () => {
    agent.kill();
    await slow.try('down');
  });
  const starting = slow.try('up', '--detach', '--set', 'listen=/ip4/127.0.0.1/tcp/0', '--set', 'port=0');
  try {
    await untilSilent(machine);
  } finally {
    process.kill(pid!, 'SIGCONT');
  }
  process.kill(await untilSilent(slow), 'SIGCONT');
  expect(await starting).toMatchObject({ code: 0 });
  await machine.untilOutput(/counter-0/, 'agents');
});

test('remove deletes the index and leaves no gap in searches, and down leaves no process', async () => {
  // The part may still be reconnecting after the pause of its node.
  await machine.untilPart('Documents', ({ agents }) => agents?.some(({ name }) => name === 'dana/Documents'));
  await machine.run('remove', 'dana/Documents');
  expect(existsSync(join(machine.home, '.ampmesh/agents/Documents-0/documents-2.db'))).toBe(false);
  expect((await machine.try('search', 'vacation days')).said).not.toContain('Documents');
  const pids = await machine.listPids();
  await machine.run('down');
  expect(pids.filter(isAlive)).toEqual([]);
  expect((await machine.try('status')).code).toBe(3);
});
