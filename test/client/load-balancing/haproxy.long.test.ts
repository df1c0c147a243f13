/** Calls on real nodes, beside HAProxy's central queue with one place for each worker. Both get the same arrivals at once. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import {
  type AgentDefinition,
  createAgentKey,
  defineAgent,
  defineSkill,
  startAgents,
} from '../../../client.ts';
import { makeFolder } from '../../apps/sources/local-share.ts';
import { nodesAsProcesses, until } from '../../harness/nodes.ts';
import { reservePort } from '../../harness/reserve-port.ts';
import { range, settle } from './scene.ts';
import { type Arrival, drawArrivals, listSpeeds, mean, type PoolLoad } from './workload.ts';

const load: PoolLoad = {
  workerCount: 6,
  spread: 4,
  callerCount: 10,
  callCount: 600,
  meanMs: 1_000,
  load: 0.85,
  roundTripMs: 0,
};
const mesh = nodesAsProcesses();
beforeAll(() => mesh.startSome(3));
afterAll(() => mesh.stop());

async function start(node: number, definition: AgentDefinition) {
  const { agentUrl: url, agentToken: token } = mesh.nodes[node]!;
  const connect = async () => ({ key: await createAgentKey(), nodes: [{ url, token }] });
  const [running] = await startAgents([defineAgent(definition)], { connect });
  onTestFinished(() => running!.stop(0));
  return running!;
}

/** Returns a function that makes a call of this size from one of the callers. */
async function startPool(name: string, speeds: readonly number[], callerCount: number) {
  const skill = defineSkill({ name, description: 'Renders a frame', llm: 'allow' });
  const hire = (speed: number, at: number) =>
    start(1 + (at % 2), {
      name: `${name}-w${at}`,
      concurrency: 1,
      skills: [skill.handle((sizeMs) => sleep(Number(sizeMs) / speed, 'ok'))],
    });
  const workers = await Promise.all(speeds.map(hire));
  const callers = await Promise.all(range(callerCount, (at) => start(0, { name: `${name}-c${at}` })));

  const listWorkers = () => callers[0]!.agent.listAgents(workers.map(({ did }) => did));
  await until(
    async () => (await listWorkers()).filter((worker) => worker.capabilities.length).length === speeds.length,
  );
  return (caller: number, sizeMs: number) => callers[caller]!.call(skill, String(sizeMs));
}

async function startHaproxy(speeds: readonly number[]) {
  async function serve(speed: number, at: number): Promise<string> {
    const server = createServer(({ url }, reply) =>
      setTimeout(() => reply.end(), Number(url!.slice(1)) / speed),
    );
    await once(server.listen(0, '127.0.0.1'), 'listening');
    onTestFinished(() => void server.close());
    return `  server w${at} 127.0.0.1:${(server.address() as AddressInfo).port} maxconn 1`;
  }

  const { port } = await reservePort();
  const lines = [
    'listen pool',
    '  mode http',
    `  bind 127.0.0.1:${port}`,
    '  balance leastconn',
    ...['connect', 'client', 'server', 'queue'].map((name) => `  timeout ${name} 60s`),
    ...(await Promise.all(speeds.map(serve))),
  ];
  const file = join(makeFolder({ 'haproxy.cfg': `${lines.join('\n')}\n` }), 'haproxy.cfg');
  const child = spawn('haproxy', ['-f', file], { stdio: 'ignore' });
  onTestFinished(() => void child.kill('SIGKILL'));

  const request = async (sizeMs: number) => (await fetch(`http://127.0.0.1:${port}/${sizeMs}`)).ok;
  await until(() => request(0).catch(() => false));
  return async (_caller: number, sizeMs: number) => expect(await request(sizeMs)).toBe(true);
}

async function measure(
  arrivals: readonly Arrival[],
  call: (caller: number, sizeMs: number) => Promise<unknown>,
) {
  async function time({ atMs, caller, sizeMs }: Arrival): Promise<number> {
    await sleep(atMs);
    const startedAt = performance.now();
    await call(caller, sizeMs);
    return (performance.now() - startedAt) / 1_000;
  }
  return mean(await Promise.all(arrivals.map(time)));
}

test('six unequal workers at 85 % load', async () => {
  const speeds = listSpeeds(load);
  const rivals = [await startPool('render', speeds, load.callerCount), await startHaproxy(speeds)];
  const arrivals = drawArrivals(load, 101);
  const [ours, theirs] = await Promise.all(rivals.map((call) => measure(arrivals, call)));

  console.log(`calls ${ours!.toFixed(2)} s, HAProxy ${theirs!.toFixed(2)} s`);
  expect(ours! / theirs!).toBeLessThanOrEqual(1.3);
});

test('30 callers at once, and 30 idle workers', async () => {
  const speeds = range(30, () => 1);
  const call = await startPool('burst', speeds, 30);
  const { ends, seconds } = await settle(range(30, (caller) => call(caller, 1_000)));

  console.log(`30 calls of 1 s end after ${seconds.toFixed(1)} s`);
  expect(ends).toEqual({ ok: 30 });
});
