/**
 * `node measure-coalitions.ts ROOT FOLDER WAY…` runs four nodes of the release in ROOT, with a requester and three bidders.
 * For each way, it prints the CPU time of one task in all five processes, and the tasks a second.
 */
import { spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { localSwarmKey } from '../../../node/local/spawn-node.ts';
import { readCpuMs } from '../../bench/report.ts';

interface Ready {
  readonly addresses: string[];
  readonly agentUrl: string;
  readonly agentTokenFile: string;
}

const [root, folder, ...chosen] = process.argv.slice(2) as [string, string, ...(keyof typeof ways)[]];
const counts = { warmUp: 100, measured: 200, atOnce: 4 };
/** Batches of outcomes are part of the cost. */
const settleMs = 3_500;
const client: typeof import('../../../client.ts') = await import(
  createRequire(join(root, 'package.json')).resolve('ampmesh/client')
);

const probe = client.defineSkill({ name: 'probe', description: 'Measures soil moisture' });
const quote = client.defineSkill({ name: 'quote', description: 'Names a price' });
const bidders = ['drone', 'rover', 'mast'];
const addresses: string[] = [];
const pids = [process.pid];

function startNode(name: string): Promise<Ready> {
  const flags = ['--name', name, '--data', join(folder, name), '--port', '0', '--embedder', 'builtin'];
  flags.push('--listen', '/ip4/127.0.0.1/tcp/0', '--swarm-key', localSwarmKey);
  if (addresses.length > 0) flags.push('--bootstrap', addresses.join());

  const child = spawn(process.execPath, [join(root, 'cli/ampmesh.js'), 'node', ...flags]);
  pids.push(child.pid!);
  process.on('exit', () => child.kill('SIGKILL'));

  return new Promise((resolve, reject) => {
    child.on('exit', (code) => reject(new Error(`The node ${name} ended with ${code}.`)));
    createInterface({ input: child.stderr }).on('line', (line) => {
      if (line.includes('"msg":"ready"')) resolve(JSON.parse(line));
    });
  });
}

async function start(name: string, skills = [probe.handle(() => 'dry'), quote.handle(() => '1')]) {
  const ready = await startNode(name);
  addresses.push(...ready.addresses);
  const nodes = [{ url: ready.agentUrl, token: readFileSync(ready.agentTokenFile, 'utf8').trim() }];
  return (await client.startAgents([client.defineAgent({ name, skills })], { nodes }))[0]!;
}

for (const name of bidders) await start(name);
const grower = await start('grower', []);
await sleep(settleMs);
await grower.find(probe.description, { count: bidders.length });

const ways = {
  coalition: (plot: string) =>
    grower.formCoalition({ goal: `Survey ${plot}`, parts: { soil: probe.with(plot) } }),
  async calls(plot: string) {
    await Promise.all(bidders.map((to) => grower.call(quote, plot, { to })));
    await grower.call(probe, plot, { to: bidders[0]! });
  },
};

async function repeat(count: number, run: (plot: string) => Promise<unknown>): Promise<void> {
  let left = count;
  async function runInTurn(): Promise<void> {
    while (left > 0) await run(`plot ${count}.${left--}`);
  }
  await Promise.all(Array.from({ length: counts.atOnce }, runInTurn));
}

for (const way of chosen) {
  // On a busy machine, code of 0.9.0 that is not compiled yet can miss the time for bids.
  await repeat(counts.warmUp, (plot) => ways[way](plot).catch(console.error));
  await sleep(settleMs);

  const cpuBeforeMs = readCpuMs(pids);
  const startedAtMs = performance.now();
  await repeat(counts.measured, ways[way]);
  const rate = (1_000 * counts.measured) / (performance.now() - startedAtMs);
  await sleep(settleMs);
  console.log(JSON.stringify({ way, cpuMs: (readCpuMs(pids) - cpuBeforeMs) / counts.measured, rate }));
}
process.exit();
