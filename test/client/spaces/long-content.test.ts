/** Content of any length arrives complete or is rejected with a reason, and the next message still goes through. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { WebSocket } from 'ws';
import { followSpace } from '../../../client/space/index.ts';
import {
  type Agent,
  askPerson,
  connectAgent,
  connectSpace,
  createAgentKey,
  type Delivered,
  requestTask,
  type Saying,
  serveTasks,
} from '../../../client.ts';
import type { RunningNode } from '../../../node/start-node.ts';
import type { AmpError } from '../../../protocol/errors.ts';
import type { JsonObject } from '../../../protocol/json.ts';
import { nodesInProcess, until } from '../../harness/nodes.ts';

const mesh = nodesInProcess({ blobBytesMax: 8 * 2 ** 20 });
const text = (length: number) => 'Ein längerer Satz über 東京. '.repeat(length / 10).slice(0, length);
let nodes: readonly RunningNode[];
let writer: Agent;
let reader: Agent;
const heard: Delivered[] = [];

beforeAll(async () => {
  nodes = [await mesh.start(), await mesh.start(), await mesh.start()];
  writer = await mesh.attach(nodes[0]!, 'writer');
  reader = await mesh.attach(nodes[2]!, 'reader');
  reader.on('message', (message) => heard.push(message));
  await until(() => nodes[0]!.peer.nodeOf(reader.did) !== undefined);
});
afterAll(() => mesh.stop());

async function hear(id: string): Promise<JsonObject> {
  await until(() => heard.some((frame) => frame.id === id));
  return heard.find((frame) => frame.id === id) as unknown as JsonObject;
}

describe('content of any length', () => {
  test('is read whole on a third node: a megabyte of text, and a table', async () => {
    const megabyte = text(1_000_000);
    const rows = Array.from({ length: 30_000 }, (_, at) => ({ at, name: `row ${at}` }));
    const said = await writer.send({ type: 'proposal', to: reader.did, content: megabyte });
    const table = await writer.send({ type: 'proposal', to: reader.did, content: { kind: 'table', rows } });
    expect((await hear(said)).content === megabyte).toBe(true);
    expect((await hear(table)).content).toEqual({ kind: 'table', rows });
  });

  test('waits for a reader that is away, though its writer is gone when it comes', async () => {
    const key = await createAgentKey();
    const at = { nodes: [{ url: nodes[1]!.agentUrl, token: nodes[1]!.token }], name: 'sleeper', key };
    (await connectAgent(at)).close();
    const from = await mesh.start();
    const brief = await mesh.attach(from, 'brief');
    await until(() => from.peer.nodeOf(key.did) !== undefined);
    const id = await brief.send({ type: 'proposal', to: key.did, content: text(300_000) });
    await until(() => nodes[1]!.peer.events.since(-1, 20_000).some((event) => event.kind === 'blob-fetched'));
    brief.close();
    await from.stop();
    const sleeper = await connectAgent(at);
    const message = await new Promise<Delivered>((resolve) => sleeper.on('message', resolve));
    expect(message).toMatchObject({ id, content: text(300_000) });
    sleeper.close();
  });

  test('stands whole in a job’s space, for a latecomer too, and its references hold', async () => {
    const critic = await mesh.attach(nodes[1]!, 'critic');
    critic.on('message', ({ type, id: invitation, space }) => {
      if (type === 'invite') void critic.send({ type: 'accept', to: writer.did, space, invitation });
    });
    await until(() => nodes[0]!.peer.nodeOf(critic.did) !== undefined);
    const { space } = await connectSpace(writer, [critic.did], { goal: 'Write a novel' });
    const novel = text(300_000);
    const id = await space.post({ type: 'proposal', content: novel, meets: ['novel'] });
    expect(space.view().contributions[0]!.content === novel).toBe(true);
    await writer.send({ type: 'invite', to: reader.did, space: space.id, goal: 'Read it' });
    await until(() => heard.some((frame) => frame.type === 'invite' && frame.space === space.id));
    const theirs = followSpace(reader, space.id);
    const invitation = heard.find((frame) => frame.space === space.id)!.id;
    await reader.send({ type: 'accept', to: writer.did, space: space.id, invitation });
    await until(() => theirs.entries().some((entry) => entry.id === id));
    expect(theirs.view().contributions[0]!.content === novel).toBe(true);
  });
});

describe('too much is refused at once with its reason, and the next message goes through', () => {
  const file = { sha256: 'a'.repeat(64), bytes: 1, mediaType: 'a/b', name: 'x' };
  const cases: readonly (readonly [string, Partial<Record<string, unknown>>, string])[] = [
    ['65 files', { attachments: Array(65).fill(file) }, 'AMP-1002'],
    ['a context of 17 KB', { context: { a: 'x'.repeat(17_000) } }, 'AMP-1002'],
    ['`ext` of 5 KB', { ext: { a: 'x'.repeat(5_000) } }, 'AMP-1002'],
    ['content beyond the largest file', { content: 'x'.repeat(9 * 2 ** 20) }, 'AMP-1002'],
    ['65 references', { references: Array(65).fill('x') }, 'AMP-1005'],
    ['a parent that is a novel', { parent: 'x'.repeat(300_000) }, 'AMP-1002'],
    ['content 40 deep', { content: JSON.parse(`${'{"a":'.repeat(40)}1${'}'.repeat(40)}`) }, 'AMP-1003'],
  ];
  test.each(cases)(
    '%s',
    async (_what, change, code) => {
      const said = { type: 'proposal', to: reader.did, content: 'x', ...change } as Saying;
      await expect(writer.send(said)).rejects.toMatchObject({ code });
      await hear(await writer.send({ type: 'proposal', to: reader.did, content: 'next' }));
    },
    5_000,
  );
});

test('a task’s result of 300,000 characters is read whole by its asker', async () => {
  const service = serveTasks(reader, () => text(300_000));
  const answer = await requestTask(writer, reader.did, 'Write much');
  expect(answer.content === text(300_000)).toBe(true);
  service.stop();
});

describe('an agent’s capabilities', () => {
  const at = () => ({ nodes: [{ url: nodes[1]!.agentUrl, token: nodes[1]!.token }] });

  test('forty capabilities are all announced at a join', async () => {
    const capabilities = Array.from({ length: 40 }, (_, index) => ({
      capability: `c${index}`,
      text: `Does ${index}`,
    }));
    const agent = await connectAgent({ ...at(), name: 'able', key: await createAgentKey(), capabilities });
    await until(() => nodes[1]!.peer.capabilities.capabilitiesOf(agent.did).length === 40);
    agent.close();
  });

  test('one of 300 KB, or one that the node rejects, is not resent and does not affect the others', async () => {
    const agent = await mesh.attach(nodes[1]!, 'boaster', [{ text: 'Tells stories' }]);
    expect(() => agent.announce({ text: 'x'.repeat(300_000) })).toThrow('AMP-1002');
    const refused = new Promise<AmpError>((resolve) => agent.on('error', resolve));
    agent.announce({ text: 'x'.repeat(100_000) });
    expect(await refused).toMatchObject({ code: 'AMP-1002', facts: { about: 'main' } });
    expect(agent.capabilities).toEqual([{ text: 'Tells stories' }]);
    await agent.query('agents');
  });

  test('a name of 65 characters ends the attempt with its reason', async () => {
    const name = 'x'.repeat(65);
    await expect(connectAgent({ ...at(), name })).rejects.toMatchObject({ code: 'AMP-1005' });
  }, 5_000);
});

test('nobody waits for an agent that was closed', async () => {
  const agent = await mesh.attach(nodes[1]!, 'hasty');
  const asked = askPerson(agent, { question: 'May I?' });
  await until(() => nodes[1]!.peer.approvals.list().length > 0);
  const open = [agent.send({ type: 'proposal', to: reader.did, content: 'x' }), agent.query('agents')];
  agent.close();
  await expect(asked).rejects.toMatchObject({ code: 'AMP-1211' });
  open.push(agent.send({ type: 'proposal', to: reader.did, content: 'x' }), agent.query('agents'));
  for (const pending of open) await expect(pending).rejects.toMatchObject({ code: 'AMP-1211' });
}, 5_000);

test('a plain JSON agent can use its socket’s full size limit, and each error names its message', async () => {
  const socket = new WebSocket(nodes[1]!.agentUrl, 'amp.v1.json');
  const got: Record<string, unknown>[] = [];
  socket.on('message', (data) => got.push(JSON.parse(String(data)) as Record<string, unknown>));
  await new Promise((resolve) => socket.once('open', resolve));
  const say = (message: object) => socket.send(JSON.stringify(message));
  const next = async (fits: (frame: Record<string, unknown>) => boolean) => {
    await until(() => got.some(fits));
    return got.find(fits)!;
  };
  say({ type: 'join', name: 'plain', token: nodes[1]!.token });
  const { did } = (await next((frame) => frame.type === 'welcome')) as { did: string };
  await until(() => nodes[0]!.peer.nodeOf(did as never) !== undefined);

  const short = text(150_000);
  say({ type: 'proposal', to: reader.did, content: short });
  say({ type: 'proposal', to: reader.did, content: 'after it' });
  await until(() =>
    heard.some((frame) => frame.from === did && 'content' in frame && frame.content === 'after it'),
  );
  const [first] = heard.filter((frame) => frame.from === did);
  expect(first).toMatchObject({ content: short });

  const long = text(500_000);
  const id = await writer.send({ type: 'proposal', to: did, content: long });
  expect((await next((frame) => frame.id === id)).content === long).toBe(true);

  const own = '01970000-0000-7000-8000-000000000001';
  say({ type: 'proposal', to: reader.did, content: 'x'.repeat(100_000), colour: 'red', id: own });
  expect(await next((frame) => frame.type === 'error')).toMatchObject({ code: 'AMP-1009', about: own });
  socket.close();
});
