/** Real nodes whose machines sleep for longer than an attachment lasts. */
import { afterAll, expect, test } from 'vitest';
import { connectAgent, findAgents, openMemory } from '../../../client.ts';
import { nodesAsProcesses } from '../../harness/nodes.ts';
import { listKeys, runChore } from './real-nodes.ts';
import { shiftClocks, withShiftingClock } from './shift-clock.ts';
import { repeat } from './writes.ts';

const mesh = nodesAsProcesses(withShiftingClock);
afterAll(() => mesh.stop());

test('agents work again after a sleep, and ended session keys are deleted', async () => {
  await mesh.startSome(2);
  const house = mesh.nodes[0]!;
  const worker = await mesh.attach(0, 'worker', [{ text: 'Measures soil moisture' }]);
  const hosted = await mesh.host(0, 'hosted', [{ text: 'Measures soil moisture' }]);
  const asker = await mesh.attach(1, 'asker');
  const queue = asker.queue('chores');
  const serving = worker.queue('chores').serve(() => 'done');
  expect(await queue.result(await queue.add(1))).toBe('done');

  const nodes = [{ url: house.agentUrl, token: house.agentToken }];
  await repeat(10, async () => (await connectAgent({ nodes })).close());

  await shiftClocks(mesh.nodes);
  const wokeAtMs = performance.now();
  for (const agent of [worker, hosted]) {
    await openMemory(agent, 'commons').claim({ type: 'fact', text: 'Awake' });
  }
  await expect.poll(() => openMemory(asker, 'commons').query()).toHaveLength(2);
  await expect.poll(() => findAgents(asker, 'measures soil moisture')).toHaveLength(2);
  expect(await queue.result(await queue.add(2))).toBe('done');
  console.log(`All worked again after ${Math.round(performance.now() - wokeAtMs)} ms.`);

  await serving.stop();
  await runChore(house, { chore: 'compact' });
  await house.stop();
  // The node's, the hosted agent's, and the worker's current session key.
  expect(listKeys(mesh.folder, house, 'keys').size).toBe(3);
});
