/** Virtual environments: an empty one, or one with the package, installed from a wheel that is built for it. */

import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import {
  cpSync,
  existsSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { fromRoot } from '../harness/integration-mesh.ts';

export async function createVenv(folder: string, interpreter = 'python3') {
  const run = (program: string, ...args: string[]) => promisify(execFile)(program, args, { cwd: folder });
  const python = join(folder, 'venv/bin/python');
  const installer = await prepareInstaller();
  const pip = (...args: string[]) =>
    run(installer, '-m', 'pip', '--python', python, '--quiet', '--disable-pip-version-check', ...args);
  await run(interpreter, '-m', 'venv', '--without-pip', 'venv');
  return { python, pip, install: (...args: string[]) => pip('install', '--no-compile', ...args) };
}

/** Copies the package and its tests to `source` in `folder`. */
export function copySource(folder: string): void {
  cpSync(fromRoot('python'), join(folder, 'source'), {
    recursive: true,
    filter: (path) => !/_cache$|__$|\/build$/.test(path),
  });
}

export async function installWheel(folder: string, interpreter?: string) {
  const { pip, ...venv } = await createVenv(folder, interpreter);
  copySource(folder);
  await pip('wheel', '--no-deps', '--wheel-dir', 'wheels', './source');
  await pip('install', join('wheels', readdirSync(join(folder, 'wheels'))[0]!));
  return venv;
}

const spanExporters = ['opentelemetry-sdk', 'opentelemetry-exporter-otlp-proto-http'];

/** Returns an environment with the wheel and its extras. All tests share it, so install nothing there. */
export async function openSharedVenv(): Promise<{ readonly folder: string; readonly python: string }> {
  const digest = createHash('sha256');
  for (const file of globSync('python/{pyproject.toml,ampmesh/**/*.py}', { cwd: fromRoot('.') }).sort()) {
    digest.update(file).update(readFileSync(fromRoot(file)));
  }

  const shared = await prepareOnce(`wheel-${digest.digest('hex').slice(0, 12)}`, async (folder) => {
    const venv = await installWheel(folder);
    await venv.install('pytest', 'pydantic', 'cryptography', 'time-machine', ...spanExporters);
  });
  return { folder: join(shared, 'venv'), python: join(shared, 'venv/bin/python') };
}

/** Returns a Python with mypy and pydantic, in the versions of the group `dev`. All tests share it. */
export async function openTypeChecker(): Promise<string> {
  const pins = readFileSync(fromRoot('python/pyproject.toml'), 'utf8').match(/(?:mypy|pydantic)==[\d.]+/g)!;
  const shared = await prepareOnce(pins.join('-').replaceAll('==', '-'), async (folder) => {
    const venv = await createVenv(folder);
    await venv.install(...pins);
  });
  return join(shared, 'venv/bin/python');
}

/** Returns a Python that has pip. All tests share it, because installing and compiling pip takes several seconds. */
async function prepareInstaller(): Promise<string> {
  const shared = await prepareOnce('pip', (folder) => promisify(execFile)('python3', ['-m', 'venv', folder]));
  return join(shared, 'bin/python');
}

/** Returns the folder `name` in `.scratch`, which `fill` has completed now or in an earlier test. */
async function prepareOnce(name: string, fill: (folder: string) => Promise<unknown>): Promise<string> {
  const shared = fromRoot(`.scratch/${name}`);
  if (existsSync(shared)) return shared;

  mkdirSync(dirname(shared), { recursive: true });
  const partial = mkdtempSync(`${shared}-`);
  try {
    await fill(partial);
    renameSync(partial, shared);
  } catch (error) {
    rmSync(partial, { recursive: true });
    // Another test file may have been faster.
    if (!existsSync(shared)) throw error;
  }
  return shared;
}
