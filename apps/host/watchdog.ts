/**
 * Ends the processes and removes the folders of tasks when their worker dies, even by SIGKILL. A shell holds a pipe from the
 * worker and acts when the pipe closes. On Windows, the system ends child processes with their parent.
 */
import { spawn } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/** Between SIGTERM and SIGKILL: time to clean up, but far below a lease, after which a task is retried. */
export const graceMs = 2_000;

/** Each input line lists the running process groups. A service manager may signal the shell together with the worker. */
const script = `
trap '' HUP INT TERM
while read -r line; do groups=$line; done
if [ -n "$groups" ]; then
  kill -s TERM -- $groups
  sleep ${graceMs / 1_000}
  kill -s KILL -- $groups
fi
rm -rf -- "$1"`;

const groups = new Set<number>();
let watchdog: { readonly root: string; update(): void } | undefined;

function startWatchdog() {
  const root = mkdtempSync(join(tmpdir(), 'ampmesh-tasks-'));
  if (process.platform === 'win32') {
    process.once('exit', () => rmSync(root, { recursive: true, force: true }));
    return { root, update: () => undefined };
  }
  const shell = spawn('/bin/sh', ['-c', script, 'ampmesh-watchdog', root], {
    stdio: ['pipe', 'ignore', 'ignore'],
    detached: true,
    cwd: '/',
  });
  const warn = (error: Error) => process.emitWarning(`Tasks may outlive this worker: ${error.message}`);
  shell.on('error', warn).stdin.on('error', warn);
  shell.unref();
  return { root, update: () => void shell.stdin.write(`${[...groups].map((pid) => -pid).join(' ')}\n`) };
}

/** Creates a temporary folder that does not outlive this process. */
export function createTaskFolder(): string {
  watchdog ??= startWatchdog();
  // A long-running worker can lose its folder to the system's cleanup of temporary files.
  mkdirSync(watchdog.root, { recursive: true, mode: 0o700 });
  return mkdtempSync(join(watchdog.root, 'task-'));
}

/** Ends the process group `pid` when this process ends. Returns a function that cancels this. */
export function watchProcessGroup(pid: number): () => void {
  watchdog ??= startWatchdog();
  const { update } = watchdog;
  groups.add(pid);
  update();
  return () => {
    groups.delete(pid);
    update();
  };
}
