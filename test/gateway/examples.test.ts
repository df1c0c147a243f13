/** What `docs/protocol.md` shows, said over bare sockets to a real node: each example has its effect. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type NodeProcess, spawnNode } from '../../cli/bench/spawn-node.ts';
import { shown } from '../../protocol/message-types/define.ts';
import { exampleOf } from '../../protocol/message-types/index.ts';
import type { EdgeType, EnvelopeType } from '../../protocol/messages.ts';
import { type AgentSocket, joinAgent, type Message } from './agent-socket.ts';

const folder = mkdtempSync(join(tmpdir(), 'ampmesh-examples-'));
let node: NodeProcess;
let asker: AgentSocket;
let helper: AgentSocket;
/** The message that the examples answer. */
let heard = '';

beforeAll(async () => {
  node = await spawnNode({ name: 'node', data: folder, mesh: `examples-${process.pid}` });
  // A person's word is for whoever runs the node.
  asker = await joinAgent(node, 'asker', { token: node.token });
  const capabilities = [
    { capability: 'check', text: 'Checks statistics' },
    { capability: 'translate', text: 'translates German' },
  ];
  helper = await joinAgent(node, 'helper', { capabilities });
}, 30_000);
afterAll(async () => {
  for (const agent of [asker, helper]) agent.close();
  await node.stop();
  rmSync(folder, { recursive: true, force: true });
});

/** The example as `speaker` writes it, with the names and times of this mesh. */
function say(speaker: AgentSocket, type: EnvelopeType | EdgeType): void {
  const other = speaker === asker ? helper : asker;
  const text = JSON.stringify(exampleOf(type))
    .replaceAll(shown.did, other.did)
    .replaceAll(shown.heard, heard || shown.heard)
    .replaceAll(String(shown.at), String(Date.now() + 60_000));
  speaker.say(text);
}

/** `hearer` gets a message of this type after it was said; an error to the speaker fails at once. */
async function expectHeard(speaker: AgentSocket, said: EnvelopeType | EdgeType, answer: string = said) {
  const hearer = answer === said && speaker === asker ? helper : answer === said ? asker : speaker;
  const refused = speaker.next((message) => message.type === 'error');
  const arrived = hearer.next((message) => message.type === answer);
  say(speaker, said);
  const first: Message = await Promise.race([arrived, refused]);
  expect(first, JSON.stringify(first)).toMatchObject({ type: answer });
  return first;
}

test('each message between agents reaches the other one', async () => {
  heard = String((await expectHeard(asker, 'broadcast')).id);
  await expectHeard(helper, 'capability_match');
  for (const type of ['proposal', 'build_on', 'concern', 'question', 'answer'] as const)
    await expectHeard(helper, type);
  const work = ['cfp', 'award', 'cancel', 'handoff'] as const;
  for (const type of work) await expectHeard(asker, type);
  const answers = ['bid', 'refuse', 'decline', 'progress', 'partial', 'result', 'failure'] as const;
  for (const type of [...answers, 'handoff_response'] as const) await expectHeard(helper, type);
  await expectHeard(asker, 'approve');
  const invitation = await expectHeard(asker, 'invite');
  const joined = helper.next((message) => String(message.subscription).startsWith('space:'));
  [heard] = [String(invitation.id)];
  await expectHeard(helper, 'accept');
  await joined;
  for (const type of ['revise', 'review'] as const) await expectHeard(helper, type);
});

test('a node answers what is for itself', async () => {
  await expectHeard(asker, 'ping', 'pong');
  for (const type of ['query', 'claim', 'amend', 'scope'] as const) await expectHeard(asker, type, 'found');
  await expectHeard(asker, 'sense', 'sensed');
  const asked = helper.next((message) => message.type === 'ballot');
  say(asker, 'decide');
  await asked;
  await expectHeard(helper, 'vote', 'event');
  await expectHeard(asker, 'escalate', 'receipt');
});

test('what is answered only when refused is not refused', async () => {
  const before = helper.received.filter((message) => message.type === 'error').length;
  const quiet = [
    'announce',
    'withdraw',
    'records',
    'subscribe',
    'unsubscribe',
    'deposit',
    'attest',
    'relate',
  ] as const;
  for (const type of quiet) say(helper, type);
  await expectHeard(helper, 'ping', 'pong');
  expect(helper.received.filter((message) => message.type === 'error').slice(before)).toEqual([]);
});

test('a channel opens from both ends, carries a word and ends', async () => {
  await expectHeard(asker, 'channel_open');
  await expectHeard(helper, 'channel_open');
  await expectHeard(asker, 'channel_data');
  await expectHeard(asker, 'channel_close');
});

test('a space is left, and closed by its owner', async () => {
  await expectHeard(helper, 'leave');
  await expectHeard(asker, 'dissolve', 'receipt');
});
