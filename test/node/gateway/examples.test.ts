import { afterAll, beforeAll, expect, test } from 'vitest';
import type { RunningNode } from '../../../node/start-node.ts';
import { shown } from '../../../protocol/message-types/define.ts';
import { exampleOf, messageTypes } from '../../../protocol/message-types/index.ts';
import type { EdgeType, EnvelopeType } from '../../../protocol/messages.ts';
import { nodesInProcess, until } from '../../harness/nodes.ts';
import { type AgentSocket, joinAgent, type Message } from './agent-socket.ts';

const mesh = nodesInProcess();
/** Message types whose example was sent. */
const saidTypes = new Set<string>();
let node: RunningNode;
let asker: AgentSocket;
let helper: AgentSocket;
/** The message that the examples answer. */
let heard = '';

beforeAll(async () => {
  node = await mesh.start();
  // Approvals need the operator's token.
  asker = await joinAgent(node, 'asker', { token: node.token });
  const capabilities = [
    { capability: 'check', text: 'Checks statistics' },
    { capability: 'translate', text: 'translates German' },
  ];
  helper = await joinAgent(node, 'helper', { capabilities });
});
afterAll(async () => {
  for (const agent of [asker, helper]) agent.close();
  await mesh.stop();
});

/** The example as `speaker` writes it, with the names and times of this mesh. */
function say(speaker: AgentSocket, type: EnvelopeType | EdgeType): void {
  saidTypes.add(type);
  const listener = speaker === asker ? helper : asker;
  const other = type === 'retract' ? speaker : listener;
  const text = JSON.stringify(exampleOf(type))
    .replaceAll(shown.did, other.did)
    .replaceAll(shown.heard, heard || shown.heard)
    .replaceAll(String(shown.at), String(Date.now() + 60_000));
  speaker.say(text);
}

/** Sends an example and expects the recipient to get a message of this type. An error to the sender fails at once. */
async function expectHeard(speaker: AgentSocket, said: EnvelopeType | EdgeType, answer: string = said) {
  const partner = answer === said ? asker : speaker;
  const hearer = answer === said && speaker === asker ? helper : partner;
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
  for (const type of ['proposal', 'build_on', 'concern', 'question', 'answer'] as const) {
    await expectHeard(helper, type);
  }
  const work = ['cfp', 'award', 'cancel', 'handoff'] as const;
  for (const type of work) await expectHeard(asker, type);
  const answers = ['bid', 'refuse', 'decline', 'progress', 'partial', 'result', 'failure'] as const;
  for (const type of [...answers, 'handoff_response'] as const) await expectHeard(helper, type);
  await expectHeard(asker, 'approve');
  const invitation = await expectHeard(asker, 'invite');
  const joined = helper.next((message) => String(message.subscription).startsWith('space:'));
  heard = String(invitation.id);
  await expectHeard(helper, 'accept');
  await joined;
  for (const type of ['revise', 'review'] as const) await expectHeard(helper, type);
});

test('a node answers what is for itself', async () => {
  await expectHeard(asker, 'ping', 'pong');
  for (const type of ['query', 'claim', 'amend', 'scope'] as const) await expectHeard(asker, type, 'found');
  await expectHeard(asker, 'queue', 'found');
  await expectHeard(asker, 'sense', 'sensed');
  const asked = helper.next((message) => message.type === 'ballot');
  say(asker, 'decide');
  await asked;
  await expectHeard(helper, 'vote', 'event');
  await expectHeard(asker, 'escalate', 'receipt');
});

/** The node's response to a query from `helper`, as text. */
async function look(what: string, filter: object = { space: shown.space }): Promise<string> {
  const found = helper.next((message) => message.request === what || message.about === what);
  helper.say({ type: 'query', request: what, what, filter });
  return JSON.stringify((await found).items);
}

test('messages without a success reply are accepted and take effect', async () => {
  const errors = () =>
    [asker, helper].flatMap(({ received }) => received.filter(({ type }) => type === 'error'));
  const before = errors();
  for (const [speaker, type, what, sign] of [
    [helper, 'announce', 'agents', 'Counts the words'],
    [helper, 'withdraw', 'agents', 'Counts the words'],
    [helper, 'deposit', 'traces', 'help-wanted'],
    [helper, 'attest', 'graph', '"stance":"support"'],
    [helper, 'relate', 'relations', 'supports'],
    [helper, 'document', 'documents', 'report'],
    [asker, 'retract', 'graph', 'retracted'],
  ] as const) {
    const isShown = async () => (await look(what)).includes(sign);
    expect(await isShown(), type).toBe(type === 'withdraw');
    say(speaker, type);
    await expect.poll(isShown, { message: type }).toBe(type !== 'withdraw');
  }
  for (const type of ['records', 'pong', 'receipt'] as const) say(helper, type);
  await expectHeard(helper, 'ping', 'pong');
  say(helper, 'judge');
  await until(() =>
    node.peer.events.since(-1, 10_000).some(({ kind, score }) => kind === 'outcome' && score === 0.9),
  );
  expect(errors()).toEqual(before);
});

test('a subscription brings events until it is ended', async () => {
  for (const type of ['subscribe', 'unsubscribe'] as const) {
    say(helper, type);
    await expectHeard(helper, 'ping', 'pong');
    const arrived = helper.next((message) => message.type === 'proposal');
    asker.say({ type: 'proposal', space: shown.space, content: type });
    await arrived;
    expect(helper.received.filter(({ subscription }) => subscription === 's1')).toHaveLength(1);
  }
});

test('a copy of the memory is answered; a slot is granted and given back; an agent joins', async () => {
  const answered = helper.next((message) => message.type === 'sync');
  say(helper, 'sync');
  await answered;
  expect(await expectHeard(helper, 'slot', 'event')).toMatchObject({ subscription: 'slot:call-1' });
  say(helper, 'slot_end');
  await expectHeard(helper, 'share_models', 'found');
  await until(() => JSON.stringify(node.peer.events.since(-1, 10_000)).includes('qwen3'));
  (await joinAgent(node, 'counter', { ...exampleOf('join'), token: node.agentToken })).close();
  saidTypes.add('join');
});

test('a channel opens from both ends, carries a message and closes', async () => {
  await expectHeard(asker, 'channel_open');
  await expectHeard(helper, 'channel_open');
  await expectHeard(asker, 'channel_data');
  await expectHeard(asker, 'channel_close');
});

test('a space is left, and closed by its owner', async () => {
  await expectHeard(helper, 'leave');
  await expectHeard(asker, 'dissolve', 'receipt');
});

test('no other example that an agent may say is refused', async () => {
  // A signature cannot be copied from a page; each agent with a key of its own sends one.
  const notSaid = 'welcome sign_request signature ballot decided found sensed event error'.split(' ');
  const before = asker.received.length;
  for (const type of Object.keys(messageTypes) as EdgeType[]) {
    if (!saidTypes.has(type) && !notSaid.includes(type)) say(asker, type);
  }
  await expectHeard(asker, 'ping', 'pong');
  expect(asker.received.slice(before).filter(({ type }) => type === 'error')).toEqual([]);
});
