/** Every question leaves a requester behind. They must not crowd out the agents of a small mesh. */
import { afterAll, expect, test } from 'vitest';
import { nodesInProcess, until, untilKnown } from '../../harness/nodes.ts';

const mesh = nodesInProcess();
afterAll(() => mesh.stop());

test('after 250 questions, both nodes list only the agents, and know which has left', async () => {
  await mesh.startSome(2);
  const near = await mesh.attach(0, 'near');
  const far = await mesh.attach(1, 'far');
  const leavers = [];
  for (let count = 0; count < 10; count += 1) leavers.push(await mesh.attach(0, 'leaver'));
  const askers = [];
  for (let count = 0; count < 190; count += 1) askers.push(await mesh.attach(0, 'asker'));
  for (const asker of askers) asker.close();
  const caller = await mesh.attach(0, 'openai-ci');
  await untilKnown(far, [caller]);
  const names = async (agent = far) => (await agent.listAgents()).map(({ name }) => name).sort();
  await until(async () => !(await names()).includes('asker'));
  expect(await names()).toEqual(['far', ...leavers.map(() => 'leaver'), 'near', 'openai-ci']);
  expect(await names(near)).toEqual(await names());
  expect(await near.listAgents([askers[0]!.did, caller.did])).toMatchObject([
    { isRequester: true },
    { isRequester: true },
  ]);

  // More agents are now absent than a heartbeat can name.
  for (let count = 0; count < 60; count += 1) (await mesh.attach(0, 'asker')).close();
  for (const leaver of leavers) leaver.close();
  const dids = leavers.map(({ did }) => did);
  await until(async () => (await far.listAgents(dids)).every(({ isOnline }) => !isOnline));
});
