/** A machine loses its home folder, and gets its service back from a backup. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { ownPortFlags, ServiceMachine } from '../../harness/service-machine.ts';
import { callSkill, chatSource, probeSource } from '../safe-defaults/setup.ts';

const machine = new ServiceMachine(mkdtempSync(join(tmpdir(), 'ampmesh-backup-')));
const home = join(machine.home, '.ampmesh');
const stateFile = join(home, 'service.yaml');
afterAll(async () => {
  await machine.try('down');
  rmSync(machine.home, { recursive: true, force: true });
});

test('a restore brings back what the service ran, and replaces no state file', async () => {
  await machine.run('up', ...(await ownPortFlags()));
  await machine.run('add', 'queue', 'serve', 'shout', '--', 'tr', 'a-z', 'A-Z');
  const { did, mesh } = await machine.status();
  await machine.run('backup', 'monday');
  await machine.run('down');

  writeFileSync(stateFile, 'edited');
  rmSync(join(home, 'node'), { recursive: true });
  expect((await machine.try('restore', 'monday')).said).toContain(join(home, 'node/service.yaml'));
  expect(readFileSync(stateFile, 'utf8')).toBe('edited');

  rmSync(home, { recursive: true });
  expect(await machine.run('restore', 'monday')).toContain('ampmesh up');
  // With this file, the node would be a copy on any other machine.
  expect(() => readFileSync(join(home, 'node/host.json'))).toThrow('ENOENT');
  await machine.run('up', '--detach');
  expect(await machine.status()).toMatchObject({ did, mesh });
  expect(await machine.run('queue', 'add', 'shout', 'hello', '--wait')).toContain('HELLO');
});

test('a backup inside a shared folder is not shared, and one of a stopped service holds the agents', async () => {
  machine.write('office/leave.md', 'Every employee has 30 vacation days.');
  await machine.run('add', 'office');
  await machine.run('backup', 'office/backup');
  machine.write('office/parking.md', 'Visitors park in the yard.');
  await machine.untilOutput(/parking.md/, 'search', 'Where do visitors park?');
  await machine.untilPart('office', ({ summary }) => summary?.includes('from 2 files'));
  expect((await machine.try('search', 'backup token')).said).not.toContain('backup/');

  const { did } = await machine.status();
  const key = readFileSync(join(home, 'agents/office-0/key'), 'utf8');
  await machine.run('down');
  await machine.run('backup', 'tuesday');
  rmSync(home, { recursive: true });
  await machine.run('restore', 'tuesday');
  await machine.run('up', '--detach');
  expect(await machine.status()).toMatchObject({ did });
  expect(readFileSync(join(home, 'agents/office-0/key'), 'utf8')).toBe(key);
  await machine.untilOutput(/parking.md/, 'search', 'Where do visitors park?');
});

test('after a restore, a deployment runs again, and can be upgraded and removed', async () => {
  const source = `import { defineAgent } from 'ampmesh/client';\nexport const clerk = defineAgent({ name: 'clerk' });`;
  machine.write('shop/agents.ts', source);
  await machine.run('deploy', 'allow');
  await machine.run('deploy', 'shop');
  await machine.run('backup', 'wednesday');
  await machine.run('down');

  rmSync(home, { recursive: true });
  await machine.run('restore', 'wednesday');
  await machine.run('up', '--detach');
  await machine.untilOutput(/"state": ?"ready"/, 'deploy', 'status', '--json');

  machine.write('shop/prices.md', 'Tea costs 3.');
  machine.write('shop/.env', 'A=1');
  const upgrade = JSON.parse(await machine.run('deploy', 'shop', '--trial', '1s', '--json'));
  expect(upgrade).toMatchObject({ ok: true, version: 2, omitted: [{ path: '.env', rule: 'secret-name' }] });
  await machine.run('deploy', 'remove', 'shop');

  writeFileSync(join(home, 'key'), 'another');
  expect((await machine.try('restore', 'wednesday', '--data', 'copy')).said).toContain('home-deploy/key');
  expect(readFileSync(join(home, 'key'), 'utf8')).toBe('another');
});

test('a backup of a running service brings back its states and its secrets', async () => {
  await machine.run('down');
  rmSync(home, { recursive: true });
  await machine.run('up', ...(await ownPortFlags()));
  machine.env.MAIL_KEY = 'for-the-mailer';
  await machine.run('add', machine.write('chat.ts', chatSource('chat')));
  await machine.run('add', machine.write('mailer.ts', probeSource('mailer')), '--env', 'MAIL_KEY');
  delete machine.env.MAIL_KEY;
  await callSkill(machine, 'chat?key=ada', 'before');

  await machine.run('backup', 'thursday');
  await machine.run('down');
  rmSync(home, { recursive: true });
  await machine.run('restore', 'thursday');
  await machine.run('up', '--detach');

  expect(await callSkill(machine, 'chat?key=ada', 'after')).toBe('before after');
  expect(await callSkill(machine, 'mailer', 'MAIL_KEY')).toBe('for-the-mailer');
  expect(await callSkill(machine, 'mailer', 'OPENAI_API_KEY')).toBe('unset');
});
