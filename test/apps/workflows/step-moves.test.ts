/** Which workflow steps move to the idle worker that a busy one suggests, and how often. Time is virtual. */
import { expect, test } from 'vitest';
import { movableMark, refusalMark } from '../../../protocol/calls/index.ts';
import { type FlowWorld, inFlowWorld } from '../../harness/flow-mesh.ts';

const who = 'Pays invoices';

/** Runs a step among three workers that each decline in favour of the next. */
async function passAround({ join, run }: FlowWorld, step: object) {
  const workers = await Promise.all([0, 1, 2].map((at) => join(`clerk-${at}`, who)));
  const awards: { worker: number; isMovable: boolean; atMs: number }[] = [];

  for (const [worker, agent] of workers.entries()) {
    agent.on('message', (award) => {
      if (award.type !== 'award') return;
      awards.push({ worker, isMovable: award.ext?.[movableMark] === 'any', atMs: Date.now() });

      const { from: to, id: parent, task, fencing } = award;
      const ext = { [refusalMark]: { kind: 'moved', to: workers[(worker + 1) % 3]!.did } };
      void agent.send({ type: 'decline', to, parent, task, fencing, reason: 'busy', ext });
    });
  }

  const result = await run({ steps: { pay: { ask: 'Settle it', who, tries: 2, ...step } } });
  return { awards, result };
}

test('a step follows four suggestions without a pause, and these count neither as tries nor as tasks', async () => {
  const { awards, result } = await inFlowWorld((world) => passAround(world, {}));
  const first = awards[0]!;

  expect(awards.map(({ isMovable }) => isMovable)).toEqual([true, true, true, true, false, false]);
  expect(awards.slice(0, 5).map(({ worker }) => (worker - first.worker + 3) % 3)).toEqual([0, 1, 2, 0, 1]);
  expect(result).toMatchObject({ end: 'failed', spent: { tasks: 2 } });
  expect(awards[4]!.atMs - first.atMs).toBeLessThan(500);
  expect(awards[5]!.atMs - awards[4]!.atMs).toBeLessThan(1_000);
});

test.each([
  ['a side effect', { does: 'pay' }, 1],
  ['a named agent', { who: 'clerk-0' }, 1],
  ['several agents', { who: { who, count: 2 } }, 2],
])('a step with %s does not move', async (_, step, count) => {
  const { awards } = await inFlowWorld((world) => passAround(world, { ...step, tries: 1 }));
  expect(awards.map(({ isMovable }) => isMovable)).toEqual(Array(count).fill(false));
});
