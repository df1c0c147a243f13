/** The awards of the low-level `formCoalition`. */
import { expect, test } from 'vitest';
import {
  type CoalitionInit,
  connectAgent,
  createAgentKey,
  formCoalition,
  type Self,
  serveWork,
} from '../../../client.ts';
import { type TestMesh, testMesh } from '../../../testing/index.ts';
import { gpu, render, secondsOf, train, work } from './studio.ts';
import { range } from './workload.ts';

const onOneNode = (play: (mesh: TestMesh) => Promise<void>, seed = 1) => testMesh({ nodes: 1, seed }, play);

async function listWorkers(
  mesh: TestMesh,
  workers: readonly Pick<Self, 'did' | 'name'>[],
  init: Partial<CoalitionInit> = {},
) {
  const to = workers.map(({ did }) => did);
  const team = await formCoalition(mesh.user.agent, {
    goal: '100',
    skills: ['render', 'train'],
    to,
    ...init,
  });
  const { results } = await team.ended;
  return [...results.values()].map(({ from, complete }) =>
    complete ? workers[to.indexOf(from)]!.name : 'incomplete',
  );
}

const bidder = (name: string, bids: Record<string, number>) =>
  gpu(name, { onBid: ({ skill }) => bids[skill] });

test.each([1, 2])('each item goes to its best bidder, with the seed %i', (seed) =>
  onOneNode(async (mesh) => {
    const workers = await mesh.start(
      bidder('renderer', { render: 0.9, train: 0.1 }),
      bidder('trainer', { render: 0.1, train: 0.9 }),
      bidder('dabbler', { render: 0.3, train: 0.3 }),
    );
    expect(await listWorkers(mesh, workers)).toEqual(['renderer', 'trainer']);
    expect(await listWorkers(mesh, workers, { skills: ['train', 'render'], minConfidence: 0.5 })).toEqual([
      'trainer',
      'renderer',
    ]);
  }, seed),
);

test.each([
  ['refuses', ['render']],
  ['throws', ['render']],
  ['refuses', ['render', 'train']],
])('an item moves if the judge %s, with %j', (how, skills) =>
  onOneNode(async (mesh) => {
    const workers = await mesh.start(
      bidder('sloppy', { render: 0.9 }),
      bidder('careful', { render: 0.6 }),
      bidder('trainer', { train: 0.5 }),
    );
    let returnCount = 0;
    const judge: CoalitionInit['judge'] = ({ from }) => {
      if (from !== workers[0].did) return { verdict: 'accept' };
      returnCount += 1;
      if (how === 'throws') throw new Error('That is no frame');
      return { verdict: 'change' };
    };

    expect((await listWorkers(mesh, workers, { skills, judge }))[0]).toBe('careful');
    expect(returnCount).toBe(4);
  }),
);

test('an item that takes longer than `itemMs` goes to the next bidder', () =>
  onOneNode(async (mesh) => {
    const skills = [render, train].map((skill) => skill.handle((_, self) => work('50000', self)));
    const workers = await mesh.start(gpu('boaster', { skills, onBid: () => 1 }), gpu('steady'));
    expect(await listWorkers(mesh, workers, { skills: ['render'], itemMs: 5_000 })).toEqual(['steady']);
  }));

test('a full worker leaves a seat to another bidder within the budget, and takes it if there is none', () =>
  onOneNode(async (mesh) => {
    async function start(price: number) {
      const agent = await connectAgent({
        name: `at${price}`,
        nodes: mesh.addresses,
        key: await createAgentKey(),
      });
      const consider = () => ({
        quality: 0.5 + price / 20,
        cost: { tokens: 0, timeMs: 0, moneyMicros: price },
      });
      serveWork(agent, { consider, work: () => work('4000', mesh.user) }, { concurrencyMax: 1 });
      return agent;
    }
    const workers = await Promise.all([1, 2, 5, 9].map(start));
    const formThree = (moneyMicros: number) =>
      range(3, () => listWorkers(mesh, workers, { skills: ['render'], budget: { moneyMicros } }));

    const spread = formThree(5);
    expect(await secondsOf(...spread)).toBe(4);
    expect((await Promise.all(spread)).flat().sort()).toEqual(['at1', 'at2', 'at5']);
    expect((await Promise.all(formThree(1))).flat()).toEqual(['at1', 'at1', 'at1']);
  }));
