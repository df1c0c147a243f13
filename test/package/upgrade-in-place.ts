/** The installed package against release 0.13.0: an upgrade of the files below a running service. */
import { execFile } from 'node:child_process';
import { cpSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, onTestFinished } from 'vitest';
import { ownPortFlags, ServiceMachine } from '../harness/service-machine.ts';
import { unpackRelease } from './unpack-release.ts';

const evaluate = async (cwd: string, code: string) =>
  (await promisify(execFile)(process.execPath, ['--input-type=module', '-e', code], { cwd })).stdout;

/** @param installed the package's folder, with its dependencies beside it */
export async function expectUpgradeInPlace(installed: string): Promise<void> {
  const machine = new ServiceMachine(mkdtempSync(join(tmpdir(), 'ampmesh-upgrade-')));
  onTestFinished(async () => {
    await machine.try('down');
    rmSync(machine.home, { recursive: true, force: true });
  });
  const source = join(machine.home, 'source');
  const place = join(installed, '../ampmesh-upgraded');
  unpackRelease('0.13.0', source);

  await evaluate(
    source,
    `await (await import('./scripts/build-command.ts')).buildCommand(${JSON.stringify(place)}, true)`,
  );
  // The release needs libraries that the installed package no longer has.
  symlinkSync(join(source, 'node_modules'), join(place, 'node_modules'));
  machine.command = join(place, 'cli/ampmesh.js');
  const flags = await ownPortFlags();
  await machine.run('up', ...flags);
  machine.write('notes/pump.md', 'The Zephyr pump costs 40 euros.');
  await machine.run('add', 'notes');
  await machine.untilOutput(/40 euros/, 'search', 'Zephyr pump');
  const { did } = await machine.status();

  rmSync(place, { recursive: true });
  cpSync(installed, place, { recursive: true });
  // The running part reads this file in a worker, which it starts from its old path.
  machine.write('notes/valve.html', '<p>The Boreas valve costs 7 euros.</p>');
  await machine.untilOutput(/7 euros/, 'search', 'Boreas valve');
  machine.write('more/hose.md', 'The Notus hose costs 3 euros.');
  await machine.run('add', 'more');

  await machine.run('up', ...flags);
  await machine.untilOutput(/40 euros/, 'search', 'Zephyr pump');
  await machine.untilOutput(/3 euros/, 'search', 'Notus hose');
  expect((await machine.status()).did).toBe(did);
}
