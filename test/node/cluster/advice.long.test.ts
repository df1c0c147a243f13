/** What `doctor`, `link` and `mesh invite` tell an operator about a fragile or changed mesh, with real processes. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { readJoinLink, writeJoinLink } from '../../../server/join-link.ts';
import { bin } from '../../harness/command.ts';
import { type NodesAsProcesses, nodesAsProcesses, until } from '../../harness/nodes.ts';

let mesh: NodesAsProcesses;
beforeEach(() => {
  mesh = nodesAsProcesses();
});
afterEach(() => mesh.stop());

/** Runs a command as the user who started node `index`. Returns both outputs. */
function ampmesh(index: number, ...args: readonly string[]): Promise<{ out: string; err: string }> {
  const AMPMESH_HOME = join(mesh.folder, `n${index}`, 'home');
  const env = { ...process.env, AMPMESH_HOME, AMPMESH_NODE: mesh.nodes[index]!.httpUrl };
  return new Promise((resolve) =>
    execFile(process.execPath, [bin, ...args], { env }, (_, out, err) => resolve({ out, err })),
  );
}

const statusOf = async (index: number) => JSON.parse((await ampmesh(index, 'status', '--json')).out);
const untilPeers = (index: number, count: number) =>
  until(async () => (await statusOf(index)).peerCount === count);

test('doctor, status and a metric say that a mesh of two nodes survives no loss', async () => {
  const { did, httpUrl, token } = await mesh.start();
  await mesh.start({ flags: ['--operators', did] });
  await mesh.nodes[0]!.stop();
  await mesh.restart(0, { flags: ['--operators', did], port: Number(new URL(httpUrl).port) });
  await untilPeers(0, 1);
  await ampmesh(0, 'queue', 'add', 'q', 'a');
  expect((await ampmesh(0, 'doctor')).out).toMatch(
    /queues stop if one of the nodes that store them.*Only one running node/s,
  );
  expect((await statusOf(0)).toleratedLosses).toEqual({ queues: 0, administration: 0 });
  const metrics = await fetch(`${httpUrl}/metrics`, { headers: { authorization: `Bearer ${token}` } });
  expect((await metrics.text()).match(/^ampmesh_tolerated\S+ 0$/gm)).toHaveLength(2);
});

test('a link leaves out the address of a node that is gone', async () => {
  const [first, second] = (await mesh.startSome(2)).nodes;
  await untilPeers(1, 1);
  await first!.kill();
  await untilPeers(1, 0);
  expect(readJoinLink((await ampmesh(1, 'link')).out.trim()).bootstrap).toEqual(second!.addresses);
});

test('an uninvited node is told so first, and its name does not invite the dead node that had it', async () => {
  const swarmKey = 'ab'.repeat(32);
  const joining = (name: string, operators: readonly string[]) => ({
    name,
    flags: [
      ...['--join', writeJoinLink({ mesh: mesh.mesh, bootstrap: [], swarmKey, operators })],
      ...['--listen', '/ip4/127.0.0.1/tcp/0'],
    ],
  });
  const { did } = await mesh.start(joining('hub', []));
  const old = await mesh.start(joining('depot', [did]));
  await until(async () => (await ampmesh(0, 'mesh', 'members')).out.includes('depot'));
  await ampmesh(0, 'mesh', 'close');
  await old.kill();
  const replacement = await mesh.start(joining('depot', [did]));
  await until(async () => (await ampmesh(0, 'mesh', 'members')).out.includes('asks to join'));
  const refusal = await ampmesh(0, 'mesh', 'invite', 'depot');
  expect.soft(refusal).toMatchObject({ err: expect.stringContaining(replacement.did.slice(-8)) });
  let advice = '';
  await until(async () => {
    advice = (await ampmesh(2, 'doctor')).out;
    return advice.includes('swarm key');
  });
  expect(advice).toMatch(/not invited.*swarm keys differ/s);
});
