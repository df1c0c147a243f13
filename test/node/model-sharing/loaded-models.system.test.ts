import { beforeAll, expect, test } from 'vitest';
import { isWorthLoading } from '../../../node/model-sharing/warm-servers.ts';
import { useScene } from './scene.ts';
import { shareSwappingServers } from './swapping-server.ts';

const scene = useScene();
beforeAll(() => scene.start(1, []));

test('a call goes to the server that holds its model, and to another once that is down', async () => {
  const models = ['a', 'b', 'c'];
  const { ask, countSwaps, servers } = await shareSwappingServers(scene, { models, swapMs: 100, callMs: 10 });
  for (const model of 'acbbca') await ask(model);
  expect(countSwaps()).toBe(0);

  servers[2]!.kill();
  await ask('c');
  expect(countSwaps()).toBe(1);
});

test('the first calls to newly shared servers wait for their report', async () => {
  const init = { models: ['i', 'j', 'k'], swapMs: 100, callMs: 10, listMs: 200 };
  const { ask, countSwaps } = await shareSwappingServers(scene, init);
  await Promise.all(['k', 'k', 'j'].map((model) => ask(model)));
  expect(countSwaps()).toBe(0);
});

test.each([
  ['with a report after each load', { models: ['d', 'e', 'f'], swapMs: 1_200 }],
  ['when the reports are late', { models: ['l', 'm', 'n'], swapMs: 1_200, listMs: 200 }],
  ['before the next report is due', { models: ['o', 'p', 'q'], swapMs: 50 }],
])('empty servers each load another model, %s', async (_, init) => {
  const { ask, countSwaps } = await shareSwappingServers(scene, { ...init, callMs: 10 }, true);
  for (const model of [...init.models, ...init.models]) await ask(model);
  expect(countSwaps()).toBe(3);
});

test('a model with a long queue spreads to an unused server', async () => {
  const { ask, countSwaps } = await shareSwappingServers(scene, {
    models: ['g', 'h'],
    swapMs: 100,
    callMs: 300,
  });
  await Promise.all(Array.from({ length: 20 }, () => ask('g')));
  expect(countSwaps()).toBe(1);
});

test.each([
  [60_000, 15_000, 0, true],
  [60_000, 14_999, 0, false],
  [59_999, 1e6, 29_999, false],
  [15_000, 1e6, 30_000, true],
  [14_999, 1e6, 1e6, false],
])(
  'idle for %i ms, after waits of %i ms in all and %i ms for one call: %s',
  (idleMs, allMs, ownMs, loads) => {
    expect(isWorthLoading({ loaded: [], idleMs, loadMs: 15_000 }, { allMs, ownMs })).toBe(loads);
  },
);
