/** Fresh virtual environments: an empty one, or one with the package, installed from a wheel that is built for it. */
import { execFile } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, mkdtempSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { fromRoot } from '../integrations/integration-mesh.ts';

export async function createVenv(folder: string) {
  const run = (program: string, ...args: string[]) => promisify(execFile)(program, args, { cwd: folder });
  const python = join(folder, 'venv/bin/python');
  const installer = await prepareInstaller();
  const pip = (...args: string[]) =>
    run(installer, '-m', 'pip', '--python', python, '--quiet', '--disable-pip-version-check', ...args);
  await run('python3', '-m', 'venv', '--without-pip', 'venv');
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

/** Returns a Python that has pip. All tests share it, because installing and compiling pip takes several seconds. */
async function prepareInstaller(): Promise<string> {
  const shared = fromRoot('.scratch/pip');
  const python = join(shared, 'bin/python');
  if (existsSync(python)) return python;

  mkdirSync(dirname(shared), { recursive: true });
  const partial = mkdtempSync(`${shared}-`);
  try {
    await promisify(execFile)('python3', ['-m', 'venv', partial]);
    renameSync(partial, shared);
  } catch (error) {
    rmSync(partial, { recursive: true });
    // Another test file may have been faster.
    if (!existsSync(python)) throw error;
  }
  return python;
}
