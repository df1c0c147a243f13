/** Runs a user's program for one task. The program and its child processes end with the task, or with this process. */
import { type ChildProcessWithoutNullStreams, spawnSync } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { spawn } from 'cross-spawn';
import { limits } from '../../protocol/limits.ts';
import { decodeText, decodeUtf8 } from '../../protocol/text/index.ts';
import { createFileNames } from './file-names.ts';
import { graceMs, watchProcessGroup } from './watchdog.ts';

interface ProcessInit {
  readonly signal: AbortSignal;
  readonly cwd?: string;
  /** Environment variables to add to this process's environment. */
  readonly env?: Readonly<Record<string, string>>;
  /** Replaces the variables of this process. */
  readonly baseEnv?: NodeJS.ProcessEnv | undefined;
  /** Whether the first word is a line for the shell. Only the user writes such a line, never a task. */
  readonly shell?: boolean;
}

const complaintCharsMax = 300;

export function startMemberProcess([program, ...args]: readonly string[], { signal, ...init }: ProcessInit) {
  signal.throwIfAborted();
  const { AMPMESH_TOKEN: _secret, ...env } = { ...(init.baseEnv ?? process.env), ...init.env };
  const hasGroups = process.platform !== 'win32';
  // Node.js itself starts no `.cmd` program, such as `npm` on Windows.
  const child = spawn(program!, args, {
    ...init,
    env,
    detached: hasGroups,
    windowsHide: true,
  }) as ChildProcessWithoutNullStreams;
  const unwatch = child.pid === undefined ? undefined : watchProcessGroup(child.pid);
  let complaint = '';
  let startCode: string | undefined;
  let killing: NodeJS.Timeout | undefined;
  child.stderr.setEncoding('utf8').on('data', (text: string) => {
    complaint = (complaint + text).slice(-complaintCharsMax);
  });
  // A program need not read its input.
  child.stdin.on('error', () => undefined);

  function send(name: NodeJS.Signals): void {
    if (child.pid === undefined) return;
    // Windows has no process groups, and would end only the shell that has started the program.
    if (!hasGroups && child.exitCode === null) {
      spawnSync('taskkill', ['/pid', String(child.pid), '/t', '/f'], { windowsHide: true });
    }
    try {
      if (hasGroups) process.kill(-child.pid, name);
    } catch {
      // Every process of the group has exited.
    }
  }

  function stop(): void {
    if (killing !== undefined) return;
    send('SIGTERM');
    killing = setTimeout(() => send('SIGKILL'), graceMs);
  }

  signal.addEventListener('abort', stop);
  child.once('exit', stop);
  /** Why the process failed; `undefined` after exit code 0. */
  const failure = new Promise<string | undefined>((resolve) => {
    child.once('error', (error: NodeJS.ErrnoException) => {
      startCode = error.code;
      resolve(`it could not be started (${error.message})`);
    });
    child.once('close', (code, by) => {
      clearTimeout(killing);
      unwatch?.();
      signal.removeEventListener('abort', stop);
      const said = complaint.trim() === '' ? '' : `: ${complaint.trim()}`;
      resolve(code === 0 ? undefined : `it ended with ${by ?? `exit code ${code}`}${said}`);
    });
  });
  return {
    pid: child.pid,
    stdin: child.stdin,
    stdout: child.stdout,
    stderr: child.stderr,
    failure,
    stop,
    hasComplained: () => complaint.trim() !== '',
    startCode: () => startCode,
    exitCode: () => child.exitCode,
  };
}

interface CommandInit extends ProcessInit {
  /** Written to stdin. */
  readonly line: string;
  /** The folder for the task's output files, and the name by which the program knows it. */
  readonly out: string;
  readonly outName: string;
  readonly onStderr?: (text: string) => void;
}

/**
 * Runs a command to its end and returns its output as text. Output that is not UTF-8 is also saved unchanged, as the file
 * `stdout` in `out`.
 * @throws Error when it fails or prints too much; `cause` is the system's error code when it could not be started.
 */
export async function runCommand(
  command: readonly string[],
  { line, out, outName, onStderr, ...init }: CommandInit,
): Promise<string> {
  const bytesMax = limits.longBytesMax;
  const running = startMemberProcess(command, init);
  running.stdin.end(`${line}\n`);
  if (onStderr !== undefined) running.stderr.on('data', onStderr);
  const chunks: Buffer[] = [];
  let bytes = 0;
  running.stdout.on('data', (chunk: Buffer) => {
    bytes += chunk.length;
    if (bytes > bytesMax) running.stop();
    else chunks.push(chunk);
  });
  const failure = await running.failure;
  if (bytes > bytesMax) {
    throw new Error(`it printed more than ${bytesMax / 2 ** 20} MiB: write files to ${outName} instead`);
  }
  const printed = Buffer.concat(chunks);
  if (failure !== undefined) {
    // Many test runners report their failures on stdout.
    const tail = running.hasComplained() ? '' : printed.subarray(-complaintCharsMax).toString().trim();
    throw new Error(tail === '' ? failure : `${failure}: ${tail}`, { cause: running.startCode() });
  }
  const exact = decodeUtf8(printed);
  if (exact !== undefined) return exact.replace(/^\ufeff/, '');
  const name = createFileNames(out).place('stdout');
  await writeFile(join(out, name), printed, { flag: 'wx' });
  return (
    decodeText(printed)?.text || `The output is binary. Its ${bytes} bytes are in the result file "${name}".`
  );
}
