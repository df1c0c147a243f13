/** On a real node, a limit counts only what is alive. */
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { connect } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { createAgentKey, defineAgent, defineSkill, startAgents } from '../../../client.ts';
import { handshakesMax } from '../../../node/adapters/peers/pending-handshakes.ts';
import { invitationsMax } from '../../../node/operator/invitations/invitation-record.ts';
import type { RunningNode } from '../../../node/start-node.ts';
import { openIntegrations } from '../../../server/integrations.ts';
import { nodesInProcess, until } from '../../harness/nodes.ts';

const mesh = nodesInProcess({ openIntegrations });
let node: RunningNode;

beforeAll(async () => {
  node = await mesh.start();
});
afterAll(() => mesh.stop());

function request(path: string, body?: object): Promise<Response> {
  const headers = {
    authorization: `Bearer ${node.token}`,
    'content-type': 'application/json',
    accept: 'application/json, text/event-stream',
  };
  return fetch(node.httpUrl + path, { headers, ...(body && { method: 'POST', body: JSON.stringify(body) }) });
}

async function listProblems(): Promise<string[]> {
  const { problems } = await (await request('/doctor')).json();
  return problems.map(({ what }: { what: string }) => what);
}

// Only Linux has further loopback addresses by default.
test.runIf(process.platform === 'linux')(
  'a member connects beside stalled handshakes, and the node logs them once',
  async () => {
    const port = Number(/tcp\/(\d+)/.exec(node.transport.addresses()[0]!)![1]);
    for (let at = 0; at < handshakesMax; at++) {
      const socket = connect({ host: '127.0.0.1', port, localAddress: `127.0.0.${2 + (at % 4)}` });
      onTestFinished(() => void socket.destroy());
      socket.on('error', () => socket.destroy()).write(randomBytes(24));
      await once(socket, 'data');
    }

    await mesh.start();
    await until(() => node.peer.peers().length === 1);
    const listLogged = () =>
      node.peer.events.since(-1, 1_000).filter(({ what }) => /handshake\./.test(String(what)));
    await until(() => listLogged().length > 0);
    await sleep(2_000);
    expect(listLogged()).toHaveLength(1);
  },
);

test('an agent whose skills were refused is warned once, and `doctor` names it', async () => {
  const skills = Array.from({ length: 12 }, (_, at) =>
    defineSkill({ name: `step${at}`, description: `Does step ${at}` }).handle((text) => text),
  );
  const expiresAt = Date.now() + 3_600_000;
  const { token } = await (
    await request('/tokens', { name: 'team', may: ['ask', 'join'], expiresAt })
  ).json();
  const warnings: string[] = [];
  const init = {
    connect: async () => ({ nodes: [{ url: node.agentUrl, token }], key: await createAgentKey() }),
    onWarning: (text: string) => warnings.push(text),
  };

  let name = '';
  for (let at = 0; warnings.length === 0; at++) {
    name = `worker${at}`;
    const [agent] = await startAgents([defineAgent({ name, skills })], init);
    onTestFinished(() => agent!.stop());
  }
  expect(warnings).toEqual([
    expect.stringMatching(`^${name} cannot be called for all of its skills.*one token`),
  ]);
  expect(await listProblems()).toContainEqual(expect.stringMatching(`^${name} cannot be called`));
});

test('an idle MCP name makes room for a new one, and returns as the same agent', async () => {
  async function visit(name: string): Promise<string> {
    const params = { name: 'list_agents', arguments: {} };
    const response = await request(`/mcp?name=${name}`, {
      jsonrpc: '2.0',
      id: 1,
      method: 'tools/call',
      params,
    });
    expect(response.status, await response.text()).toBe(200);
    const find = () => node.peer.local.listOnline().find((agent) => agent.name === name);
    await until(() => find() !== undefined);
    return find()!.did;
  }

  const first = await visit('editor0');
  for (let at = 1; at < 36; at++) await visit(`editor${at}`);
  await until(
    () => node.peer.local.listOnline().filter(({ name }) => name.startsWith('editor')).length === 32,
  );
  expect(await visit('editor0')).toBe(first);
});

test('only usable invitations count', async () => {
  const create = () =>
    request('/invitations', { change: 'create', usesMax: 1, expiresAt: Date.now() + 3_600_000 });
  const { id } = await (await create()).json();
  for (let at = 1; at < invitationsMax; at++) await (await create()).text();
  expect((await create()).status).toBe(400);

  await request('/invitations', { change: 'revoke', id });
  expect((await create()).status).toBe(200);
});
