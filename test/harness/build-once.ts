/** Before all tests: build the command of `command.ts`, inside the clone so that it finds `node_modules`. */
import { cpSync, mkdirSync, rmSync, symlinkSync } from 'node:fs';
import { resolve } from 'node:path';
import { buildCommand, copyAssets } from '../../scripts/build-command.ts';
import { installDependencies } from '../package/unpack-release.ts';
import { tier } from '../tiers.ts';

export async function setup(): Promise<() => void> {
  // Inside a test, the installation would block its process while nodes wait for it.
  if (tier !== 'quick') {
    installDependencies('0.11.0');
    installDependencies('0.12.0');
    installDependencies('0.13.0');
  }

  const folder = resolve(`.scratch/built-${process.pid}`);
  await buildCommand(folder);
  process.env.AMPMESH_TEST_COMMAND = `${folder}/dist/cli/ampmesh.js`;
  copyAssets(folder);
  for (const path of [
    'protocol/schema',
    'deploy/profiles',
    'examples/agents',
    'python/ampmesh',
    'python/pyproject.toml',
  ]) {
    cpSync(path, `${folder}/${path}`, { recursive: true });
  }
  // `agent new` builds the client's package with it, as in a clone.
  mkdirSync(`${folder}/scripts`);
  symlinkSync(resolve('scripts/build-client.ts'), `${folder}/scripts/build-client.ts`);
  return () => rmSync(folder, { recursive: true });
}
