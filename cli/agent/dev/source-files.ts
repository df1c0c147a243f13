/** Finds the files that define agents, and watches them. */
import { existsSync, type FSWatcher, readdirSync, readFileSync, statSync, watch } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { languageOf } from '../../../apps/launch/host/host-protocol.ts';
import { AmpError } from '../../../protocol/errors.ts';

const testFile = /\.(test|spec|d)\.\w+$|^(test_.*|.*_test|conftest)\.py$/;

export { languageOf };

/** Whether a file's text creates agents. Other files of a folder are not run, because they may be scripts. */
export function definesAgents(file: string): boolean {
  return createsAgents(file) || assemblesAgents(file);
}

/** Whether it is an `agents.ts` or `agent.ts` that has exports, and imports a file that creates agents. */
function assemblesAgents(file: string): boolean {
  if (!/^agents?\.m?[jt]s$/.test(basename(file)) || !isFile(file)) return false;

  const text = readFileSync(file, 'utf8');
  const imports = [...text.matchAll(/\bfrom\s+['"](\.[^'"\n]+)/g)];
  return /^export\b/m.test(text) && imports.some(([, path]) => createsAgents(join(dirname(file), path!)));
}

const isFile = (path: string) => statSync(path, { throwIfNoEntry: false })?.isFile() === true;

function createsAgents(file: string): boolean {
  const language = languageOf(file);
  if (language === undefined || !isFile(file)) return false;
  return (language === 'python' ? /\bAgent\(/ : /\bdefineAgent\b/).test(readFileSync(file, 'latin1'));
}

/** The named files, and those of the named folders that define agents. @throws AmpError AMP-1502 */
export function listAgentFiles(paths: readonly string[]): readonly string[] {
  return paths.flatMap((path) => {
    const found = statSync(path, { throwIfNoEntry: false });
    if (found === undefined) throw new AmpError('AMP-1502', `There is no file or folder ${path}.`);
    if (found.isDirectory()) {
      return readdirSync(path)
        .filter((name) => !testFile.test(name) && definesAgents(join(path, name)))
        .map((name) => resolve(path, name));
    }
    if (languageOf(path) !== undefined) return resolve(path);
    throw new AmpError(
      'AMP-1502',
      `${path} is neither TypeScript nor Python. "ampmesh agent run" runs agent files.`,
    );
  });
}

/** A watcher is tied to its folder's inode, and no event tells that the path names a new folder. So the paths are polled. */
const recheckMs = 250;

/** Watches folders rather than files, because editors save by renaming. `onChange` gets each changed file. */
export function watchFolders(onChange: (file: string) => void, onProblem: (problem: string) => void) {
  const folders = new Map<string, { identity?: string | undefined; watcher?: FSWatcher }>();
  const notify = (folder: string, name: string) => !testFile.test(name) && onChange(join(folder, name));

  /** Watches the folder that the path names now. If that is a new one, all its files have changed. */
  function follow(folder: string): void {
    const known = folders.get(folder);
    const identity = identify(folder);
    if (known !== undefined && known.identity === identity) return;
    known?.watcher?.close();
    const own: NonNullable<typeof known> = { identity };
    folders.set(folder, own);
    if (identity === undefined) return;
    const report = (error: unknown) => onProblem(`Edits in ${folder} are not noticed: ${error}`);
    try {
      own.watcher = watch(folder, (_, name) => {
        // The folder itself may be gone, and a new one can get the same inode.
        if (name === basename(folder)) own.identity = undefined;
        if (name) notify(folder, basename(name));
      }).on('error', report);
      if (known !== undefined) for (const name of readdirSync(folder)) notify(folder, name);
    } catch (error) {
      report(error);
    }
  }

  const timer = setInterval(() => [...folders.keys()].forEach(follow), recheckMs).unref();
  return {
    add(paths: readonly string[]): void {
      for (const path of paths) follow(resolve(identify(path) === undefined ? dirname(path) : path));
    },
    close(): void {
      clearInterval(timer);
      for (const { watcher } of folders.values()) watcher?.close();
    },
  };
}

/** Returns `undefined` unless the path names a folder. */
function identify(path: string): string | undefined {
  const found = existsSync(path) ? statSync(path, { throwIfNoEntry: false }) : undefined;
  return found?.isDirectory() ? `${found.dev} ${found.ino}` : undefined;
}
