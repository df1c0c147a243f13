/** Agents that come and go under fresh keys, on real nodes. */
import { randomBytes, randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { WebSocket } from 'ws';
import {
  type AgentDefinition,
  createAgentKey,
  defineAgent,
  defineSkill,
  type RunningAgent,
  startAgents,
} from '../../../client.ts';
import { keysBucket } from '../../../node/adapters/ed25519-keys.ts';
import { openSqliteStore } from '../../../node/adapters/sqlite-store.ts';
import type { NodeProcess } from '../../../node/local/spawn-node.ts';
import { agentsBucket } from '../../../node/runtime/presence/agent-rows.ts';
import { encodeDid } from '../../../protocol/identity/did.ts';
import { type NodesAsProcesses, nodesAsProcesses, until } from '../../harness/nodes.ts';
import { unpackRelease } from '../../package/unpack-release.ts';
import { isLong } from '../../tiers.ts';
import { repeat } from './repeat.ts';

const [startCount, departedCount] = isLong ? [2_000, 100_000] : [150, 12_000];
/** The others are copied into the store as dormant agents. This many fill every limit on absent agents' records. */
const joinedCount = Math.min(departedCount, Number(process.env.WEAR_JOINS ?? 16_000));
const stepCount = 4_000;
const turnCount = 5;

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

test(`a worker with 30 skills can be called after each of ${startCount} starts, beside nodes of 0.13.0`, async () => {
  const mesh = nodesAsProcesses();
  onTestFinished(() => mesh.stop());
  const command = unpackRelease('0.13.0', join(mesh.folder, 'release'));
  const own = await mesh.start();
  const older = await mesh.start({ command });
  const cutOff = await mesh.start({ command });
  const terms = { name: 'workers', may: ['ask', 'join'], expiresAt: Date.now() + 86_400_000 };
  const { token } = await post(own, '/tokens', terms);
  const user = defineAgent({ name: 'user' });
  const callers = [await start(user, own), await start(user, older), await start(user, cutOff)];
  onTestFinished(async () => void (await Promise.all(callers.map((caller) => caller.stop(0)))));

  const skills = Array.from({ length: 30 }, (_, at) =>
    defineSkill({ name: `step${at}`, description: `Does step ${at}` }),
  );
  const worker = defineAgent({
    name: 'worker',
    skills: skills.map((skill) => skill.handle((_text, self) => self.did)),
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
    if (at % 10 === 0) {
      recordCountMax = Math.max(recordCountMax, (await post(older, '/status')).index.recordCount);
    }
    if (at % 100 === 0) console.log(`Start ${at}: the older node has had at most ${recordCountMax} records.`);
  }

  const last = await start(worker, own, token);
  onTestFinished(() => last.stop());
  for (const caller of callers) {
    const find = async () => (await caller.agent.discover('Does step 7'))[0]!.hits.map(({ agent }) => agent);
    // The thawed node may be too busy to answer at first.
    const findOrWait = () =>
      find().catch((error) => (error.code === 'AMP-1505' ? [] : Promise.reject(error)));
    const tookMs = await until(async () => String([...new Set(await findOrWait())]) === last.did);
    console.log(`After ${Math.round(tookMs)} ms, a search finds only the last worker.`);
    expect(await caller.call(skills[7]!, 'x', { to: 'worker' })).toBe(last.did);
  }
});

async function visit(node: NodeProcess, name = `job-${randomUUID()}`, resume?: string) {
  const socket = new WebSocket(node.agentUrl, 'amp.v1.json');
  await once(socket, 'open');
  socket.send(JSON.stringify({ type: 'join', token: node.agentToken, name, resume }));
  const [data] = await once(socket, 'message');
  socket.close();
  await once(socket, 'close');

  const welcome = JSON.parse(data);
  if (welcome.type !== 'welcome') throw new Error(String(data));
  return welcome;
}

/** Adds the rows that `count` hosted agents leave when they become dormant. */
function copyAsDormant(file: string, did: string, count: number): void {
  const store = openSqliteStore({ file });
  const model = JSON.parse(store.get(agentsBucket, did) as string);
  const rows = Array.from({ length: count }).flatMap(() => {
    const copy = encodeDid(randomBytes(32));
    const name = `job-${randomUUID()}`;
    const attachment = { ...model.attachment, agent: copy, sessionKey: copy, name };
    const saved = { ...model, did: copy, name, attachment, leftAt: Date.now(), isDormant: true };
    return [
      { bucket: agentsBucket, key: copy, value: JSON.stringify(saved) },
      { bucket: keysBucket, key: copy, value: randomBytes(32) },
      { bucket: 'dormant-names-1', key: name, value: copy },
    ];
  });
  store.commit(rows);
  store.close();
}

/** The CPU time of one join, in both nodes of a mesh. */
async function measureJoins({ nodes }: NodesAsProcesses, count: number, atOnce = 8): Promise<number> {
  const readTotalMs = () => nodes.reduce((sum, node) => sum + readCpuMs(node), 0);
  const beforeMs = readTotalMs();
  expect(await repeat(count, atOnce, () => visit(nodes[0]!))).toEqual({ ok: count });
  await sleep(1_000);
  return (readTotalMs() - beforeMs) / count;
}

test(`a join after ${departedCount} departed agents costs at most 1.5 times as much as in a new mesh`, async () => {
  const worn = nodesAsProcesses();
  const young = nodesAsProcesses();
  for (const mesh of [worn, young]) onTestFinished(() => mesh.stop());
  const fresh = await worn.start();
  const first = await visit(fresh, 'first');
  await fresh.stop();
  copyAsDormant(join(worn.folder, 'n0/node.sqlite'), first.did, departedCount - joinedCount);
  const own = await worn.restart(0);
  const other = await worn.start();

  for (let count = stepCount; count <= joinedCount; count += stepCount) {
    console.log(`Up to ${count} joins: ${await measureJoins(worn, stepCount, 32)} CPU-ms for each.`);
  }

  expect.soft((await post(own, '/status')).agentCount).toBeGreaterThan(departedCount);

  // The first joins also compile the code. Taking turns evens out the machine's load.
  await young.startSome(2);
  await measureJoins(young, 1_500, 32);
  let earlyMs = 0;
  let lateMs = 0;
  for (let turn = 0; turn < turnCount; turn++) {
    earlyMs += (await measureJoins(young, 500)) / turnCount;
    lateMs += (await measureJoins(worn, 500)) / turnCount;
  }
  console.log(`A join costs ${earlyMs} CPU-ms in the new mesh, and ${lateMs} in the worn one.`);
  expect.soft(lateMs / earlyMs).toBeLessThanOrEqual(1.5);

  const { did } = await visit(own, 'first', first.resume);
  expect(did).toBe(first.did);
  const observer = await worn.attach(other, 'observer');
  await until(async () => (await observer.listAgents([did])).length === 1);
});
