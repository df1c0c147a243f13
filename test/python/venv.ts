/** Fresh virtual environments: an empty one, or one with the package, installed from a wheel that is built for it. */
import { execFile } from 'node:child_process';
import { cpSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { fromRoot } from '../integrations/integration-mesh.ts';

export async function createVenv(folder: string) {
  const run = (program: string, ...args: string[]) => promisify(execFile)(program, args, { cwd: folder });
  const python = join(folder, 'venv/bin/python');
  const pip = (...args: string[]) => run(python, '-m', 'pip', '--quiet', ...args);
  await run('python3', '-m', 'venv', 'venv');
  return { python, pip, install: (...args: string[]) => pip('install', '--no-compile', ...args) };
}

export async function installWheel(folder: string) {
  const { pip, ...venv } = await createVenv(folder);
  cpSync(fromRoot('python'), join(folder, 'source'), {
    recursive: true,
    filter: (path) => !/_cache$|__$|\/build$/.test(path),
  });
  await pip('wheel', '--no-deps', '--wheel-dir', 'wheels', './source');
  await pip('install', join('wheels', readdirSync(join(folder, 'wheels'))[0]!));
  return venv;
}
