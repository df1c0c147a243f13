/**
 * Runs a setup command, or restores the files that it created from the same inputs. The inputs are the files and folders
 * that it read, which their access times show. Only a sandbox has a cache: there, every copy has the same path, and a
 * command has no effect outside it.
 */
import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, lstatSync, lutimesSync, readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { createTaskFolder } from '../../host/watchdog.ts';
import type { WorkingCopy } from '../git/index.ts';
import { removeFolder, type Sandbox, type ShellInit } from '../sandbox/index.ts';
import { type CheckFailure, runCheck } from './run-check.ts';

interface CachedSetup {
  readonly command: string;
  readonly inputs: ReadonlySet<string>;
  readonly digest: string;
  readonly outputs: readonly string[];
  readonly folder: string;
}

/** The most setups that are cached. Each can be as large as a `node_modules` folder. */
const entriesMax = 3;
const caches = new WeakMap<Sandbox, { entries: CachedSetup[]; last: Promise<unknown> }>();

/** @param files for a copy that was set up before: its source files. Any other copy must be a fresh checkout. */
export async function runSetup(
  copy: WorkingCopy,
  command: string,
  init: Omit<ShellInit, 'cwd'>,
  files?: readonly string[],
): Promise<CheckFailure | undefined> {
  const cwd = copy.path;
  const run = () => runCheck(command, { ...init, cwd, isSetup: true });
  if (init.sandbox === undefined) return run();
  const cache = caches.get(init.sandbox) ?? { entries: [], last: Promise.resolve() };
  caches.set(init.sandbox, cache);
  const paths = withFolders(files ?? (await copy.run(['ls-files', '-z'])).split('\0').filter(Boolean));
  const find = () =>
    cache.entries.find(
      (entry) => entry.command === command && entry.digest === digestOf(cwd, paths, entry.inputs),
    );
  if (files !== undefined) {
    const known = find();
    const isCurrent =
      known === applied.get(copy) && known?.outputs.every((path) => existsSync(join(cwd, path)));
    if (!isCurrent) applied.delete(copy);
    return isCurrent ? undefined : run();
  }
  // Workers that start together wait for the first one's result.
  const result = cache.last.then(async () => {
    const known = find();
    applied.set(copy, known);
    if (known !== undefined) return void (await copyPaths(known.folder, known.outputs, cwd));
    const { failure, found } = await observe(copy, paths, run);
    if (found === undefined) return failure;
    const entry = {
      ...found,
      command,
      digest: digestOf(cwd, paths, found.inputs),
      folder: createTaskFolder(),
    };
    await copyPaths(cwd, entry.outputs, entry.folder);
    applied.set(copy, entry);
    cache.entries.push(entry);
    if (cache.entries.length > entriesMax) await removeFolder(cache.entries.shift()!.folder);
    return undefined;
  });
  cache.last = Promise.allSettled([result]);
  return result;
}

const applied = new WeakMap<WorkingCopy, CachedSetup | undefined>();

/** Finds what `run` reads and creates, unless it fails or changes a source file. */
async function observe(
  copy: WorkingCopy,
  paths: readonly string[],
  run: () => Promise<CheckFailure | undefined>,
) {
  const statOf = (path: string) => lstatSync(join(copy.path, path), { throwIfNoEntry: false });
  // A name that is not UTF-8 cannot be observed.
  if (!paths.every(statOf)) return { failure: await run() };
  const folders = new Set(paths.filter((path) => statOf(path)!.isDirectory()));
  const pastSeconds = Math.floor(Date.now() / 1_000) - 60;
  const backdate = () => {
    for (const path of paths) lutimesSync(join(copy.path, path), pastSeconds, pastSeconds);
  };
  const wasRead = (path: string) => statOf(path)?.atimeMs !== pastSeconds * 1_000;
  // With a current index, a `git describe --dirty` in the setup reads no file.
  backdate();
  await copy.run(['config', 'core.trustctime', 'false']);
  await copy.run(['update-index', '-q', '--refresh']);
  readdirSync(copy.path);
  const hasAccessTimes = wasRead('.');
  backdate();
  const modes = paths.map((path) => statOf(path)!.mode);
  const failure = await run();
  const isChanged = (path: string, at: number) =>
    statOf(path)?.mode !== modes[at] || (!folders.has(path) && statOf(path)!.mtimeMs !== pastSeconds * 1_000);
  if (failure !== undefined || paths.some(isChanged)) return { failure };
  const read = paths.filter((path) => !hasAccessTimes || wasRead(path));
  const sources = new Set([...paths, '.git']);
  const outputs = [...folders]
    .flatMap((folder) => readdirSync(join(copy.path, folder)).map((name) => join(folder, name)))
    .filter((path) => !sources.has(path));
  // A new file beside an input or an output, such as a lock file, may change the result too.
  return { found: { outputs, inputs: new Set(withFolders([...read, ...outputs.map(dirname)])) } };
}

function withFolders(files: readonly string[]): string[] {
  const paths = new Set(['.', ...files]);
  for (const path of paths) paths.add(dirname(path));
  return [...paths].sort();
}

/** Covers the content of the input files, and the names in the input folders. */
function digestOf(cwd: string, paths: readonly string[], inputs: ReadonlySet<string>): string {
  const digest = createHash('sha256');
  for (const path of paths.filter((path) => inputs.has(dirname(path)))) {
    const file = join(cwd, path);
    const stats = inputs.has(path) ? lstatSync(file, { throwIfNoEntry: false }) : undefined;
    digest.update(`\0${path}\0${stats?.mode}\0`);
    if (stats?.isFile()) digest.update(readFileSync(file));
    if (stats?.isSymbolicLink()) digest.update(readlinkSync(file));
  }
  return digest.digest('hex');
}

async function copyPaths(cwd: string, paths: readonly string[], target: string): Promise<void> {
  if (paths.length > 0) await promisify(execFile)('cp', ['-a', '--parents', '--', ...paths, target], { cwd });
}
