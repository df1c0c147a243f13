import { testMesh } from 'ampmesh/testing';
import { expect, onTestFinished, test } from 'vitest';
import { checkCapacity } from '../../cli/jobs/add-tasks.ts';
import { QueueLink } from '../../client/queue/index.ts';
import { queueLimits } from '../../protocol/queue/requests.ts';

test('the capacity check of `queue add --unique` counts only values that are not stored', () => {
  const { openMax } = queueLimits;
  Object.assign(queueLimits, { openMax: 1_500 });
  onTestFinished(() => void Object.assign(queueLimits, { openMax }));
  return testMesh(async ({ user: { agent } }) => {
    const list = (length: number) => Array.from({ length }, (_, at) => ({ id: `value-${at}` }));
    const link = new QueueLink(agent, 'import');
    await expect(checkCapacity(agent, link, list(1_501))).rejects.toThrow('1501 new and 0 open');
    const queue = agent.queue('import');
    await Promise.all(list(1_200).map(({ id }) => queue.add(id, { id })));
    await queue.cancel('value-7');
    await checkCapacity(agent, link, [...list(1_501), ...list(1_501)]);
    await expect(checkCapacity(agent, link, list(1_502))).rejects.toThrow('302 new and 1199 open');
    await expect(checkCapacity(agent, link, Array(302).fill({}))).rejects.toThrow('302 new');
  });
});
