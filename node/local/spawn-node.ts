/** Starts a real node as a child process, for benchmarks and for tests that kill, overload or inspect it. */
import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { AmpError } from '../../protocol/errors.ts';
import { commandFile, commandFlags } from './own-command.ts';

export interface SpawnNodeInit {
  readonly name: string;
  /** Data folder. Spawning again with the same folder restarts the node. */
  readonly data: string;
  readonly mesh: string;
  readonly bootstrap?: readonly string[];
  readonly port?: number;
  /** Empty for an open mesh. @default {@link localSwarmKey}, unless the flags have a key or a link */
  readonly swarmKey?: string;
  /** More flags of `ampmesh node`. */
  readonly flags?: readonly string[];
  /** The command to run. @default this clone's own */
  readonly command?: string;
  /** Flags of Node itself, such as `--cpu-prof`. */
  readonly execArgv?: readonly string[];
  /** Shares this user's home folder, so that their commands find the node. @default a home inside `data` */
  readonly isShared?: boolean;
}

export interface NodeProcess {
  readonly name: string;
  readonly process: ChildProcess;
  readonly pid: number;
  readonly did: string;
  readonly agentUrl: string;
  readonly httpUrl: string;
  /** The operator's key. */
  readonly token: string;
  readonly agentToken: string;
  /** Multiaddrs for other nodes. */
  readonly addresses: readonly string[];
  readonly readyMs: number;
  readonly isAlive: boolean;
  /** Resident memory now, in bytes (Linux and macOS). */
  residentBytes(): number;
  /** SIGTERM; resolves with the exit code. */
  stop(): Promise<number | null>;
  /** `kill -9`. */
  kill(): Promise<void>;
}

export { commandFlags };

/** This key is not secret. It makes the meshes of tests and benchmarks closed, like the meshes of `ampmesh up`. */
export const localSwarmKey = 'ab'.repeat(32);

/** Startup can take minutes on a busy machine. A process that takes longer than this is considered hung. */
export const startTimeoutMs = 300_000;

interface ReadyLine {
  readonly msg: string;
  readonly did: string;
  readonly agentUrl: string;
  readonly addresses: readonly string[];
  readonly tokenFile: string;
  /** The first release has none. */
  readonly agentTokenFile?: string;
  readonly readyMs: number;
}

const running = new Set<ChildProcess>();

/** Kills every node that this process has spawned, also those that are still starting, and waits for their end. */
export async function killSpawnedNodes(): Promise<void> {
  await Promise.all([...running].map((child) => child.kill('SIGKILL') && once(child, 'exit')));
}

/** Starts `ampmesh node` and waits until it is ready. The node listens on loopback unless the flags set an address. */
export async function spawnNode(init: SpawnNodeInit): Promise<NodeProcess> {
  const isToldWhere = init.flags?.some((flag) => flag === '--listen' || flag === '--join');
  const isToldKey = init.flags?.some((flag) => flag === '--swarm-key' || flag === '--join');
  const { swarmKey = isToldKey ? '' : localSwarmKey } = init;
  const child = spawn(
    process.execPath,
    [
      ...commandFlags(),
      ...(init.execArgv ?? []),
      init.command ?? commandFile,
      'node',
      ...['--name', init.name, '--data', init.data, '--mesh', init.mesh, '--port', String(init.port ?? 0)],
      ...(isToldWhere ? [] : ['--listen', '/ip4/127.0.0.1/tcp/0']),
      ...(init.bootstrap === undefined || init.bootstrap.length === 0
        ? []
        : ['--bootstrap', init.bootstrap.join(',')]),
      ...(swarmKey === '' ? [] : ['--swarm-key', swarmKey]),
      ...(init.flags ?? []),
    ],
    {
      stdio: ['ignore', 'ignore', 'pipe'],
      env: {
        AMPMESH_EMBEDDER: 'builtin',
        ...process.env,
        ...(!init.isShared && { AMPMESH_HOME: join(init.data, 'home'), NODE_OPTIONS: '' }),
      },
    },
  );
  running.add(child.once('exit', () => running.delete(child)));
  const exited = new Promise<number | null>((resolve) => child.once('exit', resolve));
  const ready = await readFirstLine(`The node ${init.name}`, child, child.stderr, (line) => {
    const entry = line.startsWith('{') ? (JSON.parse(line) as ReadyLine) : undefined;
    return entry?.msg === 'ready' ? entry : undefined;
  });
  return {
    name: init.name,
    process: child,
    pid: child.pid!,
    did: ready.did,
    agentUrl: ready.agentUrl,
    httpUrl: ready.agentUrl.replace(/^ws/, 'http').replace('/amp/mesh', ''),
    token: readFileSync(ready.tokenFile, 'utf8').trim(),
    agentToken: readFileSync(ready.agentTokenFile ?? ready.tokenFile, 'utf8').trim(),
    addresses: ready.addresses,
    readyMs: ready.readyMs,
    get isAlive() {
      return child.exitCode === null && child.signalCode === null;
    },
    residentBytes: () => readResidentBytes(child.pid!),
    async stop() {
      child.kill('SIGTERM');
      return exited;
    },
    async kill() {
      child.kill('SIGKILL');
      await exited;
    },
  };
}

/**
 * Resolves with the first line of a child's output that `read` accepts. Later output is discarded, so that the pipe
 * never fills.
 * @throws AmpError AMP-1503 with the last output, if the child ends first or hangs
 */
export function readFirstLine<T>(
  name: string,
  child: ChildProcess,
  output: NodeJS.ReadableStream,
  read: (line: string) => T | undefined,
  timeoutMs = startTimeoutMs,
): Promise<T> {
  const { promise, resolve, reject } = Promise.withResolvers<T>();
  let tail = '';
  const fail = (what: string): void =>
    reject(new AmpError('AMP-1503', `${name} ${what}: ${tail.trim()}.`, { name }));
  const timer = setTimeout(() => {
    child.kill('SIGKILL');
    fail(`was not ready within ${timeoutMs / 1_000} s`);
  }, timeoutMs);
  for (const stream of [child.stdout, child.stderr]) {
    stream?.on('data', (chunk: Buffer) => {
      tail = `${tail}${chunk}`.slice(-1_000);
    });
  }
  child.once('exit', (code) => fail(`ended with ${code}`));
  createInterface({ input: output }).on('line', (line) => {
    const value = read(line);
    if (value !== undefined) resolve(value);
  });
  return promise.finally(() => clearTimeout(timer));
}

export function readResidentBytes(pid: number): number {
  if (process.platform === 'darwin') {
    return Number(execFileSync('ps', ['-o', 'rss=', '-p', String(pid)])) * 1024;
  }
  const line = /VmRSS:\s+(\d+) kB/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'));
  return Number(line?.[1] ?? 0) * 1024;
}
