/** Runs one shell command under a time limit. In a sandbox, its memory, processes and output are limited too. */
import { execFile } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { promisify } from 'node:util';
import { startMemberProcess } from '../../host/member-process.ts';
import { createTaskFolder } from '../../host/watchdog.ts';
import type { Gpu, GpuPool } from './gpus.ts';
import type { Sandbox } from './open-sandbox.ts';

export interface ShellInit {
  readonly cwd: string;
  readonly signal: AbortSignal;
  readonly timeoutMs: number;
  readonly sandbox?: Sandbox | undefined;
  /** The command waits for a GPU of this pool, and has that GPU alone. The time limit starts after the wait. */
  readonly gpus?: GpuPool | undefined;
  /** With `network: setup`, the sandbox gives only this command the machine's network. */
  readonly isSetup?: boolean;
  /** Receives the end of the output, also of a command that succeeds. */
  readonly onOutput?: (log: string) => void;
  /** Receives each part of stdout. */
  readonly onStdout?: (text: string) => void;
  readonly input?: string;
  /** Further environment variables. A sandbox passes none on. */
  readonly env?: Readonly<Record<string, string>>;
}

export interface ShellResult {
  /** How the command failed, such as "ended with exit code 1". */
  readonly failure: string | undefined;
  /** The end of stdout and stderr. */
  readonly log: string;
  /** The shell could not find or execute a program. */
  readonly isUnstartable: boolean;
}

const logCharsMax = 8_000;
const outputCharsMax = 2 ** 26;
const processesMax = 512;
/** A resource limit applies to each process alone, and control groups need privileges. So the total is polled. */
const measureEveryMs = 500;

/** @throws the reason of `signal` */
export function runShell(command: string, init: ShellInit): Promise<ShellResult> {
  return init.gpus?.use(init.signal, (gpu) => run(command, init, gpu)) ?? run(command, init);
}

async function run(command: string, init: ShellInit, gpu?: Gpu): Promise<ShellResult> {
  const { cwd, sandbox, timeoutMs, isSetup = false, env = {} } = init;
  init.signal.throwIfAborted();
  const limit = new AbortController();
  const signal = AbortSignal.any([init.signal, limit.signal]);
  const temporary = sandbox && createTaskFolder();
  const words = sandbox?.wrap(command, { cwd, temporary: temporary!, isSetup, devices: gpu?.devices }) ?? [
    command,
  ];
  const running = startMemberProcess(words, {
    cwd,
    signal,
    ...(sandbox === undefined ? { env: { ...env, ...gpu?.env }, shell: true } : { baseEnv: sandbox.env }),
  });
  const timeout = setTimeout(
    () => limit.abort(`took longer than ${timeoutMs / 1_000} s`),
    Math.min(timeoutMs, 2 ** 31 - 1),
  );
  const watch =
    sandbox &&
    setInterval(() => {
      const { count, kiB } = measureDescendants(running.pid);
      if (kiB > sandbox.memoryMiB * 1_024) limit.abort(`used more than ${sandbox.memoryMiB} MiB of memory`);
      if (count > processesMax) limit.abort(`started more than ${processesMax} processes`);
    }, measureEveryMs);
  let log = '';
  let printedCount = 0;
  running.stdin.end(init.input);
  if (init.onStdout !== undefined) running.stdout.on('data', init.onStdout);
  for (const stream of [running.stdout, running.stderr]) {
    stream.setEncoding('utf8').on('data', (text: string) => {
      printedCount += text.length;
      log = (log + text).slice(-logCharsMax);
      if (sandbox !== undefined && printedCount > outputCharsMax) {
        limit.abort(`printed more than ${outputCharsMax / 2 ** 20} MiB`);
      }
    });
  }
  const hasFailed = (await running.failure) !== undefined;
  clearTimeout(timeout);
  clearInterval(watch);
  if (temporary !== undefined) await removeFolder(temporary);
  init.signal.throwIfAborted();
  init.onOutput?.(log);
  const exitCode = running.exitCode();
  const ending = exitCode === null ? 'was killed' : `ended with exit code ${exitCode}`;
  const ownFailure = hasFailed ? ending : undefined;
  return {
    failure: limit.signal.aborted ? limit.signal.reason : ownFailure,
    log: `${printedCount > logCharsMax ? '[earlier output omitted]\n' : ''}${log.toWellFormed().trimEnd()}`,
    isUnstartable: exitCode === 126 || exitCode === 127,
  };
}

/** Go, for example, makes the folders of its module cache read-only. */
export async function removeFolder(folder: string): Promise<void> {
  const remove = () => rm(folder, { recursive: true, force: true, maxRetries: 3 });
  await remove().catch(() => promisify(execFile)('chmod', ['-R', 'u+rwX', folder]).then(remove));
}

/** The number of processes below `root`, and their memory without mapped files. @see proc(5) */
function measureDescendants(root: number | undefined): { count: number; kiB: number } {
  const children = Map.groupBy(
    readdirSync('/proc').filter((name) => /^\d+$/.test(name)),
    (pid) => /^.*\) \S (\d+)/s.exec(readProcessFile(pid, 'stat'))?.[1],
  );
  const tree = new Set([String(root)]);
  let kiB = 0;
  for (const pid of tree) {
    for (const child of children.get(pid) ?? []) tree.add(child);
    for (const [, size] of readProcessFile(pid, 'status').matchAll(/^Rss(?:Anon|Shmem):\s+(\d+)/gm)) {
      kiB += Number(size);
    }
  }
  return { count: tree.size, kiB };
}

function readProcessFile(pid: string, name: string): string {
  try {
    return readFileSync(`/proc/${pid}/${name}`, 'latin1');
  } catch {
    // The process has ended.
    return '';
  }
}
