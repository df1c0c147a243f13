/** A machine outlives the Node.js that started its service, and is uninstalled. */

import { once } from 'node:events';
import { cpSync, existsSync, mkdtempSync, readdirSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { ServiceMachine } from '../../harness/service-machine.ts';

const machine = new ServiceMachine(mkdtempSync(join(tmpdir(), 'ampmesh-lifecycle-')));
const flags = [
  '--detach',
  '--address',
  '127.0.0.1',
  '--set',
  'port=0',
  '--set',
  'listen=/ip4/127.0.0.1/tcp/0',
];
afterAll(async () => {
  await machine.try('down');
  rmSync(machine.home, { recursive: true, force: true });
});

test('after an upgrade of Node.js, new parts start, status names the cause, and up moves the service', async () => {
  const old = join(machine.home, 'cellar/node');
  cpSync(process.execPath, old);
  symlinkSync(process.execPath, join(machine.home, 'node'));
  machine.env.PATH = `${machine.home}:${machine.env.PATH}`;
  await once(machine.spawnProgram([old, machine.command, 'up', ...flags], { stdio: 'ignore' }), 'exit');
  rmSync(old);
  machine.write('notes/pump.md', 'The Zephyr pump costs 40 euros.');
  await machine.run('add', 'notes');
  await machine.untilOutput(/40 euros/, 'search', 'Zephyr pump');
  expect((await machine.try('status')).out).toContain('Was Node.js upgraded?');
  expect(await machine.run('up', ...flags)).toContain('listens on a random port');
  expect((await machine.status()).service?.program?.[0]).toBe(process.execPath);
});

test('uninstall asks first, and then leaves only the recovery key and the user’s own files', async () => {
  expect((await machine.try('uninstall')).code).toBe(2);
  await machine.untilOutput(/40 euros/, 'ask', 'What does the Zephyr pump cost?');
  machine.write('.ampmesh/mine.txt', 'not ampmesh’s');
  expect(await machine.run('uninstall', '--yes')).toContain('ampmesh-recovery.key');
  expect(readdirSync(join(machine.home, '.ampmesh')).sort()).toEqual(['ampmesh-recovery.key', 'mine.txt']);
  expect(existsSync(join(machine.home, 'notes/pump.md'))).toBe(true);
});
