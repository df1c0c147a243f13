/** Wrong clocks, silence, slow readers and old copies of data, on real nodes. */
import { once } from 'node:events';
import { cpSync, rmSync } from 'node:fs';
import { get, type IncomingMessage } from 'node:http';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { type Agent, type AgentInit, connectAgent, createAgentKey, openMemory } from '../../../client.ts';
import { openSqliteStore } from '../../../node/adapters/sqlite-store.ts';
import type { RunningNode } from '../../../node/start-node.ts';
import { type NodesInProcess, nodesInProcess, until } from '../../harness/nodes.ts';
import { isLong } from '../../tiers.ts';
import { startSlowWire } from './slow-wire.ts';

let mesh: NodesInProcess;
beforeEach(() => {
  mesh = nodesInProcess();
});
afterEach(() => mesh.stop());

const capabilities = [{ text: 'Tunes pianos' }];
const ahead = { wallMs: () => Date.now() + 3 * 86_400_000, steadyMs: () => performance.now() };
const view = async ({ httpUrl, token }: RunningNode, path: string) =>
  (await fetch(httpUrl + path, { headers: { authorization: `Bearer ${token}` } })).text();
const claim = (agent: Agent, id: string, text = id) =>
  openMemory(agent, 'commons').claim({ type: 'hypothesis', id, text });
const claims = async (agent: Agent) =>
  (await openMemory(agent, 'commons').query()).map(({ body }) => body.text).sort();

async function attach(
  { agentUrl: url, token }: Pick<RunningNode, 'agentUrl' | 'token'>,
  init: Partial<AgentInit> = {},
): Promise<Agent> {
  const agent = await connectAgent({
    nodes: [{ url, token }],
    name: 'tuner',
    capabilities,
    key: await createAgentKey(),
    ...init,
  });
  onTestFinished(() => agent.close());
  return agent;
}

test.each([
  ['at once', false],
  ['after it was back there', true],
])('an agent of a node whose clock was days ahead is found when it moves %s', async (_when, wasBack) => {
  const key = await createAgentKey();
  const right = await mesh.start();
  const wrong = await mesh.start({ time: ahead });
  (await attach(wrong, { key })).close();
  await wrong.stop();
  const repaired = await mesh.restart(1, { time: undefined });
  if (wasBack) {
    (await attach(repaired, { key })).close();
    await until(
      () =>
        right.peer.nodeOf(key.did) === repaired.did &&
        right.peer.capabilities.capabilitiesOf(key.did).length > 0,
    );
  }
  await attach(right, { key });
  for (const { peer } of [right, repaired]) {
    await expect
      .poll(() => [peer.nodeOf(key.did), peer.capabilities.capabilitiesOf(key.did)[0]?.node])
      .toEqual([right.did, right.did]);
  }
});

test.each(isLong ? ['hosted', 'with its own key'] : ['hosted'])(
  'claims that an agent %s made while the clock was ahead reach the others, and can be overwritten',
  async (kind) => {
    const key = await createAgentKey();
    const attachAnn = (resume?: string) =>
      kind === 'hosted' ? mesh.host(0, 'ann', [], resume) : attach(mesh.nodes[0]!, { key });
    const wrong = await mesh.start({ time: ahead });
    const early = await attachAnn();
    await claim(early, 'stays');
    await claim(early, 'changes', 'old');
    early.close();
    await wrong.stop();
    await mesh.restart(0, { time: undefined });
    const back = await attachAnn(early.resume);
    const reader = await attach(await mesh.start());
    await expect.poll(() => claims(reader)).toEqual(['old', 'stays']);
    await claim(back, 'changes', 'new');
    await expect.poll(() => claims(reader)).toEqual(['new', 'stays']);
  },
);

test("a neighbour's wrong clock is named in status, events and metrics", async () => {
  const right = await mesh.start();
  await mesh.start({ name: 'hasty', time: ahead });
  for (const path of ['/status', '/events']) {
    await expect.poll(() => view(right, path)).toMatch(/clock of \\"hasty.* is 3 days ahead/);
  }
  expect(await view(right, '/metrics')).toContain('ampmesh_problems{kind="clock",level="fault"} 1');
});

test('a node on an old copy of its data loses no claim, though its agent writes before the first sync', async () => {
  const data = join(mesh.folder, 'n0');
  const copy = join(mesh.folder, 'copy');
  await mesh.startSome(2);
  const reader = await attach(mesh.nodes[1]!);
  let resume: string | undefined;
  async function write(text: string, isSynced: boolean): Promise<void> {
    const ann = await mesh.host(0, 'ann', [], resume);
    resume = ann.resume;
    await claim(ann, text);
    if (isSynced) await expect.poll(() => claims(reader)).toContain(text);
    ann.close();
    await mesh.nodes[0]!.stop();
  }
  await write('a', true);
  cpSync(data, copy, { recursive: true });
  await mesh.restart(0);
  await write('b', true);
  await mesh.nodes[1]!.stop();
  rmSync(data, { recursive: true });
  cpSync(copy, data, { recursive: true });
  await mesh.restart(0);
  await write('c', false);
  for (const agent of [await attach(await mesh.restart(0)), await attach(await mesh.restart(1))]) {
    await expect.poll(() => claims(agent)).toEqual(['a', 'b', 'c']);
  }
});

test.each([
  { bucket: 'formats', key: 'mail', value: '2' },
  { bucket: 'frame', key: 'commons/a/b/00000000', value: new Uint8Array(40).fill(2) },
])('a store with a newer row in $bucket is refused by name', async (row) => {
  const store = openSqliteStore({ file: join(mesh.folder, 'n0/node.sqlite') });
  store.commit([row]);
  store.close();
  await expect(mesh.start().then(() => 'ready')).rejects.toThrow(/AMP-2301.*"(mail|frame)" in format 2/);
});

test('a message to an absent agent of the same node expires', async () => {
  const node = await mesh.start();
  const ann = await attach(node);
  const ben = await attach(node);
  ben.close();
  await until(() => node.peer.local.get(ben.did)?.link === undefined);
  await ann.propose('anybody?', { to: ben.did, ttlMs: 1_500 });
  await expect.poll(() => view(node, '/mail')).toContain('expired');
});

test('a node answers at the address that it was told to listen on', async () => {
  expect(await view(await mesh.start({ host: ['127.0.0.2'] }), '/status')).toContain('peerCount');
});

test('agent and node each notice that the other fell silent, and not before', async () => {
  const first = await mesh.start({ agentSilenceMs: 8_000 });
  const second = await mesh.start();
  const wire = await startSlowWire(Number(new URL(first.httpUrl).port));
  const far = { url: `ws://127.0.0.1:${wire.port}/amp/mesh`, token: first.token };
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'], shouldClearNativeTimers: true });
  onTestFinished(() => void vi.useRealTimers());
  const mover = await attach(first, { nodes: [far, { url: second.agentUrl, token: second.token }] });
  const idle = await attach(first, { nodes: [far] });
  const busy = await attach(first, { nodes: [far] });
  const down = vi.fn();
  idle.on('down', down);
  for (let look = 0; look < 12; look++) {
    vi.advanceTimersByTime(10_000);
    await busy.query('peers');
  }
  expect(down).not.toHaveBeenCalled();
  wire.isSilent = true;
  vi.advanceTimersByTime(90_000);
  await expect
    .poll(() => [mover.node, first.peer.local.get(idle.did)?.link])
    .toEqual([second.did, undefined]);
});

test('unread events are not buffered: the reader is told what it missed and gets the rest', async () => {
  const node = await mesh.start({ keepEvents: 100 });
  const asking = get(`${node.httpUrl}/events?follow`, { headers: { authorization: `Bearer ${node.token}` } });
  const stream: IncomingMessage = (await once(asking, 'response'))[0];
  const note = (reason: string) => node.peer.events.note({ kind: 'socket-error', reason });
  for (let count = 0; count < 600; count++) {
    note('x'.repeat(40_000));
    if (count % 20 === 0) await new Promise(setImmediate);
  }
  note('the last');
  let text = '';
  for await (const chunk of stream) {
    text += chunk;
    if (text.includes('the last', text.length - chunk.length - 10)) break;
  }
  const missed = [...text.matchAll(/"events-missed","count":(\d+)/g)].reduce(
    (sum, [, count]) => sum + Number(count),
    0,
  );
  expect(missed).toBeGreaterThan(100);
  expect(missed + text.split('socket-error').length - 1).toBeGreaterThanOrEqual(601);
});
