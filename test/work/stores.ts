/** The two stores for jobs and queues, for tests that run on both. */
import { join } from 'node:path';
import type { Agent } from '../../client/index.ts';
import { QueueLink } from '../../client/queue/index.ts';
import { findNatsVersion, type NatsCluster, spawnNats } from '../../node/local/spawn-nats.ts';
import type { WorkStoreKind } from '../../protocol/raft/index.ts';
import { until } from '../harness/nodes.ts';
import { reportMissing } from '../tiers.ts';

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
