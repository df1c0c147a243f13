/** Invitations on real nodes, while operator nodes are lost or apart. */
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { idOfInvitation } from '../../../node/adapters/invitation-protocol.ts';
import { openSqliteStore } from '../../../node/adapters/sqlite-store.ts';
import { openNodeKey } from '../../../node/local/node-key.ts';
import { localSwarmKey } from '../../../node/local/spawn-node.ts';
import type { RunningNode } from '../../../node/start-node.ts';
import { acceptInvitation } from '../../../server/accept-invitation.ts';
import type { JoinFacts } from '../../../server/join-link.ts';
import { nodesInProcess, until } from '../../harness/nodes.ts';
import { reservePort } from '../../harness/reserve-port.ts';
import { runCommand } from '../permissions/scene.ts';

async function post({ httpUrl, token }: RunningNode, path: string, body: object) {
  const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' };
  const reply = await fetch(httpUrl + path, { method: 'POST', headers, body: JSON.stringify(body) });
  const text = await reply.text();
  expect(reply.ok, text).toBe(true);
  return JSON.parse(text);
}

async function startMesh() {
  const mesh = nodesInProcess();
  onTestFinished(mesh.stop);
  const { nodes } = mesh;
  const operators = [openNodeKey(join(mesh.folder, 'n0'))];
  const start = async () =>
    mesh.start({ operators, listen: [`/ip4/127.0.0.1/tcp/${(await reservePort()).port}`] });
  await start();
  await start();
  await until(() => nodes[0]!.transport.links.neighbours().some(({ name }) => name === 'n1'));
  let hostCount = 0;

  const redeem = (link: JoinFacts, name = `web${++hostCount}`) =>
    acceptInvitation(link, { name, data: join(mesh.folder, name) });
  return {
    ...mesh,
    operators,
    start,
    redeem,
    startPlain: mesh.start,
    appoint: (at = 1) => post(nodes[0]!, '/members', { change: 'add-operator', node: nodes[at]!.did }),
    async invite(usesMax: number, more = {}) {
      const terms = { change: 'create', usesMax, expiresAt: Date.now() + 3_600_000, ...more };
      const { id, secret, fallbacks } = await post(nodes[0]!, '/invitations', terms);
      return {
        id,
        mesh: mesh.mesh,
        bootstrap: nodes[0]!.transport.addresses(),
        swarmKey: localSwarmKey,
        invitation: secret,
        fallbacks,
      };
    },
    async countAdmitted(link: JoinFacts, count: number) {
      const results = await Promise.allSettled(Array.from({ length: count }, () => redeem(link)));
      return results.filter(({ status }) => status === 'fulfilled').length;
    },
  };
}

test('a later operator honours and revokes a link after its issuer is lost', async () => {
  const mesh = await startMesh();
  const link = await mesh.invite(100, { serveOnly: { labels: [] } });
  await mesh.appoint();
  await mesh.nodes[0]!.stop();

  const { bootstrap } = await mesh.redeem(link, 'n2');
  const host = await mesh.startPlain({ bootstrap, operators: mesh.operators });
  await until(() => host.peer.servers.hasSelf);

  const { unheard } = await post(mesh.nodes[1]!, '/invitations', { change: 'revoke', id: link.id });
  expect(unheard).toMatchObject([{ name: 'n0' }]);
  await expect(mesh.redeem(link)).rejects.toThrow('revoked');

  await mesh.nodes[1]!.stop();
  const store = openSqliteStore({ file: join(mesh.folder, 'n1', 'node.sqlite') });
  const replica = store.get('invitation-replicas-1', link.id);
  store.close();
  expect(replica).not.toContain(link.invitation);
});

test('a lone node warns that it is cut off from its members, but not from temporary ones', async () => {
  const mesh = await startMesh();
  const head = mesh.nodes[0]!;
  await mesh.redeem(await mesh.invite(1, { isTemporary: true }));
  await mesh.nodes[1]!.stop();
  await post(head, '/members', { change: 'remove', node: mesh.nodes[1]!.did });
  await until(() => head.peer.peers().length === 0);
  const addTask = async () => (await runCommand(head, 'queue', 'add', 'q', '1')).text;
  expect(await addTask()).not.toContain('only this node holds');

  await mesh.redeem(await mesh.invite(1));
  await until(() => head.peer.peers().length === 0);
  expect(await addTask()).toContain('only this node holds');
});

test('a member in the link names an operator that has joined since', async () => {
  const mesh = await startMesh();
  const link = await mesh.invite(10);
  await mesh.redeem(link, 'n2');
  const later = await mesh.start();
  await mesh.appoint(2);
  await mesh.nodes[0]!.stop();
  await expect
    .poll(async () => (await mesh.redeem(link, 'web')).bootstrap)
    .toContain(later.transport.addresses()[0]);
});

test('operators that cannot reach each other admit no more machines than the link has uses', async () => {
  const mesh = await startMesh();
  await mesh.appoint();
  const link = await mesh.invite(5);

  await mesh.nodes[1]!.stop();
  expect(await mesh.countAdmitted(link, 4)).toBe(3);
  await mesh.nodes[0]!.stop();
  await mesh.restart(1);
  expect(await mesh.countAdmitted(link, 4)).toBe(2);
});

test('one connected operator can spend every use, also for machines that come at once', async () => {
  const mesh = await startMesh();
  await mesh.appoint();
  expect(await mesh.countAdmitted({ ...(await mesh.invite(4)), fallbacks: [] }, 5)).toBe(4);
});

test.each([false, true])(
  'the links of a removed operator stay valid only with its tokens: %s',
  async (keepTokens) => {
    const mesh = await startMesh();
    await mesh.appoint();
    const link = await mesh.invite(10);
    await post(mesh.nodes[1]!, '/members', { change: 'remove-operator', node: 'n0', keepTokens });
    await mesh.nodes[0]!.stop();
    expect(await mesh.countAdmitted(link, 1)).toBe(Number(keepTokens));
  },
);

test('a member that is no operator gets no invitations', async () => {
  const mesh = await startMesh();
  const link = await mesh.invite(10);
  await mesh.nodes[0]!.stop();
  await expect(mesh.redeem(link)).rejects.toMatchObject({ code: 'AMP-1503' });
});

test('an invitation that release 0.8.0 has stored keeps its uses, and is replicated', async () => {
  const mesh = await startMesh();
  const link = { ...(await mesh.invite(1)), invitation: 'released' };
  await mesh.nodes[0]!.stop();
  const id = idOfInvitation(link.invitation);
  const uses = [{ node: mesh.nodes[1]!.did, name: 'n1', at: 1 }];
  const value = JSON.stringify({
    expiresAt: Date.now() + 3_600_000,
    usesMax: 3,
    id,
    secret: link.invitation,
    uses,
  });
  const store = openSqliteStore({ file: join(mesh.folder, 'n0', 'node.sqlite') });
  store.commit([{ bucket: 'invitations-1', key: id, value }]);
  store.close();

  const first = await mesh.restart(0);
  await until(() => first.peer.peers().length > 0);
  await mesh.appoint();
  expect(await mesh.countAdmitted({ ...link, bootstrap: link.fallbacks }, 3)).toBe(2);
});
