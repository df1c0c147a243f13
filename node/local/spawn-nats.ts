/** A NATS JetStream cluster on loopback, for benchmarks and tests. It needs `nats-server` on the path. */

import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { promisify } from 'node:util';
import { AmpError } from '../../protocol/errors.ts';
import { findFreePorts } from './free-ports.ts';

export interface NatsCluster {
  /** The value for `--work-store`. */
  readonly url: string;
  readonly version: string;
  readonly pids: readonly number[];
  /** Whether the servers fsync before they acknowledge, which NATS can do from 2.10 on. */
  readonly isSynced: boolean;
  /** `kill -9`. */
  kill(at: number): Promise<void>;
  /** Starts a killed server again, with its data unless `isWiped`. */
  restart(at: number, init?: { readonly isWiped?: boolean }): Promise<void>;
  stop(): Promise<void>;
}

/** Returns the version of `nats-server`, or `undefined` if it is not installed. */
export function findNatsVersion(command = 'nats-server'): Promise<string | undefined> {
  return promisify(execFile)(command, ['--version']).then(
    ({ stdout }) => /\d+\.\d+\.\d+/.exec(stdout)?.[0],
    () => undefined,
  );
}

export interface SpawnNatsInit {
  readonly serverCount?: number;
  /** More lines for each server's configuration file. */
  readonly config?: string;
  /** More settings of JetStream, or false to turn it off. */
  readonly jetstream?: string | false;
  readonly command?: string;
}

export async function spawnNats(
  folder: string,
  { serverCount = 3, config = '', jetstream = '', command = 'nats-server' }: SpawnNatsInit = {},
): Promise<NatsCluster> {
  const version = await findNatsVersion(command);
  if (version === undefined) throw new AmpError('AMP-1503', 'nats-server is not installed.');
  const isSynced = !/^2\.\d\./.test(version);
  const ports = await findFreePorts(2 * serverCount);
  const routes = ports.slice(serverCount).map((port) => `"nats://127.0.0.1:${port}"`);
  const servers: ChildProcess[] = [];
  mkdirSync(folder, { recursive: true });

  async function restart(at: number, { isWiped = false } = {}): Promise<void> {
    const data = join(folder, `nats-${at}`);
    const file = join(folder, `nats-${at}.conf`);
    if (isWiped) rmSync(data, { recursive: true, force: true });
    const lines = [
      `server_name: nats-${at}`,
      `listen: "127.0.0.1:${ports[at]}"`,
      jetstream === false
        ? ''
        : `jetstream { store_dir: ${JSON.stringify(data)}${isSynced ? ', sync_interval: always' : ''}\n${jetstream} }`,
      serverCount === 1
        ? ''
        : `cluster { name: ampmesh, listen: "127.0.0.1:${ports[serverCount + at]}", routes: [${routes}] }`,
      config,
    ];
    writeFileSync(file, lines.join('\n'));
    const server = spawn(command, ['--config', file], { stdio: ['ignore', 'ignore', 'pipe'] });
    servers[at] = server;
    let lastLine = '';
    await new Promise<void>((resolve, reject) => {
      server.once('close', () => reject(new AmpError('AMP-1503', `nats-server ended: ${lastLine}`)));
      createInterface({ input: server.stderr }).on('line', (line) => {
        lastLine = line;
        if (line.includes('Server is ready')) resolve();
      });
    });
  }

  async function kill(at: number): Promise<void> {
    if (servers[at]!.kill('SIGKILL')) await once(servers[at]!, 'exit');
  }

  const all = ports.slice(0, serverCount);
  await Promise.all(all.map((_, at) => restart(at)));
  return {
    url: all.map((port) => `nats://127.0.0.1:${port}`).join(),
    version,
    get pids() {
      return servers.map(({ pid }) => pid!);
    },
    isSynced,
    kill,
    restart,
    stop: async () => void (await Promise.all(all.map((_, at) => kill(at)))),
  };
}
