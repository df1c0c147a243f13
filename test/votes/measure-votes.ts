/**
 * `node measure-votes.ts ROOT FOLDER`: prints the CPU ms of a vote in that release, on four nodes. With a third word, it
 * instead makes the calls or coalitions of one part that its parent orders, and replies with their CPU ms. It needs Linux.
 */
import { on } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { RunningAgent } from '../../client.ts';
import { killSpawnedNodes, type NodeProcess, spawnNode } from '../../node/local/spawn-node.ts';

const [root, folder, measuresWork] = process.argv.slice(2) as [string, string, string?];
const counts = { warmUp: 20, measured: 64 };
/** Receipts, digests and repetitions follow a vote. */
const settleMs = 5_000;
const client: typeof import('../../client.ts') = await import(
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

async function measure(vote: () => Promise<unknown>): Promise<number> {
  async function repeat(count: number): Promise<void> {
    for (let done = 0; done < count; done++)
      if ((await vote()) !== 'yes') throw new Error('A vote has failed.');
    await sleep(settleMs);
  }

  await repeat(counts.warmUp);
  const beforeMs = readCpuMs();
  await repeat(counts.measured);
  return (readCpuMs() - beforeMs) / counts.measured;
}

async function decide(rule: 'majority' | 'byzantine') {
  const names = voters.map(({ name }) => name);
  return (await voters[0]!.decide({ question: 'Water?', options: ['yes', 'no'], voters: names, rule }))
    .outcome;
}

async function decideByCalls() {
  const replies = await Promise.all(
    voters.slice(1).map(({ name }) => voters[0]!.call(reply, 'Water?', { to: name })),
  );
  return replies.filter((one) => one === 'yes').length >= 2 ? 'yes' : 'no';
}

async function printVoteCosts(): Promise<void> {
  const kinds = {
    calls: decideByCalls,
    majority: () => decide('majority'),
    byzantine: () => decide('byzantine'),
  };
  const costs: Record<string, number> = {};
  for (const [name, run] of Object.entries(kinds)) costs[name] = await measure(run);
  console.log(JSON.stringify(costs));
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
    for (let done = 0; done < count; done++)
      if ((await kinds[kind]()) !== 'yes') throw new Error(`A ${kind} has failed.`);
    process.send!(readCpuMs() - beforeMs);
  }
}

try {
  for (const name of ['grower', 'drone', 'rover', 'mast']) await start(name);
  await sleep(settleMs);
  await (measuresWork ? serveOrders() : printVoteCosts());
} finally {
  await killSpawnedNodes();
}
process.exit();
