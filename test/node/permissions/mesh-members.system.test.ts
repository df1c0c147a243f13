/** An operator removes and invites real nodes of a closed mesh, by command. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { afterEach, expect, test } from 'vitest';
import type { RunningNode } from '../../../node/start-node.ts';
import { createRepository } from '../../apps/board/repositories.ts';
import { bin } from '../../harness/command.ts';
import { type NodesInProcess, nodesInProcess, until } from '../../harness/nodes.ts';
import { runCommand } from './scene.ts';

let mesh: NodesInProcess;
afterEach(() => mesh.stop());

async function found() {
  mesh = nodesInProcess({ swarmKey: 'ab'.repeat(32) });
  const hub = await mesh.start({ name: 'hub' });
  const join = (name: string) => mesh.start({ name, operators: [hub.did] });
  const service = await join('depot');
  const laptop = await join('laptop');
  await until(() => mesh.nodes.every((node) => node.peer.peers().length === 2));
  const say = async (...args: string[]) => (await runCommand(hub, ...args)).text;
  return { hub, depot: service, laptop, join, say };
}

const meets = (node: RunningNode, other: RunningNode) => node.peer.peers().includes(other.did);
const hasNoted = (node: RunningNode, kind: string) =>
  node.peer.events.since(0, 1_000).some((event) => event.kind === kind);

test('a removed node loses all connections, and the link admits a new key only with an invitation, which ends', async () => {
  const { hub, depot: service, laptop, join, say } = await found();
  expect((await runCommand(service, 'mesh', 'remove', 'laptop')).text).toContain('not an operator');
  expect(await say('mesh', 'remove', 'hub')).toContain('is an operator');
  expect(await say('mesh', 'remove', 'laptop')).toMatch(/laptop.*removed[\s\S]*have confirmed/);
  await until(() => !meets(hub, laptop) && !meets(service, laptop));
  expect(meets(hub, service)).toBe(true);
  await laptop.stop();
  expect(hub.transport.links.awaited()).toEqual([]);
  expect(
    (await runCommand(service, 'token', 'create', '--name', 'own', '--may', 'ask', '--until', '1h')).text,
  ).toContain('only on this node');

  const again = await join('again');
  await until(() => [hub, service].every((node) => hasNoted(node, 'node-turned-away')));
  expect([meets(hub, again), meets(service, again)]).toEqual([false, false]);
  expect((await runCommand(again, 'queue', 'add', 'q', '1')).text).toContain('AMP-2013');
  expect(await runCommand(again, 'doctor')).toMatchObject({
    code: 1,
    text: expect.not.stringContaining('No fault'),
  });
  const waiting = await say('mesh', 'members');
  expect(waiting).toMatch(new RegExp(`${again.did.slice(-8)}.*asks to join`));
  expect(waiting).toContain('no name until it is invited');
  await say('mesh', 'invite', again.did.slice(-8), '--until', '1h');
  await until(() => meets(hub, again) && meets(service, again));
  expect(await say('mesh', 'members')).not.toContain('no name');
  await say('mesh', 'invite', 'again', '--until', new Date(Date.now() + 1_000).toISOString());
  await until(() => !meets(hub, again) && !meets(service, again));
  expect(await say('mesh', 'members')).toMatch(/again.*invitation ended/);
});

test('a revocation names unreachable nodes, and a node that was off catches up', async () => {
  const { hub, depot: service, laptop, say } = await found();
  const loner = await mesh.start({ name: 'loner' });
  await until(() => meets(hub, loner));
  const { token } = JSON.parse(
    await say('token', 'create', '--name', 'ci', '--may', 'ask', '--until', '1h', '--json'),
  );
  await until(async () => (await runCommand({ ...service, token }, 'agents')).code === 0);
  await say('mesh', 'members');
  await service.stop();
  const [revoked, removal] = await Promise.all([
    say('token', 'revoke', 'ci'),
    fetch(`${hub.httpUrl}/members`, {
      method: 'POST',
      headers: { authorization: `Bearer ${hub.token}`, 'content-type': 'application/json' },
      body: JSON.stringify({ change: 'close' }),
    }),
  ]);
  expect(revoked).toMatch(/"depot" is unreachable[\s\S]*"loner" refused the change/);
  expect(revoked).not.toContain('laptop');
  expect((await runCommand(laptop, 'token', 'list')).text).toMatch(/ci.*revoked/);
  expect(await removal.json()).toMatchObject({
    unheard: [
      { did: service.did, why: 'silent' },
      { did: loner.did, why: 'refuses' },
    ],
  });
  // Only an operator's signature counts.
  loner.peer.tokens.admit([{ node: service.did, admitted: false }]);
  await until(() => laptop.peer.ignoredCounts.has('tokens AMP-1603'));
  const back = await mesh.restart(1);
  await until(async () => meets(laptop, back) && (await runCommand({ ...back, token }, 'agents')).code === 5);
  expect((await runCommand(back, 'token', 'list')).text).toMatch(/ci.*revoked/);
});

test('a node that cannot reach its mesh warns that only it holds a task', async () => {
  mesh = nodesInProcess();
  const gone = await mesh.start();
  const bootstrap = gone.transport.addresses();
  await gone.stop();
  const node = await mesh.start({ bootstrap });
  const warned = { code: 0, text: expect.stringContaining('only this node holds') };
  expect(await runCommand(node, 'queue', 'add', 'q', '1')).toMatchObject(warned);
  const known = await runCommand(node, 'queue', 'set', 'q');
  const unknown = await runCommand(node, 'queue', 'set', 'typo');
  expect([known, unknown]).toMatchObject([warned, warned]);
  expect(known.text).not.toContain('There is no queue');
  expect(unknown.text).toContain('Warning: There is no queue "typo"');

  // The board commands work on the repository of their working directory, so they need their own process.
  const cwd = createRepository(mesh.folder);
  const env = {
    PATH: process.env.PATH,
    HOME: mesh.folder,
    AMPMESH_NODE: node.agentUrl,
    AMPMESH_TOKEN: node.agentToken,
  };
  for (const args of [
    ['task', 'add', 'Fix it'],
    ['land', '--once', '--test', 'true'],
  ]) {
    const { stderr } = await promisify(execFile)(process.execPath, [bin, ...args], { cwd, env });
    expect(stderr.match(/only this node holds/g), args[0]).toHaveLength(1);
  }
});
