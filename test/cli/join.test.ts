/** `ampmesh node --join`: who joins a mesh of other machines can be reached by them, its agents' port cannot. */
import { mkdtempSync, rmSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { localSwarmKey, type NodeProcess } from '../../node/local/spawn-node.ts';
import { writeJoinLink } from '../../server/join-link.ts';
import { spawnNode } from '../harness/command.ts';

const folder = mkdtempSync(join(tmpdir(), 'ampmesh-join-'));
const nodes: NodeProcess[] = [];

afterAll(async () => {
  await Promise.all(nodes.map((node) => node.stop()));
  rmSync(folder, { recursive: true, force: true, maxRetries: 3 });
});

/** Whether the port is open on an address other than 127.0.0.1. The probed address is loopback too. */
function isOpen(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect(port, '127.0.0.2');
    socket.once('error', () => resolve(false));
    socket.once('connect', () => {
      socket.destroy();
      resolve(true);
    });
  });
}

test('a node that joins by a link is reached on every address, its agents on loopback only', async () => {
  const mesh = folder.slice(-6);
  const first = await spawnNode({ name: 'first', data: join(folder, 'first'), mesh });
  nodes.push(first);
  const link = writeJoinLink({ mesh, bootstrap: first.addresses, swarmKey: localSwarmKey });
  const second = await spawnNode({
    name: 'second',
    data: join(folder, 'second'),
    mesh,
    flags: ['--join', link],
  });
  nodes.push(second);
  const portOf = (node: NodeProcess) => Number(/\/tcp\/(\d+)/.exec(node.addresses[0] ?? '')?.[1]);
  expect(await isOpen(portOf(first))).toBe(false);
  expect(await isOpen(portOf(second))).toBe(true);
  expect(await isOpen(Number(new URL(second.agentUrl).port))).toBe(false);
});
