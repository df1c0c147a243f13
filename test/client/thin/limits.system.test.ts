/** Thin clients that misbehave, against a node in its own process with a small heap. Two others work all the while. */
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { createAgentKey, defineAgent, defineSkill, type RunningAgent, startAgents } from '../../../client.ts';
import type { NodeProcess } from '../../../node/local/spawn-node.ts';
import { thinLimits } from '../../../protocol/connections/thin.ts';
import { nodesAsProcesses, until } from '../../harness/nodes.ts';
import { measureNode, probeFlags } from '../../node/cluster/measure-node.ts';
import { type JoinedThin, joinThin } from './join-thin.ts';
import type { Frame, ThinHandlers } from './thin-client.ts';

const mesh = nodesAsProcesses({
  flags: ['--messages-per-second-max', '1500'],
  execArgv: [...probeFlags, '--max-old-space-size=300'],
});
let node: NodeProcess;
let sender: RunningAgent;
let canary: JoinedThin;

const skillOf = (name: string) => ({ name, description: `Can ${name} an order`, readOnly: true });
const thin = (name: string, more: Frame = {}, handlers: ThinHandlers = {}) =>
  joinThin({ url: node.agentUrl, token: node.agentToken }, { name, ...more }, handlers);
/** A node gives no calls to an agent that has stopped answering pings. This one never answers them, so it gets all. */
const thinWithoutPongs = (name: string, more: Frame, handlers: ThinHandlers = {}) =>
  joinThin({ url: node.agentUrl, token: node.agentToken }, { name, ...more }, handlers, { autoPong: false });
const never = () => new Promise(() => undefined);
const liveMiB = async () => (await measureNode(node, join(mesh.folder, 'n0'))).liveBytes / 2 ** 20;
const listErrors = ({ client }: JoinedThin) =>
  client.frames.flatMap(({ code, error }) => code ?? error?.code ?? []);

beforeAll(async () => {
  node = await mesh.start();
  const connect = async () => ({
    nodes: [{ url: node.agentUrl, token: node.agentToken }],
    key: await createAgentKey(),
  });
  [sender] = (await startAgents([defineAgent({ name: 'sender' })], {
    connect,
    onWarning: () => undefined,
  })) as [RunningAgent];
  await thin('echoer', { skills: [skillOf('echo')] }, { echo: (text) => text });
  canary = await thin('canary');
});
afterEach(async () => expect(await canary.call('call', { skill: 'echo', input: 'alive' })).toBe('alive'));
afterAll(async () => {
  await sender.stop(0);
  await mesh.stop();
});

const callOf = (method: string, value?: unknown, more?: Frame) =>
  JSON.stringify({ type: 'call', id: 'bad', method, value, ...more });

// This runs first, because the other tests leave tens of MiB that the node frees only later.
test('agents that vanish leave their libraries to the garbage collector', async () => {
  async function round(name: string): Promise<void> {
    let resume: string | undefined;
    for (let at = 0; at < 60; at += 1) {
      const agent = await thin(name, {
        resume,
        skills: [skillOf('vanish')],
        topics: ['news'],
        traces: ['dock/'],
      });
      resume = agent.welcome.resume;
      await agent.call('think');
      agent.socket.terminate();
    }
  }

  await round('warm');
  const before = await liveMiB();
  await round('ghost');
  // The node may still be closing the last connections.
  await expect.poll(async () => (await liveMiB()) - before, { timeout: 10_000 }).toBeLessThan(3);
});

test('each bad frame gets an error with its code, and the connection survives', async () => {
  const cases: readonly [code: string, frame: string | Buffer][] = [
    ['AMP-1001', 'hello'],
    ['AMP-1001', '[]'],
    ['AMP-1001', callOf('find', { text: '\ud800' })],
    ['AMP-1208', Buffer.of(1)],
    ['AMP-1206', '{"type":"join"}'],
    ['AMP-1005', '{"type":"proposal"}'],
    ['AMP-1005', '{"type":"toString"}'],
    ['AMP-1005', '{"type":"call","method":"find"}'],
    ['AMP-1005', '{"type":"call","id":{},"method":"find"}'],
    ['AMP-1005', '{"type":"call_reply","id":"h99"}'],
    ['AMP-1005', callOf('find', {}, { admin: true })],
    ['AMP-1004', '{"type":"call","id":"bad","method":"find","value":{"__proto__":{}}}'],
    [
      'AMP-1003',
      `{"type":"call","id":"bad","method":"find","value":${'['.repeat(50_000)}${']'.repeat(50_000)}}`,
    ],
    ['AMP-1008', '{"type":"call","id":"bad","method":"find","value":1e999}'],
    ['AMP-1002', callOf('find', { text: 'x'.repeat(300_000) })],
    ['AMP-1502', callOf('toString')],
    ['AMP-1502', callOf('agent.close')],
    ['AMP-1502', callOf('find', 7)],
    ['AMP-1502', callOf('find', { text: 'a', signal: { aborted: true } })],
    ['AMP-1502', callOf('call', { input: '' })],
    ['AMP-1502', callOf('call', { skill: '../x', input: '' })],
    ['AMP-1502', callOf('formCoalition', { goal: 'Go', parts: { a: { skill: 7 } } })],
    ['AMP-1502', callOf('decide', { question: 'Go?', options: ['a', 'b'], voters: [null] })],
    ['AMP-1502', callOf('emit', { item: '' })],
    ['AMP-1502', callOf('endThought')],
    ['AMP-1502', callOf('think', { spent: { tokens: -1 } })],
    ['AMP-1505', callOf('think', {}, { within: 'h99' })],
  ];
  const agent = await thin('sloppy');

  for (const [at, [, frame]] of cases.entries()) {
    agent.socket.send(frame);
    await until(() => listErrors(agent).length > at);
  }
  expect(listErrors(agent)).toEqual(cases.map(([code]) => code));
  expect(await agent.call('call', { skill: 'echo', input: 'still here', to: null })).toBe('still here');
});

test.each([['nonsense'], [Buffer.of(1)], ['{"type":"call_reply","id":"h1"}']])(
  'more than 50 bad frames in 10 s close the socket with 1008 (%#)',
  async (frame) => {
    const agent = await thin(`chatter-${frame.length}`);
    for (let at = 0; at < 60; at += 1) agent.socket.send(frame);

    expect([await agent.closed, listErrors(agent).at(-1)]).toEqual([1008, 'AMP-1203']);
  },
);

test('a flood is read more slowly, and loses nothing', async () => {
  const agent = await thin('flood');
  for (let at = 0; at < 4_000; at += 1) agent.client.send({ type: 'call_cancel', id: at });

  await agent.call('graph.query');
  expect(new Set(listErrors(agent))).toEqual(new Set(['AMP-1203']));
});

test('calls beyond the limit are refused, and the others stay open', async () => {
  await thin('sleeper', { skills: [skillOf('sleep')] }, { sleep: never });
  const agent = await thin('eager');
  const value = { skill: skillOf('sleep'), input: '' };
  for (let id = 0; id < thinLimits.openCallsMax; id += 1) {
    agent.client.send({ type: 'call', id, method: 'call', value });
  }

  await expect(agent.call('graph.query', {}, { id: 'more' })).rejects.toMatchObject({ code: 'AMP-1431' });
  expect(agent.client.frames.filter(({ type }) => type === 'call_reply')).toHaveLength(1);
  agent.socket.terminate();
});

test("citing another agent's call neither answers, cancels nor joins it", async () => {
  const finish = Promise.withResolvers<string>();
  const worker = await thin('honest', { skills: [skillOf('bake')] }, { bake: () => finish.promise });
  const baking = canary.call('call', { skill: 'bake', input: '' }, { id: 'cake' });
  await until(() => worker.client.frames.at(-1)!.method === 'skill');
  const { id } = worker.client.frames.at(-1)!;

  const other = await thin('meddler');
  other.client.send({ type: 'call_reply', id, value: 'forged' });
  for (const cited of [id, 'cake']) other.client.send({ type: 'call_cancel', id: cited });
  await expect(other.call('think', {}, { within: id })).rejects.toMatchObject({ code: 'AMP-1505' });

  finish.resolve('cake');
  expect(await baking).toBe('cake');
});

test('a worker that stops reading makes its node hold a bounded amount, and its callers are refused', async () => {
  const hoard = defineSkill(skillOf('hoard'));
  const agent = await thinWithoutPongs('deaf', { skills: [skillOf('hoard')] });
  agent.socket.pause();
  const before = await liveMiB();

  // These are 150 MB. The default queue alone would take them all.
  const left = new AbortController();
  const codes: string[] = [];
  for (let at = 0; at < 1_000; at += 1) {
    sender
      .call(hoard, 'x'.repeat(150_000), { signal: left.signal, timeoutMs: 300_000 })
      .catch(({ code }) => codes.push(code));
    await until(() => codes.length > at - 130);
  }

  expect(new Set(codes)).toEqual(new Set(['AMP-1431']));
  expect((await liveMiB()) - before).toBeLessThan(48);
  left.abort();
  agent.socket.terminate();
});

test('a requester that stops reading is disconnected', async () => {
  const agent = await thin('greedy');
  const value = { skill: 'echo', input: 'x'.repeat(150_000) };
  const isConnected = async () => (await sender.agent.listAgents([agent.welcome.did]))[0]?.isOnline;
  agent.socket.on('error', () => undefined).pause();

  let count = 0;
  for (; count < 300 && (await isConnected()); count += 1) {
    agent.client.send({ type: 'call', id: count, method: 'call', value });
    await canary.call('call', value);
  }
  expect(count).toBeLessThan(300);
  agent.socket.terminate();
});

test('a burst of large calls does not disconnect a worker that reads', async () => {
  const size = defineSkill(skillOf('size'));
  const agent = await thinWithoutPongs(
    'sizer',
    { skills: [skillOf('size')] },
    { size: (text) => `${text.length}` },
  );
  agent.socket.pause();
  const before = await liveMiB();
  const calls = Array.from({ length: 15 }, (_, at) => sender.call(size, `${at % 10}`.repeat(900_000)));

  // That is more than the buffer at which a slow reader is disconnected.
  await until(async () => (await liveMiB()) > before + 5);
  agent.socket.resume();
  expect(new Set(await Promise.all(calls))).toEqual(new Set(['900000']));
});

test.each([false, true])(
  'a coalition (checked: %s) ends once its results exceed what an agent may hold',
  async (check) => {
    const name = `bloat${Number(check)}`;
    await thin(name, { skills: [skillOf(name)] }, { [name]: () => 'x'.repeat(200_000) });
    const requester = await thin(`${name}-user`, {}, { check: () => true });
    const parts = Object.fromEntries(
      Array.from({ length: 100 }, (_, at) => [`p${at}`, { skill: name, input: '' }]),
    );

    await expect(requester.call('formCoalition', { goal: 'Fill', parts, check })).rejects.toMatchObject({
      code: 'AMP-1431',
    });
  },
);
