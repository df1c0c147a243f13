import { expect, test } from 'vitest';
import { searchSources } from '../../../apps/sources/client/index.ts';
import { faults } from './host-logs.ts';
import { checkManyEqualOne } from './many-equal-one.ts';
import { pass, runFleet } from './simulated-fleet.ts';

const firstFailure = (answer: string) => answer.split('\n').find((line) => /ERROR|WARN/.test(line));

test('many machines equal one while the mesh switches to the DHT', async () => {
  expect(await checkManyEqualOne({ hostCount: 70, seed: 3 })).toContain('dht');
});

test('seventy hosts give one short answer, which counts them', () =>
  runFleet({ hostCount: 70, index: 'dht' }, async (fleet) => {
    const order = await fleet.ask('What happened to ord-771204?');
    expect(order).toMatch(/card declined[\s\S]*ops\/log on web068[\s\S]*70 of 70 machines answered/);

    const spreads = {
      one: '1 of 70 machines: web068',
      some: '21 of 70 machines: web[001,004,007,',
      all: 'all 70 machines',
    };
    for (const kind of ['one', 'some', 'all'] as const) {
      const answer = await fleet.ask('What is wrong?', faults[kind].window);
      expect(firstFailure(answer)).toContain(faults[kind].text);
      expect(answer.split(faults[kind].text)).toHaveLength(2);
      expect(answer).toContain(spreads[kind]);
      expect(answer.includes('rel-4418')).toBe(kind === 'some');
    }

    expect(await fleet.ask('Which hosts did not load cfg-20931?')).toContain('69 of 70 machines: not web068');
    expect(await fleet.ask('Which hosts log certificate has expired?')).toContain('all 70 machines');
    expect((await searchSources(fleet.asker, 'ord-771204', {})).passages).toMatchObject([
      { name: 'ops/log on web068' },
    ]);

    for (const host of [65, 66, 67, 68]) fleet.crash(host);
    for (const waitMs of [20_000, 220_000]) {
      await pass(waitMs);
      const answer = await fleet.ask('What happened to ord-771204?').catch(String);
      expect(answer).toContain('ops/log on web[065-068] was not searched');
      expect(answer).toContain('66 of 70 machines answered');
    }
    expect(await fleet.ask('Which hosts did not load cfg-20931?')).toContain('all 66 machines that answered');
  }));
