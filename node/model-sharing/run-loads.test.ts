import { expect, test } from 'vitest';
import { partial } from '../../test/harness/partial.ts';
import type { CatalogEntry } from './catalog.ts';
import { RunLoads, sumLoads } from './run-loads.ts';

test('a server of the run’s model that is down is counted, and has no free slots', () => {
  const shared = [
    { agent: 'working', model: 'talker', isDown: false },
    { agent: 'dead', model: 'talker', isDown: true },
    { agent: 'unrelated', model: 'embedder', isDown: true },
  ];
  const servers = shared.map(({ agent, model }) => ({ agent, free: 8, models: [model] }));
  const catalog = shared.map(({ agent, model, isDown }) =>
    partial<CatalogEntry>({ credential: { agent }, model: { name: model }, isDown }),
  );
  const loads = new RunLoads();
  loads.track('night', 'talker', false);

  expect(sumLoads([{ ...loads.read('night'), servers }], catalog)).toMatchObject({ free: 8, down: 1 });
});
