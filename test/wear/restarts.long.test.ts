/** Agents that come and go under fresh keys, on real nodes. */
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import {
  type AgentDefinition,
  createAgentKey,
  defineAgent,
  defineSkill,
  type RunningAgent,
  startAgents,
} from '../../client.ts';
import type { NodeProcess } from '../../node/local/spawn-node.ts';
import { nodesAsProcesses, until } from '../harness/nodes.ts';
import { unpackRelease } from '../package/unpack-release.ts';
import { isLong } from '../tiers.ts';
import { repeat } from './repeat.ts';

const [startCount, departedCount] = isLong ? [2_000, 100_000] : [150, 12_000];

async function start(
  definition: AgentDefinition,
  node: NodeProcess,
  token = node.agentToken,
): Promise<RunningAgent> {
  const connect = async () => ({ nodes: [{ url: node.agentUrl, token }], key: await createAgentKey() });
  return (
    await startAgents([definition], { connect, onWarning: (text) => expect.soft(text).toMatch(/connect/) })
  )[0]!;
}

/** Fields 14 and 15 of proc(5), in ticks of 10 ms. */
function readCpuMs({ pid }: NodeProcess): number {
  const [user, system] = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ')[1]!.split(' ').slice(11, 13);
  return 10 * (Number(user) + Number(system));
}

async function post({ httpUrl, token }: NodeProcess, path: string, body?: object) {
  const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' };
  return (
    await fetch(httpUrl + path, { headers, ...(body && { method: 'POST', body: JSON.stringify(body) }) })
  ).json();
}

test(`a worker with 30 skills can be called after each of ${startCount} starts, beside nodes of 0.11.0`, async () => {
  const mesh = nodesAsProcesses();
  onTestFinished(() => mesh.stop());
  const command = unpackRelease('0.11.0', join(mesh.folder, 'release'));
  const [own, older, cutOff] = [
    await mesh.start(),
    await mesh.start({ command }),
    await mesh.start({ command }),
  ];
  const terms = { name: 'workers', may: ['ask', 'join'], expiresAt: Date.now() + 86_400_000 };
  const { token } = await post(own, '/tokens', terms);
  const user = defineAgent({ name: 'user' });
  const callers = [await start(user, own), await start(user, older), await start(user, cutOff)];
  onTestFinished(async () => void (await Promise.all(callers.map((one) => one.stop(0)))));

  const skills = Array.from({ length: 30 }, (_, at) =>
    defineSkill({ name: `step${at}`, description: `Does step ${at}` }),
  );
  const worker = defineAgent({
    name: 'worker',
    skills: skills.map((one) => one.handle((_text, self) => self.did)),
  });
  let recordCountMax = 0;
  for (let at = 0; at < startCount; at++) {
    // The frozen node misses the removal of nearly all records that it has.
    if (at === 40) cutOff.process.kill('SIGSTOP');
    if (at === startCount - 20) cutOff.process.kill('SIGCONT');

    const running = await start(worker, own, token);
    await until(
      async () => (await callers[1]!.agent.listAgents([running.did]))[0]?.capabilities.length === 30,
    );
    expect(await callers[at % 2]!.call(skills[at % 30]!, 'x'), `start ${at}`).toBe(running.did);
    await running.stop();
    if (at % 10 === 0)
      recordCountMax = Math.max(recordCountMax, (await post(older, '/status')).index.recordCount);
    if (at % 100 === 0) console.log(`Start ${at}: the older node has had at most ${recordCountMax} records.`);
  }

  const last = await start(worker, own, token);
  onTestFinished(() => last.stop());
  for (const caller of callers) {
    const find = async () => (await caller.agent.discover('Does step 7'))[0]!.hits.map(({ agent }) => agent);
    const tookMs = await until(async () => String([...new Set(await find())]) === last.did);
    console.log(`After ${Math.round(tookMs)} ms, a search finds only the last worker.`);
    expect(await caller.call(skills[7]!, 'x', { to: 'worker' })).toBe(last.did);
  }
});

test(`a join after ${departedCount} departed agents costs at most 1.5 times as much as an early one`, async () => {
  const mesh = nodesAsProcesses();
  onTestFinished(() => mesh.stop());
  const [own, other] = (await mesh.startSome(2)).nodes as [NodeProcess, NodeProcess];

  async function visit(name = `job-${randomUUID()}`, resume?: string) {
    const socket = new WebSocket(own.agentUrl, 'amp.v1.json');
    await once(socket, 'open');
    socket.send(JSON.stringify({ type: 'join', token: own.agentToken, name, resume }));
    const [{ data }] = await once(socket, 'message');
    socket.close();
    await once(socket, 'close');
    expect(JSON.parse(data)).toMatchObject({ type: 'welcome' });
    return JSON.parse(data);
  }

  async function measureCpuMs(count: number): Promise<number> {
    const beforeMs = readCpuMs(own);
    expect(await repeat(count, 8, () => visit())).toEqual({ ok: count });
    await sleep(1_000);
    return (readCpuMs(own) - beforeMs) / count;
  }

  const first = await visit('first');
  // The first joins also compile the code.
  await measureCpuMs(1_000);
  const earlyMs = await measureCpuMs(2_000);
  await measureCpuMs(departedCount - 3_000);
  const lateMs = await measureCpuMs(2_000);
  console.log(`A join costs ${earlyMs} CPU-ms at first, and ${lateMs} at last.`);
  expect.soft(lateMs / earlyMs).toBeLessThanOrEqual(1.5);

  const { did } = await visit('first', first.resume);
  expect(did).toBe(first.did);
  const observer = await mesh.attach(other, 'observer');
  await until(async () => (await observer.listAgents([did])).length === 1);
});
