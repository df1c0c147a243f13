/**
 * `node measure-work.ts ROOT FOLDER` makes the calls or coalitions of one part that its parent orders, on four nodes of
 * that release, and replies with their CPU ms. It needs Linux.
 */
import { on } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { RunningAgent } from '../../../client.ts';
import { killSpawnedNodes, type NodeProcess, spawnNode } from '../../../node/local/spawn-node.ts';

const [root, folder] = process.argv.slice(2) as [string, string];
/** The nodes learn of each other's agents in this time. */
const settleMs = 5_000;
const client: typeof import('../../../client.ts') = await import(
  createRequire(join(root, 'package.json')).resolve('ampmesh/client')
);

const reply = client.defineSkill({ name: 'reply', description: 'Replies with a ballot', readOnly: true });
const nodes: NodeProcess[] = [];
const voters: RunningAgent[] = [];

async function start(name: string): Promise<void> {
  const node = await spawnNode({
    name,
    mesh: 'cost',
    data: join(folder, name),
    command: join(root, 'cli/ampmesh.js'),
    bootstrap: nodes.flatMap(({ addresses }) => addresses),
  });
  nodes.push(node);

  const voter = client.defineAgent({ name, onBallot: () => 'yes', skills: [reply.handle(() => 'yes')] });
  const address = { url: node.agentUrl, token: node.agentToken };
  voters.push(...(await client.startAgents([voter], { nodes: [address] })));
}

function readCpuMs(): number {
  const threads = [process, ...nodes].flatMap(({ pid }) =>
    readdirSync(`/proc/${pid}/task`).map((task) =>
      readFileSync(`/proc/${pid}/task/${task}/schedstat`, 'utf8'),
    ),
  );
  return threads.reduce((sum, line) => sum + Number.parseInt(line, 10) / 1e6, 0);
}

async function serveOrders(): Promise<void> {
  const part = { goal: 'Water', parts: { one: reply.with('Water?') } };
  const kinds = {
    call: () => voters[0]!.call(reply, 'Water?'),
    coalition: async () => (await voters[0]!.formCoalition(part)).results.one,
  };

  process.send!('ready');
  for await (const [order] of on(process, 'message', { close: ['disconnect'] })) {
    const { kind, count } = order as { kind: keyof typeof kinds; count: number };
    const beforeMs = readCpuMs();
    for (let done = 0; done < count; done++) {
      if ((await kinds[kind]()) !== 'yes') throw new Error(`A ${kind} has failed.`);
    }
    process.send!(readCpuMs() - beforeMs);
  }
}

try {
  for (const name of ['grower', 'drone', 'rover', 'mast']) await start(name);
  await sleep(settleMs);
  await serveOrders();
} finally {
  await killSpawnedNodes();
}
process.exit();
