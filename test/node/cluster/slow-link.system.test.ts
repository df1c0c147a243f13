/** Two real nodes at the ends of a slow, distant line. */
import { randomBytes } from 'node:crypto';
import { expect, onTestFinished, test } from 'vitest';
import { ask, collectOffers, serveModel } from '../../../client.ts';
import { nodesInProcess, until, untilKnown } from '../../harness/nodes.ts';
import { startSlowWire } from './slow-wire.ts';

async function startPair(bytesPerSecond: number, roundTripMs: number) {
  const mesh = nodesInProcess();
  onTestFinished(mesh.stop);
  const [address] = (await mesh.start()).transport.addresses();
  const wire = await startSlowWire(Number(/tcp\/(\d+)/.exec(address!)![1]), bytesPerSecond, roundTripMs);
  await mesh.start({ bootstrap: [address!.replace(/tcp\/\d+/, `tcp/${wire.port}`)] });
  return { mesh, wire };
}

test('messages overtake four files on 5 Mbit/s', async () => {
  const { mesh, wire } = await startPair(5e6 / 8, 90);
  const owner = await mesh.attach(0, 'owner', [{ text: 'Keeps files' }]);
  const reader = await mesh.attach(1, 'reader');
  await Promise.all([untilKnown(reader, [owner]), untilKnown(owner, [reader])]);
  owner.on('message', ({ type, id, from }) => {
    if (type === 'broadcast') {
      void owner.send({ type: 'capability_match', to: from, parent: id, confidence: 1 });
    }
  });
  const files = await Promise.all(
    [1, 2, 3, 4].map(() => owner.blobs.put('f', 'text/plain', randomBytes(800_000))),
  );
  let isFetched = false;
  const fetching = Promise.all(files.map((file) => reader.blobs.get(file, owner.did))).finally(() => {
    isFetched = true;
  });
  await until(() => wire.queueMsMax > 40);
  expect(await collectOffers(reader, 'Keeps files', { waitMs: 60_000 })).toMatchObject([{ name: 'owner' }]);
  expect(isFetched).toBe(false);
  expect((await fetching).map(({ length }) => length)).toEqual(Array(4).fill(800_000));
  // This counts queued bytes, not elapsed time. Without pacing, the files queue for five seconds.
  expect(wire.queueMsMax).toBeLessThan(1_200);
});

test('the expert leads at a round trip of 1.2 s', async () => {
  const { mesh } = await startPair(1e6, 1_200);
  const leads: string[] = [];
  async function serve(node: number, name: string, can: string) {
    const agent = await mesh.attach(node, name, [{ text: can }]);
    const call = async () => leads.push(name) && { text: 'Three months.', tokenCount: 3 };
    onTestFinished(serveModel(agent, { can, models: [{ name: 'scripted', call: call as never }] }));
    return agent;
  }
  const expert = await serve(
    0,
    'expert',
    'Answers questions about the termination notice period of employment contracts',
  );
  await serve(1, 'general', 'Answers general questions about contracts and the office');
  const asker = await mesh.attach(1, 'asker');
  await until(async () => {
    const [listed] = await asker.listAgents([expert.did]);
    return listed?.roundTripMs !== undefined && listed.capabilities.length > 0;
  });
  await ask(asker, { query: 'What is the termination notice period of employment contracts?' });
  expect(leads[0]).toBe('expert');
});
