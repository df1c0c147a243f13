/**
 * An agent that fills a quota leaves capacity for others, is throttled if it keeps trying, and is reported to the
 * operator.
 */
import { randomBytes } from 'node:crypto';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Agent, connectAgent, createAgentKey } from '../../../client.ts';
import { FairShare } from '../../../protocol/collections/fair-share.ts';
import { nodesInProcess, until } from '../../harness/nodes.ts';
import { joinAgent } from '../gateway/agent-socket.ts';
import { runCommand } from './scene.ts';

const mesh = nodesInProcess({ blobStoreBytesMax: 4_000_000 });
const agents: Agent[] = [];
let token: string;
beforeAll(async () => {
  const create = 'token create --name batch --may join --until 1h --json'.split(' ');
  ({ token } = JSON.parse((await runCommand(await mesh.start(), ...create)).text));
});
afterAll(() => {
  for (const agent of agents) agent.close();
  return mesh.stop();
});

async function attachGreedy(name: string): Promise<Agent> {
  const nodes = [{ url: mesh.nodes[0]!.agentUrl, token }];
  agents.push(await connectAgent({ nodes, name, key: await createAgentKey() }));
  return agents.at(-1)!;
}
const report = async () => (await runCommand(mesh.nodes[0]!, 'quotas')).text;

test('a full quota lets in those under an equal share, and never holds more than twice its size', () => {
  const capacity = new FairShare();
  const fill = (holder: string): number => {
    const before = capacity.total;
    while (capacity.fits(holder, 1, 60)) capacity.add(holder, 1);
    return capacity.total - before;
  };
  expect([...'abcde'].map(fill)).toEqual([60, 30, 20, 10, 0]);
  capacity.add('a', -60);
  expect(fill('e')).toBe(15);
});

test('a token’s files leave capacity for others, also after a restart', async () => {
  const put = (agent: Agent) => agent.blobs.put('file', 'image/png', randomBytes(900_000));
  const greedy = await attachGreedy('uploader');
  for (let at = 0; at < 3; at += 1) await put(greedy);
  greedy.close();
  await mesh.nodes[0]!.stop();
  await mesh.restart(0);
  await expect(put(await attachGreedy('uploader'))).rejects.toThrow('used up its quota');
  await put(await mesh.attach(0, 'honest'));
  expect(await report()).toMatch(/files.*batch.*127\.0\.0\.1/);
});

test('a mailbox that one sender has filled takes the message of another', async () => {
  const absent = await joinAgent(mesh.nodes[0]!, 'absent');
  absent.close();
  const levelOf = (sender: Agent) =>
    new Promise((resolve) => {
      sender.on('receipt', ({ level }) => level !== 'accepted' && resolve(level));
      void sender.send({ type: 'question', to: absent.did, content: 'x'.repeat(60_000) });
    });
  const greedy = await attachGreedy('writer');
  while ((await levelOf(greedy)) === 'stored');
  expect(await levelOf(await mesh.attach(0, 'honest'))).toBe('stored');
  expect(await report()).toMatch(/mail.*batch.*writer/);
});

test('a new name does not reset a token’s approval quota, and a client that keeps trying is throttled', async () => {
  const first = await joinAgent(mesh.nodes[0]!, 'first', { token });
  const second = await joinAgent(mesh.nodes[0]!, 'second', { token });
  const question = { type: 'escalate', question: 'May I?' } as const;
  for (let at = 0; at < 100; at += 1) first.say(question);
  await until(() => mesh.nodes[0]!.peer.approvals.list().length === 100);
  const countOf = (code: string) => second.received.filter((message) => message.code === code).length;
  let sent = 0;
  while (countOf('AMP-1203') === 0) {
    second.say(question);
    sent += 1;
    await until(() => countOf('AMP-1861') === sent);
  }
  await (await mesh.attach(0, 'honest')).send(question);
  expect(await report()).toMatch(new RegExp(`approvals.*${sent}.*batch.*second`));
  const told = mesh.nodes[0]!.peer.events.since(0, 10_000).filter(({ quota }) => quota === 'approvals');
  expect(told).toMatchObject([
    { kind: 'quota', tokenName: 'batch', agent: second.did },
    { kind: 'token-slowed', forMs: 60_000 },
  ]);
});
