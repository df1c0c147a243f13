import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { nodesInProcess, until } from '../../harness/nodes.ts';

test('a node whose address is taken says so, and leaves nothing running', async () => {
  const mesh = nodesInProcess();
  onTestFinished(() => mesh.stop());
  const taken = (await mesh.start()).transport.addresses()[0]!.replace(/\/p2p\/.*/, '');
  const sockets = () => process.getActiveResourcesInfo().filter((kind) => kind === 'TCPServerWrap').length;
  // The server that has probed the node's port is counted until the event loop has made a full turn.
  await nextTurn();
  await nextTurn();
  const before = sockets();
  await expect(mesh.start({ listen: [taken] })).rejects.toMatchObject({ code: 'AMP-1311' });
  await until(() => sockets() <= before);
  expect(sockets()).toBe(before);
});
