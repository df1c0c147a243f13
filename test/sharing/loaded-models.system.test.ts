import { beforeAll, expect, test } from 'vitest';
import { isWorthLoading } from '../../node/model-sharing/warm-servers.ts';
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

test('empty servers each load another model', async () => {
  const models = ['d', 'e', 'f'];
  const { ask, countSwaps } = await shareSwappingServers(scene, { models, swapMs: 1_200, callMs: 10 }, true);
  for (const model of 'defdef') await ask(model);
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
