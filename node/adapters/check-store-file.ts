/** Runs SQLite's integrity check in another process, because it blocks for seconds per gigabyte. */
import { execFile } from 'node:child_process';
import { pathToFileURL } from 'node:url';

/** A thread would not do: closing its descriptor releases this process's lock. `immutable` ignores that lock and the log. */
const program = `
const database = new (require('node:sqlite').DatabaseSync)(process.argv[1] + '?immutable=1', { readOnly: true });
process.exitCode = database.prepare('PRAGMA quick_check(1)').get().quick_check === 'ok' ? 0 : 1;`;

/** Reports whether the file passed. It must not change until then. The returned function cancels the check. */
export function checkStoreFile(file: string, onEnd: (hasPassed: boolean) => void): () => void {
  let isCancelled = false;
  const child = execFile(
    process.execPath,
    ['-e', program, pathToFileURL(file).href],
    { env: { ...process.env, NODE_OPTIONS: '' }, windowsHide: true },
    (error) => isCancelled || onEnd(error === null),
  );
  return () => {
    isCancelled = true;
    child.kill('SIGKILL');
  };
}
