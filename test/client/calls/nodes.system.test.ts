/** What real nodes do with calls: their cost, traces and metrics, gates and revocation. */
import { once } from 'node:events';
import { statSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { medianOf } from '../../../analysis/statistics.ts';
import {
  type AgentDefinition,
  createAgentKey,
  defineAgent,
  defineSkill,
  startAgents,
} from '../../../client.ts';
import { findFreePorts } from '../../../node/local/free-ports.ts';
import type { NodeProcess } from '../../../node/local/spawn-node.ts';
import { startAgentProxy } from '../../../testing/conformance/agent-proxy.ts';
import { nodesAsProcesses, until } from '../../harness/nodes.ts';
import { joinAgent } from '../../node/gateway/agent-socket.ts';

const shout = defineSkill({ name: 'shout', description: 'Converts a text to capital letters' });
const relay = defineSkill({ name: 'relay', description: 'Passes a text on' });
const user = defineAgent({ name: 'user' });

function useMesh(...flags: string[]) {
  const mesh = nodesAsProcesses({ flags });
  onTestFinished(() => mesh.stop());
  return mesh;
}

async function start(definition: AgentDefinition, node: NodeProcess, address: object = {}) {
  const nodes = [{ url: node.agentUrl, token: node.agentToken, ...address }];
  const connect = async () => ({ nodes, key: await createAgentKey() });
  const self = (await startAgents([definition], { connect, onError: () => undefined }))[0]!;
  onTestFinished(() => self.stop());
  return self;
}

const route = (node: NodeProcess, method: string, path: string, body?: object) =>
  fetch(`${node.httpUrl}${path}`, {
    method,
    headers: { authorization: `Bearer ${node.token}`, 'content-type': 'application/json' },
    body: body === undefined ? null : JSON.stringify(body),
  });

function createShouter() {
  const runs: string[] = [];
  const skills = [
    shout.handle((text) => {
      runs.push(text);
      return text.toUpperCase();
    }),
  ];
  return { runs, shouter: defineAgent({ name: 'shouter', skills }) };
}

/** A call waits 5 s for a skill that nobody has. A busy machine can need longer to restart the node of its only worker. */
async function callPatiently(caller: Awaited<ReturnType<typeof start>>, text: string): Promise<string> {
  const startedAtMs = Date.now();
  try {
    return await caller.call(shout, text);
  } catch (error) {
    expect(error).toMatchObject({ code: 'AMP-1406', facts: { outcome: 'not-started' } });
    expect(Date.now() - startedAtMs).toBeGreaterThanOrEqual(5_000);
    return callPatiently(caller, text);
  }
}

test('a call between two nodes takes four socket messages and no commit', async () => {
  const { nodes, folder } = await useMesh().startSome(2);
  let frameCount = 0;
  async function proxy(url: string): Promise<string> {
    const started = await startAgentProxy(url, {
      onFrame: () => frameCount++,
      onWrongSubprotocol: () => undefined,
    });
    onTestFinished(started.close);
    return started.agentUrl;
  }
  await start(createShouter().shouter, nodes[1]!, { url: await proxy(nodes[1]!.agentUrl) });
  const caller = await start(user, nodes[0]!, { url: await proxy(nodes[0]!.agentUrl) });
  const readLogs = () =>
    nodes.map(({ name }) => statSync(join(folder, name, 'node.sqlite-wal')).mtimeMs).join();

  async function measure(durable: boolean) {
    const costs = { messages: [] as number[], writes: [] as number[] };
    for (let at = 0; at < 41; at++) {
      const count = frameCount;
      const logs = readLogs();
      expect(await caller.call(shout, 'a', { durable })).toBe('A');
      costs.messages.push(frameCount - count);
      // A file's time advances in steps of up to 10 ms.
      await sleep(15);
      costs.writes.push(Number(readLogs() !== logs));
    }
    return costs;
  }
  // The medians leave out the nodes' own periodic work.
  const { messages, writes } = await measure(false);
  expect([medianOf(messages), medianOf(writes)]).toEqual([4, 0]);
  expect((await measure(true)).writes).toContain(1);
});

test.each([
  ['caller', 0],
  ['worker', 1],
])('the node of a %s stops only after its running call', async (_, at) => {
  const mesh = useMesh();
  for (const port of await findFreePorts(2)) await mesh.start({ port });
  const runs: string[] = [];
  const skills = [shout.handle((text) => sleep(runs.push(text) === 2 ? 700 : 0, text.toUpperCase()))];
  await start(defineAgent({ name: 'shouter', skills }), mesh.nodes[1]!);
  const caller = await start(user, mesh.nodes[0]!);
  await caller.call(shout, 'first');
  const running = caller.call(shout, 'running');
  await until(() => runs.length === 2);
  const stopped = mesh.nodes[at]!.stop();
  const next = running.then(() => callPatiently(caller, 'next'));
  expect(await running).toBe('RUNNING');
  await stopped;
  await mesh.restart(at, { port: Number(new URL(mesh.nodes[at]!.httpUrl).port) });
  expect(await next).toBe('NEXT');
  expect(runs).toEqual(['first', 'running', 'next']);
});

test('a chain over three nodes is one trace, and metrics have the skill', async () => {
  const spans: { name: string; traceId: string; spanId: string; parentSpanId?: string }[] = [];
  const collector = createServer(async (request, response) => {
    const { resourceSpans } = (await json(request)) as {
      resourceSpans: { scopeSpans: { spans: typeof spans }[] }[];
    };
    spans.push(...resourceSpans.flatMap((span) => span.scopeSpans).flatMap((scope) => scope.spans));
    response.end('{}');
  });
  await once(collector.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => collector.close().closeAllConnections());
  const otlpUrl = `http://127.0.0.1:${(collector.address() as AddressInfo).port}`;
  const { nodes } = await useMesh('--otlp-url', otlpUrl).startSome(3);
  await start(createShouter().shouter, nodes[2]!);
  await start(
    defineAgent({ name: 'relay', skills: [relay.handle((text, self) => self.call(shout, text))] }),
    nodes[1]!,
  );
  expect(await (await start(user, nodes[0]!)).call(relay, 'a')).toBe('A');
  const find = (skill: string) => spans.find(({ name }) => name === `call ${skill}`);
  await until(() => find('relay') !== undefined && find('shout') !== undefined);
  expect(find('shout')).toMatchObject({
    traceId: find('relay')!.traceId,
    parentSpanId: find('relay')!.spanId,
  });
  expect(await (await route(nodes[1]!, 'GET', '/metrics')).text()).toMatch(
    /^ampmesh_calls_total\{skill="shout",end="ok".*\} 1$/m,
  );
});

test.each(['award', 'call'])('the gate "%s" holds a call until a person decides', async (gate) => {
  const node = await useMesh('--gates', gate).start();
  const { runs, shouter } = createShouter();
  await start(shouter, node);
  const caller = await start(user, node);
  for (const verdict of ['deny', 'approve']) {
    // A denied call ends at its deadline.
    const ended = caller
      .call(shout, verdict, { timeoutMs: verdict === 'deny' ? 15_000 : 60_000 })
      .catch(() => 'refused');
    async function list() {
      const all: { id: string; answer?: object }[] = await (await route(node, 'GET', '/approvals')).json();
      return all.filter(({ answer }) => answer === undefined);
    }
    await until(async () => (await list()).length > 0);
    expect(runs).toEqual([]);
    await route(node, 'POST', `/approvals/${(await list())[0]!.id}`, { verdict });
    expect(await ended).toBe(verdict === 'deny' ? 'refused' : 'APPROVE');
  }
  expect(runs).toEqual(['approve']);
  const state = { name: 'shouts', initial: {} };
  const keyed = defineSkill({ name: 'keep', description: 'Keeps a text', state });
  await expect(caller.call(keyed, 'unapproved', { key: 'a' })).rejects.toMatchObject({
    code: 'AMP-1212',
    facts: { outcome: 'not-started' },
  });
});

test('revoking a token cancels its running call, and stops further ones', async () => {
  const node = await useMesh().start();
  const signals: AbortSignal[] = [];
  const wait = shout.handle((_, __, { signal }) => {
    signals.push(signal);
    return once(signal, 'abort').then(() => 'late');
  });
  await start(defineAgent({ name: 'slow', skills: [wait] }), node);
  const made = await route(node, 'POST', '/tokens', {
    name: 'visitor',
    may: ['ask', 'join'],
    expiresAt: Date.now() + 600_000,
  });
  const caller = await start(user, node, { token: (await made.json()).token });
  const ended = caller.call(shout, 'a', { timeoutMs: 100_000 }).catch(() => 'refused');
  await until(() => signals.length > 0);
  await route(node, 'DELETE', '/tokens/visitor');
  await until(() => signals[0]!.aborted);
  expect(signals[0]!.reason.kind).toBe('cancelled');
  expect(await ended).toBe('refused');
  await expect(caller.call(shout, 'b', { timeoutMs: 1_000 })).rejects.toThrow();
  expect(signals).toHaveLength(1);
});

test('an agent without the library, which only answers awards, serves a skill that has the documented tag', async () => {
  const node = await useMesh().start();
  const capabilities = [{ capability: 'shout', text: shout.description, tags: ['skill:shout'] }];
  const plain = await joinAgent(node, 'plain', { capabilities });
  const awarded = plain.next(({ type }) => type === 'award');
  const called = (await start(user, node)).call(shout, 'a');
  const { from, task, fencing, content, ext } = await awarded;
  expect({ content, ext }).toMatchObject({ content: 'a', ext: { 'amp/skill': '[skill:shout]' } });
  plain.say({ type: 'result', to: from, task, fencing, content: 'A' });
  expect(await called).toBe('A');
  plain.close();
});
