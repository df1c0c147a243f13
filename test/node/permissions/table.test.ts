/** The table of rights, row by row, asked of a running node by everybody that it names. */
import { createHash } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { commandModules } from '../../../cli/commands/index.ts';
import type { NodeProcess } from '../../../node/local/spawn-node.ts';
import {
  commands,
  mayRole,
  type Operation,
  operations,
  type Role,
  roles,
} from '../../../node/permissions/index.ts';
import { exampleOf, type messageTypes } from '../../../protocol/message-types/index.ts';
import { isEnvelopeType } from '../../../protocol/messages.ts';
import { spawnNode } from '../../harness/command.ts';
import { isOpenAtIntegration } from '../../server/integrations/http-caller.ts';
import { type AgentSocket, joinAgent, type Message, openSocket } from '../gateway/agent-socket.ts';

const folder = mkdtempSync(join(tmpdir(), 'ampmesh-rights-'));
const space = '01890a5d-ac96-774b-bcce-b302099a8057';
const names = Object.keys(operations) as Operation[];
const text = 'Anybody may read this';
const file = createHash('sha256').update(text).digest('hex');
/** Error codes that reject the caller and not the message's content. */
const refusals = ['AMP-1212', 'AMP-1401', 'AMP-1404', 'AMP-1005'];
const everybody = Object.keys(roles) as Role[];

let node: NodeProcess;
let tokens: Readonly<Record<Exclude<Role, 'nobody'>, string>>;
const agents = new Map<Role, AgentSocket>();

function call(path: string, token: string | undefined, init: RequestInit = {}): Promise<Response> {
  const headers = token === undefined ? {} : { authorization: `Bearer ${token}` };
  return fetch(`${node.httpUrl}${path}`, {
    ...init,
    headers: { ...headers, 'content-type': 'application/json' },
  });
}

beforeAll(async () => {
  node = await spawnNode({ name: 'node', data: folder, mesh: `rights-${process.pid}` });
  const wanted = JSON.stringify({ name: 'askers', may: ['ask'], expiresAt: Date.now() + 600_000 });
  const made = await call('/tokens', node.token, { method: 'POST', body: wanted });
  const { token: asker } = (await made.json()) as { token: string };
  const { token: operator, agentToken: agent } = node;
  tokens = { asker, agent, member: agent, owner: agent, operator };
  await call(`/blobs/${file}`, agent, { method: 'PUT', body: text });
  for (const role of everybody) {
    if (role !== 'nobody') agents.set(role, await joinAgent(node, `the ${role}`, { token: tokens[role] }));
  }
  const owner = agents.get('owner')!;
  const member = agents.get('member')!;
  const invited = member.next((message) => message.type === 'invite');
  owner.say({ type: 'invite', to: member.did, space, goal: 'Meet' });
  const isMember = member.next((message) => String(message.subscription).startsWith('space:'));
  member.say({ type: 'accept', to: owner.did, space, invitation: (await invited).id });
  await isMember;
});
afterAll(async () => {
  for (const agent of agents.values()) agent.close();
  await node.stop();
  rmSync(folder, { recursive: true, force: true, maxRetries: 3 });
});

/** The example of the protocol's page, about the space of this test where the table asks who is a member. */
function messageFor(operation: Operation): object {
  const [verb, name = ''] = operation.split(' ');
  const filter = { space, document: 'plan' };
  if (verb === 'query') return { type: 'query', request: 'q', what: name, text: space, filter: { space } };
  if (verb === 'hear') return { type: 'subscribe', subscription: name, filter: { topic: name, ...filter } };
  if (operation === 'space speak') return { type: 'proposal', space, content: 'Let us meet' };
  if (operation === 'space invite') {
    return { type: 'invite', to: agents.get('agent')!.did, space, goal: 'Come too' };
  }
  const { space: about, ...example } = exampleOf(name as keyof typeof messageTypes) as {
    space?: string;
    body?: object;
  };
  if (example.body !== undefined) return { ...example, body: { ...example.body, space } };
  return about === undefined || isEnvelopeType(name) ? example : { ...example, space };
}

/** Whether the node took it from this agent: all that it has against it comes before the next `pong`. */
async function isTaken(agent: AgentSocket, message: object, code = refusals): Promise<boolean> {
  const before = agent.received.length;
  const nonce = `n${before}`;
  const answered = agent.next((message) => message.type === 'pong' && message.nonce === nonce);
  agent.say(message);
  agent.say({ type: 'ping', nonce });
  await answered;
  const errors = agent.received.slice(before).filter((message) => message.type === 'error');
  return !errors.some((error) => code.includes(String(error.code)));
}

const routes = names.filter((name) => /^[A-Z]/.test(name));
const atIntegrations = names.filter((name) => /^(tool|a2a) /.test(name));
const rest = names.filter((name) => !routes.includes(name) && !atIntegrations.includes(name));

test.each(routes)('%s answers those whom the table names, and nobody else', async (route) => {
  const [method = '', path = ''] = route.split(' ');
  const place = path.replace(':sha256', file).replace(':id', 'x').replace(':name', 'x');
  for (const role of everybody) {
    const token = role === 'nobody' ? undefined : tokens[role];
    const { status, body } = await call(place, token, { method });
    await body?.cancel();
    const refusal = role === 'nobody' ? 401 : 403;
    const wanted = mayRole(role, route) ? 'taken' : refusal;
    expect([role, [401, 403].includes(status) ? status : 'taken']).toEqual([role, wanted]);
  }
});

test.each(atIntegrations)(
  '%s is open to those whom the table names, and to nobody else',
  async (operation) => {
    for (const role of everybody) {
      const isOpen = await isOpenAtIntegration(
        node.httpUrl,
        role === 'nobody' ? undefined : tokens[role],
        operation,
      );
      expect([role, isOpen]).toEqual([role, mayRole(role, operation)]);
    }
  },
);

test('a message is taken from those whom the table names, and from nobody else', async () => {
  const wrong: string[] = [];
  for (const operation of rest) {
    for (const [role, agent] of agents) {
      // What is wrong in an example for another reason is no matter of rights.
      const codes = operations[operation].right === 'nobody' ? refusals : refusals.slice(0, 3);
      const isWrong = (await isTaken(agent, messageFor(operation), codes)) !== mayRole(role, operation);
      if (isWrong) wrong.push(`${role}: ${operation}`);
    }
  }
  expect(wrong).toEqual([]);
});

test('without a token nothing is taken on the socket', async () => {
  for (const operation of rest) {
    const socket = await openSocket(node);
    const answer = new Promise<Message>((resolve) =>
      socket.once('message', (data) => resolve(JSON.parse(String(data)) as Message)),
    );
    const { token: _, ...message } = messageFor(operation) as { token?: string };
    socket.send(JSON.stringify(message));
    expect((await answer).code, operation).toMatch(/AMP-12|AMP-1009/);
    socket.terminate();
  }
});

test('each command is in the table', () => {
  const listed = new Set(Object.keys(commands).map((name) => name.split(' ')[0]));
  expect(new Set(commandModules.flatMap(({ names: all }) => all))).toEqual(listed);
});
