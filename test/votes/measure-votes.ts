/**
 * `node measure-votes.ts ROOT FOLDER`: prints the CPU ms of a vote in that release, on four nodes. With a third word, it
 * measures a call and a coalition of one part instead. It needs Linux.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { RunningAgent } from '../../client.ts';
import { killSpawnedNodes, type NodeProcess, spawnNode } from '../../node/local/spawn-node.ts';

const [root, folder, measuresWork] = process.argv.slice(2) as [string, string, string?];
const counts = measuresWork ? { warmUp: 300, measured: 600 } : { warmUp: 20, measured: 64 };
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

/** @param scale multiplies the counts, so that the idle traffic stays a small share of a cheap request's cost */
async function measure(vote: () => Promise<unknown>, scale: number): Promise<number> {
  async function repeat(count: number): Promise<void> {
    for (let done = 0; done < count; done++)
      if ((await vote()) !== 'yes') throw new Error('A vote has failed.');
    await sleep(settleMs);
  }

  await repeat(scale * counts.warmUp);
  const beforeMs = readCpuMs();
  await repeat(scale * counts.measured);
  return (readCpuMs() - beforeMs) / (scale * counts.measured);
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

try {
  for (const name of ['grower', 'drone', 'rover', 'mast']) await start(name);
  await sleep(settleMs);

  const part = { goal: 'Water', parts: { one: reply.with('Water?') } };
  const kinds = measuresWork
    ? {
        call: () => voters[0]!.call(reply, 'Water?'),
        coalition: async () => (await voters[0]!.formCoalition(part)).results.one,
      }
    : { calls: decideByCalls, majority: () => decide('majority'), byzantine: () => decide('byzantine') };

  const costs: Record<string, number> = {};
  for (const [name, run] of Object.entries(kinds)) costs[name] = await measure(run, name === 'call' ? 8 : 1);
  console.log(JSON.stringify(costs));
} finally {
  await killSpawnedNodes();
}
process.exit();
