/** `bench crowd`: WebSocket agents on three node processes hear, bid, vote and divide work. The baseline is a tenth of them. */
import { join } from 'node:path';
import { connect } from '@nats-io/transport-node';
import { sleep } from '../../../client/connection/index.ts';
import { createAgentKey, defineAgent, type RunningAgent, startAgents } from '../../../client.ts';
import { findNatsVersion, spawnNats } from '../../../node/local/spawn-nats.ts';
import { type NodeProcess, spawnNode } from '../../../node/local/spawn-node.ts';
import { type Endings, withNodes } from '../links/with-nodes.ts';
import { atMost, type BenchReport, describeMachine, readCpuMs, round, skippedGoal } from '../report.ts';
import { createCrowd, itemsPerAgent, request, stepNames, survey } from './steps.ts';

interface CrowdBenchInit {
  readonly size?: string | undefined;
  readonly progress?: ((line: string) => void) | undefined;
}

type Figures = Record<string, number>;

const nodeCount = 3;
const growthMax = 15;
/** A node lets 64 connections join at once. */
const joinedTogether = 50;
/** Receipts follow a step within this time, and count towards its CPU time. */
const settleMs = 1_000;
const spreadMsMax = 120_000;

export async function runCrowdBench({ size, progress }: CrowdBenchInit): Promise<BenchReport> {
  const [few, many] = size === 'tiny' ? [5, 10] : [100, 1_000];
  const figures: Figures = {};
  function add(prefix: string, measured: Figures): void {
    for (const [name, value] of Object.entries(measured)) {
      figures[`${prefix}.${name}`] = round(value);
      progress?.(`${prefix}.${name}: ${round(value)}`);
    }
  }

  for (const count of [few, many])
    await withNodes((folder, endings) =>
      measureCrowd(count, folder, endings, (step, measured) => add(`${count}.${step}`, measured)),
    );
  const goals = stepNames.map((step) => {
    const growth = figures[`${many}.${step}.cpuMs`]! / figures[`${few}.${step}.cpuMs`]!;
    return atMost(`CPU time of the ${step}, as a multiple of ${few} agents`, round(growth), growthMax);
  });

  if ((await findNatsVersion()) === undefined)
    goals.push(skippedGoal('NATS', '-', 'nats-server is not installed'));
  else add(`${many}.nats`, await withNodes((...rest) => measureNats(many, ...rest)));
  return { bench: 'crowd', machine: describeMachine(), figures, goals };
}

async function measure(servers: readonly number[], work: () => Promise<void>): Promise<Figures> {
  const pids = [process.pid, ...servers];
  const cpuBeforeMs = readCpuMs(pids);
  const startedMs = performance.now();
  await work();

  const timeMs = performance.now() - startedMs;
  await sleep(settleMs);
  return { timeMs, cpuMs: readCpuMs(pids) - cpuBeforeMs };
}

async function measureCrowd(
  count: number,
  folder: string,
  endings: Endings,
  add: (step: string, measured: Figures) => void,
) {
  const nodes: NodeProcess[] = [];
  for (let at = 0; at < nodeCount; at++) {
    const bootstrap = nodes.flatMap((node) => node.addresses);
    nodes.push(await spawnNode({ name: `n${at}`, data: join(folder, `n${at}`), mesh: 'crowd', bootstrap }));
  }
  const pids = nodes.map(({ pid }) => pid);

  const crowd = createCrowd(count);
  const waiting = [defineAgent({ name: 'user' }), ...crowd.agents];
  const running: RunningAgent[] = [];
  let placed = 0;
  endings.push(() => Promise.all(running.map((one) => one.stop(0))));

  async function place() {
    const { agentUrl: url, agentToken: token } = nodes[placed++ % nodeCount]!;
    return { nodes: [{ url, token }], key: await createAgentKey() };
  }

  async function joinAll(): Promise<void> {
    while (waiting.length > 0)
      running.push(...(await startAgents(waiting.splice(0, joinedTogether), { connect: place })));

    const countKnown = async () =>
      (await running[0]!.agent.listAgents()).filter((one) => one.capabilities.length > 0).length;
    for (const endMs = Date.now() + spreadMsMax; (await countKnown()) < count; await sleep(settleMs))
      if (Date.now() > endMs) throw new Error('The first node has not learned of all agents.');
  }

  add('join', await measure(pids, joinAll));
  for (const step of stepNames) add(step, await measure(pids, () => crowd.steps[step](running[0]!)));
  add('traces', {
    visitsPerItem: crowd.counts.visits / (count * itemsPerAgent),
    timeouts: crowd.counts.timeouts,
  });
}

/** Scatter and gather on three servers, with one connection for each responder. NATS neither matches, signs nor stores. */
async function measureNats(count: number, folder: string, endings: Endings): Promise<Figures> {
  const cluster = await spawnNats(folder, { serverCount: nodeCount, jetstream: false });
  endings.push(cluster.stop);
  const servers = cluster.url.split(',');

  async function open(at: number) {
    const connection = await connect({ servers: servers[at % servers.length]! });
    endings.push(() => connection.close());
    return connection;
  }

  const offer = JSON.stringify({ offer: survey.description, confidence: 0.6 });
  for (let at = 0; at < count; at++)
    (await open(at)).subscribe(survey.name, { callback: (_, message) => void message.respond(offer) });
  const requester = await open(0);
  await sleep(settleMs);

  return measure(cluster.pids, async () => {
    const terms = { strategy: 'count', maxMessages: count, maxWait: spreadMsMax } as const;
    const offers: unknown[] = [];
    for await (const reply of await requester.requestMany(survey.name, request, terms))
      offers.push(reply.json());
    if (offers.length !== count) throw new Error(`NATS gathered ${offers.length} of ${count} replies.`);
  });
}
