/** A mesh that release 0.12.0 has set up with its defaults is stopped, upgraded and then tightened. */
import { hash } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, utimesSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { parse } from 'yaml';
import { bin } from '../../harness/command.ts';
import { ownPortFlags, ServiceMachine } from '../../harness/service-machine.ts';
import { unpackRelease } from '../../package/unpack-release.ts';
import { askModel, callNode, callSkill, chatSource, probeSource, startPaidProvider } from './setup.ts';

const folder = mkdtempSync(join(tmpdir(), 'ampmesh-upgrade-'));
const open = (name: string) => new ServiceMachine(join(folder, name));
const office = open('office');
const server = open('server');
const laptop = open('laptop');
const fresh = open('fresh');
const provider = await startPaidProvider();
const manual = 'A manual';
const pay = 'Tom earns 91,000';

const readParts = ({ home }: ServiceMachine) =>
  parse(readFileSync(join(home, '.ampmesh/service.yaml'), 'utf8')).parts;
const readMembers = async () =>
  JSON.parse(await office.run('mesh', 'members', '--json'))
    .nodes.map(
      ({ name, state, isPersonal }: Record<string, unknown>) => `${name} ${state} ${isPersonal === true}`,
    )
    .sort();
const fetchAt = async (machine: ServiceMachine, content: string) =>
  (await callNode(machine, `/blobs/${hash('sha256', content)}`)).status;

async function listGrants(machine: ServiceMachine): Promise<string[]> {
  const { problems } = JSON.parse((await machine.try('doctor', '--json')).out) as {
    problems: Record<string, string>[];
  };
  return problems.filter(({ kind }) => kind === 'grant').map(({ what }) => what!);
}

/** The same commands in both releases. */
async function addParts(machine: ServiceMachine): Promise<void> {
  const variables = { ...provider.env, MAIL_KEY: 'for-the-mailer' };
  Object.assign(machine.env, variables);
  await machine.run('add', 'openai');
  await machine.run('add', machine.write('plain.ts', probeSource('plain')));
  await machine.run(
    'add',
    machine.write('mailer.ts', `// It reads MAIL_KEY.\n${probeSource('mailer')}`),
    '--env',
    'MAIL_KEY',
  );
  for (const name of Object.keys(variables)) delete machine.env[name];
}

let members: string[];

beforeAll(async () => {
  const release = unpackRelease('0.12.0', join(folder, 'release'));
  for (const machine of [office, server, laptop]) machine.command = release;
  await office.run('up', '--name', 'office', ...(await ownPortFlags()));
  await server.run('up', (await office.run('invite')).trim(), '--name', 'server', ...(await ownPortFlags()));
  await laptop.run(
    'up',
    (await office.run('invite', '--person', 'bob')).trim(),
    '--name',
    'laptop',
    ...(await ownPortFlags()),
  );

  await addParts(office);
  await office.run('add', office.write('chat.ts', chatSource('chat')));
  office.write('handbook/leave.md', 'Employees get 28 days of leave.');
  office.write('payroll/bob.md', 'Bob earns 70000 euros.');
  laptop.write('Documents/private.md', 'My settlement is 48000 euros.');
  await office.run('add', 'handbook');
  await office.run('add', 'payroll', '--with', 'bob');
  await laptop.run('add', 'Documents');

  office.write('till/agents.ts', chatSource('cart'));
  await office.run('deploy', 'allow');
  await office.run('deploy', 'till', '--trial', '0s', '--environment', 'staging');
  await office.run('tools', 'call', 'cart', 'tea', '--key', 'ada', '--environment', 'staging');
  await callSkill(laptop, 'chat?key=bob', 'one');

  await callNode(office, `/blobs/${hash('sha256', manual)}`, { method: 'PUT', body: manual });
  await office.try('ask', 'Is this pay fair?', '--attach', office.write('pay.txt', pay), '--timeout', '30s');
  members = await readMembers();
}, 900_000);

afterAll(async () => {
  await Promise.all([office, server, laptop, fresh].map((machine) => machine.try('down')));
  await provider.stop();
  rmSync(folder, { recursive: true, force: true, maxRetries: 3 });
});

test('while the earlier service runs, no part is added and nothing is tightened', async () => {
  office.command = bin;
  for (const words of [
    ['add', 'handbook'],
    ['access', 'tighten', '--yes'],
  ]) {
    expect(await office.try(...words)).toMatchObject({
      code: 2,
      said: expect.stringContaining('Run "ampmesh up"'),
    });
  }
});

test('the upgrade loses nothing and locks nobody out', { timeout: 900_000 }, async () => {
  for (const machine of [laptop, server]) await machine.run('down');
  for (const machine of [office, server, laptop]) {
    machine.command = bin;
    await machine.run('up', '--detach');
  }
  await laptop.untilOutput(/28 days/, 'search', 'days of leave');

  await laptop.untilOutput(/70000/, 'search', 'What does Bob earn?');
  await server.untilOutput(/48000/, 'search', 'settlement');
  expect(await callSkill(laptop, 'plain', 'OPENAI_API_KEY')).toBe(provider.env.OPENAI_API_KEY);
  expect(await callSkill(laptop, 'chat?key=bob', 'two')).toBe('one two');
  await office.untilOutput(
    /tea milk/,
    'tools',
    'call',
    'cart',
    'milk',
    '--key',
    'ada',
    '--environment',
    'staging',
  );
  expect(await readMembers()).toEqual(members);

  await expect
    .poll(async () => (await askModel(laptop)).status, { timeout: 120_000, interval: 500 })
    .toBe(200);
  while (provider.spentDollars() < 11) expect((await askModel(laptop)).status).toBe(200);
});

test('stored files stay, and an attachment no longer goes to a bystander', async () => {
  utimesSync(join(office.home, '.ampmesh/node/blobs', hash('sha256', manual)), 1, 1);
  await office.run('compact');

  expect(await fetchAt(laptop, manual)).toBe(200);
  expect(await fetchAt(server, pay)).toBe(200);
  expect(await fetchAt(laptop, pay)).toBe(404);
});

test('the state file states each grant, doctor lists it, and a preview changes nothing', async () => {
  const before = readParts(office);
  expect(before).toMatchObject({
    openai: { budget: 'none', secrets: ['MAIL_KEY'] },
    plain: { secrets: ['OPENAI_API_KEY', 'MAIL_KEY'].sort() },
    handbook: { open: true },
  });
  expect(await listGrants(office)).toEqual(
    expect.arrayContaining(
      [/openai have no budget/, /plain gets secrets/, /can read handbook/].map((pattern) =>
        expect.stringMatching(pattern),
      ),
    ),
  );
  expect(await listGrants(laptop)).toEqual([expect.stringContaining('Documents')]);

  expect(await office.run('access', 'tighten')).toContain('mailer loses OPENAI_API_KEY.');
  expect(readParts(office)).toEqual(before);
});

test('after tighten, secrets, budgets and audiences are those of a new mesh', {
  timeout: 900_000,
}, async () => {
  await office.run('access', 'set', 'handbook', '--open');
  for (const machine of [office, server, laptop]) {
    await machine.run('access', 'tighten', '--yes');
    expect(await listGrants(machine)).toEqual([]);
  }

  await fresh.run('up', ...(await ownPortFlags()));
  await addParts(fresh);
  const grantsOf = (machine: ServiceMachine) =>
    Object.keys(readParts(fresh)).map((name) => {
      const { secrets, budget } = readParts(machine)[name];
      return { name, secrets, budget };
    });
  expect(grantsOf(office)).toEqual(grantsOf(fresh));
  await fresh.run('down');

  const poll = { timeout: 120_000, interval: 500 };
  await expect.poll(() => callSkill(laptop, 'plain', 'OPENAI_API_KEY'), poll).toBe('unset');
  expect(await callSkill(laptop, 'mailer', 'MAIL_KEY')).toBe('for-the-mailer');
  await expect.poll(async () => (await askModel(laptop)).status, poll).toBe(429);

  await laptop.untilOutput(/48000/, 'search', 'settlement');
  expect((await server.try('search', 'settlement')).said).not.toContain('48000');
  await laptop.untilOutput(/28 days/, 'search', 'days of leave');
  await laptop.untilOutput(/70000/, 'search', 'What does Bob earn?');
  expect((await callNode(laptop, '/skills/chat?key=ada', { method: 'POST', body: 'Hello' })).status).toBe(
    403,
  );
  expect(await callSkill(office, 'chat?key=bob', 'three')).toBe('one two three');
  expect(await readMembers()).toEqual(members);
});
