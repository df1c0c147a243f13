/** An ephemeral node stops right after it announces that it retires. Its neighbours must still hear that. */
import { expect, test, vi } from 'vitest';
import { createShareKind } from '../../../apps/launch/folder/share-kind.ts';
import { writeFiles } from '../../apps/documents/owners.ts';
import { startSourceMesh } from '../../apps/sources/source-mesh.ts';
import { nodesInProcess, until } from '../../harness/nodes.ts';

async function startHeadAndPod() {
  const nodes = nodesInProcess();
  const head = await nodes.start({ name: 'head' });
  const pod = await nodes.start({ name: 'pod', ephemeral: true, operators: [head.did] });
  const world = await startSourceMesh(nodes);
  const folder = writeFiles(world.folderOf('log'), { 'app.log': '2026-03-09T08:00:00Z ready\n' });
  await world.host(createShareKind('log', { folder, share: 'passages', include: ['logs'] }), 1);
  await until(() => head.peer.roster.entries.has(pod.did));
  return { head, pod };
}

test('a stopped ephemeral node is not missed, although its last packets are slow', async () => {
  const { head, pod } = await startHeadAndPod();
  const { send } = pod.transport;
  vi.spyOn(pod.transport, 'send').mockImplementation((to, bytes) => void setTimeout(send, 200, to, bytes));
  // Gossip may only announce an entry.
  vi.spyOn(pod.transport, 'publish').mockReturnValue();
  expect(head.peer.roster.hasEnded(pod.did, false)).toBe(false);

  await pod.stop();
  await until(() => head.transport.peers().length === 0);
  expect(head.peer.roster.hasEnded(pod.did, false)).toBe(true);
});

test('an ephemeral node stops although no neighbour replies', async () => {
  const { head, pod } = await startHeadAndPod();
  vi.spyOn(head.transport, 'send').mockReturnValue();

  await pod.stop();
  expect(pod.transport.libp2p.status).toBe('stopped');
});
