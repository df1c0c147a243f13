/** Three real nodes with a planted bug, each restarted when it exits. */
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Agent, connectAgent, createAgentKey } from '../../../client.ts';
import { nodesAsProcesses, until, untilKnown } from '../../harness/nodes.ts';

const mesh = nodesAsProcesses({
  // The bug is planted in the source, so the built command would not have it.
  command: fileURLToPath(new URL('../../../cli/ampmesh.js', import.meta.url)),
  execArgv: ['--import', new URL('plant-exception.ts', import.meta.url).href],
});
const agents: Agent[] = [];
let exits: number[] = [];
let restarting: Promise<unknown> = Promise.resolve();
let isOver = false;

function supervise(at: number): void {
  const { process, agentUrl } = mesh.nodes[at]!;
  process.once('exit', () => {
    if (isOver) return;
    exits.push(at);
    restarting = mesh.restart(at, { port: Number(new URL(agentUrl).port) }).then(() => supervise(at));
  });
}

/** An agent that fails over to each of the nodes, beginning with `first`. */
async function connect(name: string, first: number, nodeCount: number, text?: string): Promise<Agent> {
  const all = mesh.nodes.map(({ agentUrl, agentToken }) => ({ url: agentUrl, token: agentToken }));
  const nodes = [...all.slice(first), ...all.slice(0, first)].slice(0, nodeCount);
  const capabilities = text === undefined ? [] : [{ text }];
  const agent = await connectAgent({
    name,
    nodes,
    capabilities,
    key: await createAgentKey(),
    reconnectMs: 120_000,
  });
  agent.on('error', () => undefined);
  agents.push(agent);
  return agent;
}

async function expectOneRestart(at: number): Promise<void> {
  await until(() => exits.length > 0);
  await restarting;
  // Each node answers a new agent, so none is about to exit.
  for (const node of [0, 1, 2]) await (await connect(`probe-${agents.length}`, node, 1)).query('agents');
  expect(exits).toEqual([at]);
  exits = [];
}

beforeAll(async () => {
  await mesh.startSome(3);
  for (const at of [0, 1, 2]) supervise(at);
});

afterAll(async () => {
  isOver = true;
  for (const agent of agents) agent.close();
  await restarting;
  await mesh.stop();
});

test.each([
  { place: 'the sender', failing: 0 },
  { place: 'the receiver', failing: 1 },
])(
  'an exception at $place restarts one node once, and loses no accepted message',
  async ({ place, failing }) => {
    const sender = await connect(`from-${failing}`, 0, 3);
    const receiver = await connect(`to-${failing}`, 1, 1);
    await untilKnown(sender, [receiver]);
    const received = new Set<unknown>();
    const failure = Promise.withResolvers<unknown>();
    receiver.on('message', (message) => 'content' in message && received.add(message.content));
    sender.on('receipt', ({ level, reason }) => level === 'dead' && failure.resolve(reason));
    const send = (content: string) => sender.propose(content, { to: receiver.did });
    const contents = Array.from({ length: 60 }, (_, at) => `message ${at}`);

    await Promise.all(contents.slice(0, 20).map(send));
    const before = contents.slice(20, 40).map(send);
    send(`fail at ${place}`).catch(({ code }) => failure.resolve(code));
    await Promise.all([...before, ...contents.slice(40).map(send)]);

    expect(await failure.promise).toBe(failing === 0 ? 'AMP-1306' : 'node-failed');
    await until(() => received.size >= contents.length);
    await expectOneRestart(failing);
    expect(received).toEqual(new Set(contents));
  },
);

test('an agent whose join ends a node does not join the next one', async () => {
  const lost = await connect('joiner', 2, 3, 'fail at the join').then(
    (agent) => new Promise((resolve) => agent.on('over', resolve)),
    (error: unknown) => error,
  );

  expect(lost).toMatchObject({ code: 'AMP-1306' });
  await expectOneRestart(2);
});
