/** Starts and controls the process of one version of the agents, in TypeScript or in Python. */
import { spawn } from 'node:child_process';
import { existsSync } from 'node:fs';
import { delimiter, join, resolve } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { readPackageInfo } from '../../../node/package-info.ts';
import { eventMark, type HostCommand, type HostEvent, type ReplicaStart } from './host-protocol.ts';

export type Language = 'typescript' | 'python';
export type Loaded = Extract<HostEvent, { kind: 'loaded' }>;

export interface HostProcess {
  load(files: readonly string[]): Promise<Loaded>;
  /** Resolves with false if the process ended instead. */
  start(replica?: ReplicaStart): Promise<boolean>;
  endTrial(): void;
  /** Kills the process if it has not ended shortly after `drainMs`. */
  stop(drainMs: number): Promise<void>;
  kill(): void;
  readonly ended: Promise<void>;
}

export interface HostOutput {
  onEvent(event: HostEvent): void;
  onText(line: string, stream: 'stdout' | 'stderr'): void;
}

/** Time for `onStop` and for closing the connections. */
const closeMs = 5_000;

export function startHost(
  language: Language,
  output: HostOutput,
  variables: NodeJS.ProcessEnv = {},
): HostProcess {
  const { program, args, env } = describeCommand(language);
  const child = spawn(program, args, { env: { ...variables, ...process.env, ...env }, windowsHide: true });
  const [loaded, started, ended] = [
    Promise.withResolvers<Loaded>(),
    Promise.withResolvers<boolean>(),
    Promise.withResolvers<void>(),
  ];
  function end(problem: string): void {
    loaded.resolve({ kind: 'loaded', files: [], names: [], problem });
    started.resolve(false);
    ended.resolve();
  }
  child.on('error', (error) => end(`${program} cannot be started: ${error.message}`));
  child.on('close', (code) => end(`${program} ended with code ${code}.`));
  // A process that has ended is reported by `close`.
  child.stdin.on('error', () => undefined);
  createInterface({ input: child.stderr }).on('line', (line) => output.onText(line, 'stderr'));
  createInterface({ input: child.stdout }).on('line', (line) => {
    const [text = '', json] = line.split(eventMark);
    if (text !== '' || json === undefined) output.onText(text, 'stdout');
    if (json === undefined) return;
    const event = JSON.parse(json) as HostEvent;
    if (event.kind === 'loaded') loaded.resolve(event);
    if (event.kind === 'started') started.resolve(true);
    output.onEvent(event);
  });
  function send<Reply>(command: HostCommand, reply: Promise<Reply>): Promise<Reply> {
    child.stdin.write(`${JSON.stringify(command)}\n`);
    return reply;
  }
  const kill = () => void child.kill('SIGKILL');
  return {
    load: (files) => send({ load: files }, loaded.promise),
    start: (replica) => send({ start: true, replica }, started.promise),
    endTrial: () => void send({ endTrial: true }, ended.promise),
    stop(stopMs) {
      const timer = setTimeout(kill, stopMs + closeMs);
      return send({ stopMs }, ended.promise).finally(() => clearTimeout(timer));
    },
    kill,
    ended: ended.promise,
  };
}

function describeCommand(language: Language) {
  if (language === 'typescript') {
    const host = fileURLToPath(new URL(`./typescript-host${import.meta.url.slice(-3)}`, import.meta.url));
    return { program: process.execPath, args: ['--disable-warning=ExperimentalWarning', host], env: {} };
  }
  const { VIRTUAL_ENV: environment = '.venv', PYTHONPATH: path } = process.env;
  const own = ['bin/python', 'Scripts/python.exe'].map((file) => resolve(environment, file)).find(existsSync);
  // The package of this release, as for TypeScript. Cached bytecode would hide an edit within the same second.
  const PYTHONPATH = [join(readPackageInfo().root, 'python'), path ?? []].flat().join(delimiter);
  return { program: own ?? 'python3', args: ['-B', '-u', '-m', 'ampmesh'], env: { PYTHONPATH } };
}
