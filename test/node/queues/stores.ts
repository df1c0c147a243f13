/** The two stores for jobs and queues, for tests that run on both. */
import { execFileSync } from 'node:child_process';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { QueueLink } from '../../../client/queue/index.ts';
import type { Agent, Queue } from '../../../client.ts';
import { findNatsVersion, type NatsCluster, spawnNats } from '../../../node/local/spawn-nats.ts';
import type { WorkStoreKind } from '../../../protocol/raft/index.ts';
import { until } from '../../harness/nodes.ts';
import { reportMissing } from '../../tiers.ts';

export interface TestStore {
  /** The setting for a node in this process, and the same as flags. */
  readonly workStore: string;
  readonly flags: readonly string[];
  readonly nats: NatsCluster | undefined;
  stop(): Promise<void>;
}

/** Returns the stores that can run on this machine. */
export async function listStores(): Promise<readonly WorkStoreKind[]> {
  if ((await findNatsVersion()) !== undefined) return ['raft', 'nats'];
  reportMissing('The tests of the NATS work store need nats-server.');
  return ['raft'];
}

/** Returns a `nats-server` of version 2.10 or later. Debian's is older, so `.ci/run` builds one. */
export async function findCurrentNats(): Promise<string | undefined> {
  const cache = process.env.XDG_CACHE_HOME ?? join(homedir(), '.cache');
  for (const command of ['nats-server', join(cache, 'ampmesh-test-nats/nats-server')]) {
    if (!/^2\.\d\./.test((await findNatsVersion(command)) ?? '2.0.0')) return command;
  }
  return void reportMissing('The test of handshake_first needs nats-server 2.10 or later.');
}

/** Creates a self-signed certificate. `settings` are the lines for a NATS server's `tls` block. */
export function createCertificate(folder: string, names: string) {
  const cert = join(folder, 'cert.pem');
  const key = join(folder, 'key.pem');
  const request = ['req', '-x509', '-newkey', 'ed25519', '-nodes', '-out', cert, '-keyout', key];
  const subject = ['-subj', '/CN=test', '-addext', `subjectAltName=${names}`];
  execFileSync('openssl', [...request, ...subject], { stdio: 'ignore' });
  return { cert, settings: `cert_file: "${cert}", key_file: "${key}"` };
}

/** For `nats`, starts a cluster of three servers. */
export async function openStore(kind: WorkStoreKind, folder: string): Promise<TestStore> {
  const nats = kind === 'nats' ? await spawnNats(join(folder, 'nats')) : undefined;
  const flags = nats === undefined ? [] : ['--work-store', nats.url];
  return { nats, flags, workStore: nats?.url ?? '', stop: async () => nats?.stop() };
}

/** Resolves once `count` nodes can lead the log. */
export async function untilRedundant(agent: Agent, count: number): Promise<void> {
  await until(async () => {
    const { explain } = await new QueueLink(agent, undefined, { timeoutMs: 600_000 }).call('keepers', {});
    return explain.keeperCount + (explain.external?.standbyCount ?? 0) === count;
  });
}

/** Resolves once `nodeCount` nodes serve the queue's partitions in equal shares. */
export async function untilBalanced(queue: Pick<Queue, 'stats'>, nodeCount: number): Promise<void> {
  await until(async () => {
    const shares = Map.groupBy((await queue.stats()).partitions ?? [], ({ node }) => node);
    const sizes = [...shares.values()].map(({ length }) => length);
    return (
      shares.size === nodeCount && !shares.has(undefined) && Math.max(...sizes) - Math.min(...sizes) <= 1
    );
  });
}
