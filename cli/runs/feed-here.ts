/** Feeds a run of shards in this command, or leaves that to this machine's service. */
import { setTimeout as sleep } from 'node:timers/promises';
import { feedRun, hasRunFolder } from '../../apps/feeder/index.ts';
import type { Runs, ShownBatch } from '../../apps/runs/index.ts';
import type { QueueInit } from '../../client/queue/index.ts';
import type { Agent } from '../../client.ts';
import { accessOf, listLocalNodes } from '../../node/local/local-nodes.ts';
import { AmpError } from '../../protocol/errors.ts';
import { askService } from '../../server/service/service-client.ts';
import { findNodes, type NodeChoice } from '../connect/find-nodes.ts';
import { note } from '../terminal/screen.ts';

interface Opened {
  readonly runs: Runs;
  readonly agent: Agent;
  readonly init: QueueInit;
}

/** Only its owner can feed a run, on a machine that has its folder. */
export function mayFeed({ owner, endedAt, batch: { shards } }: ShownBatch, init: QueueInit): boolean {
  return shards !== undefined && endedAt === undefined && owner === init.owner?.did && hasRunFolder(shards);
}

/** Feeds the run during `follow`, if this command can. If another process feeds it, this one stands by. */
export async function whileFeeding<Value>(
  id: string,
  opened: Opened,
  follow: () => Promise<Value>,
): Promise<Value> {
  const { runs, agent, init } = opened;
  const show = async () => (await runs.show(id, ['batch'])) as ShownBatch;
  if (!mayFeed(await show(), init)) return follow();

  // Without a feeder, a cancelled run looks as if it had ended.
  async function followOnceFed(): Promise<Value> {
    for (let run = await show(); run.endedAt === undefined && !run.batch.shards!.isFed; run = await show()) {
      await sleep(100);
    }
    return follow();
  }

  const feeder = feedRun(agent, init, id, note);
  try {
    return await Promise.race([followOnceFed(), feeder.ended as Promise<never>]);
  } finally {
    await Promise.allSettled([feeder.stop()]);
  }
}

/** Whether this machine's service runs, and has the node that the command uses. */
export async function hasServiceOf(choice: NodeChoice): Promise<boolean> {
  const pid = (await askService())?.node.pid;
  const own = listLocalNodes().find((node) => node.pid === pid);
  const url = own && accessOf(own, 'agent', undefined).agentUrl;
  return findNodes({ ...choice, json: true }, 'agent').some(({ agentUrl }) => agentUrl === url);
}

/** @param results for a batch without shards: its file */
export async function handToService(id: string, results?: { out: string; skipNull?: boolean | undefined }) {
  const { addPart, toPartName } = await import('../../server/service/manage-parts.ts');
  const name = toPartName(`run-${id.split(':')[0]}`);
  // Reading and writing shards would keep the process busy that the other parts share.
  const { problem } = await addPart(name, { feed: id, ...(results ?? { isolate: true }) });
  if (problem !== undefined) {
    const what = `The run ${id} is stored, but the service cannot take it: ${problem}`;
    throw new AmpError('AMP-1502', what, {}, undefined, `See "ampmesh logs ${name}".`);
  }
}
