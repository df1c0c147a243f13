/** Successes that share a signed outcome. */
import { expect, test } from 'vitest';
import { defineAgent, defineSkill } from '../../../client.ts';
import { ReputationTable } from '../../../discovery/reputation/index.ts';
import { SuccessStreaks } from '../../../node/runtime/reputation/success-streaks.ts';
import { RandomStream } from '../../../sim/clock/random.ts';
import { standInDid } from '../../../sim/discovery/stand-ins.ts';
import { range } from '../../client/auction/workload.ts';
import { openLoneCore } from '../../harness/lone-core.ts';
import { partial } from '../../harness/partial.ts';
import { inCommittee } from '../../node/decisions/committee.ts';
import { pause } from '../../node/liveness/scene.ts';

const work = { rater: standInDid(1), agent: standInDid(2), capability: 'saw' };

function open() {
  const { core, run } = openLoneCore();
  const records: [string, number][] = [];
  const streaks = new SuccessStreaks(core, (_, task, count) => records.push([task, count]));
  return { streaks, records, run };
}

test('the first success is recorded at once, and those of the next 3 s together, each task once', () => {
  const { streaks, records, run } = open();
  for (const task of 'abbac') streaks.add(work, task);
  streaks.add({ ...work, capability: 'drill' }, 'd');
  run(2_999);
  expect(records.splice(0).join(' ')).toBe('a,1 d,1');

  run(1);
  streaks.add(work, 'e');
  expect(records.join(' ')).toBe('c,2 e,1');
});

test('a record counts at most 256 successes, and a stop records the rest', () => {
  const { streaks, records } = open();
  for (let task = 0; task < 260; task++) streaks.add(work, `${task}`);
  streaks.flushAll();
  expect(records.map(([, count]) => count)).toEqual([1, 256, 3]);
});

test.for([1, 2, 3])('reputation and affinity are those of single outcomes (seed %i)', (seed) => {
  const random = RandomStream.fromSeed(seed);
  const { core, run } = openLoneCore();
  const [single, counted] = range(2, () => new ReputationTable({ trusted: [work.rater] }));
  function book(table: ReputationTable, task: string, score: number, count = 1): void {
    const atMs = core.clock.nowMs();
    const body = { ...work, task, score, at: atMs, ...(count > 1 && { count }) };
    table.step({ type: 'outcome-received', outcome: partial({ id: task, body }), atMs });
  }
  const streaks = new SuccessStreaks(core, (_, task, count) => book(counted!, task, 1, count));

  for (const task of range(200, String)) {
    const isSuccess = random.chance(0.9);
    book(single!, task, Number(isSuccess));
    if (isSuccess) streaks.add(work, task);
    else {
      streaks.flush(work);
      book(counted!, task, 0);
    }
    run(random.below(500));
  }
  run(3_000);

  const nowMs = core.clock.nowMs();
  const meanIn = (table: ReputationTable) => table.reputationOf(work.agent, 'saw', nowMs).mean;
  const affinityIn = (table: ReputationTable) => table.affinityOf(work.rater, work.agent, nowMs);
  expect(meanIn(counted!)).toBeCloseTo(meanIn(single!), 4);
  expect(affinityIn(counted!)).toBeCloseTo(affinityIn(single!), 4);
  expect(counted!.outcomeCount).toBeLessThan(single!.outcomeCount / 2);
});

test('every node stores two outcomes for eight parts of one worker, and they count as eight', () =>
  inCommittee('', { nodes: 3 }, async ({ chair, start, peers }) => {
    const saw = defineSkill({ name: 'saw', description: 'Saws a plank' });
    const ada = await start(1, defineAgent({ name: 'ada', skills: [saw.handle(() => 'sawn')] }));
    await pause(3_000);
    const parts = Object.fromEntries(range(8, (at) => [`plank${at}`, saw.with('oak')]));
    await chair.formCoalition({ goal: 'Build a shelf', parts });
    await pause(10_000);

    expect(peers.map(({ outcomes }) => outcomes.book.outcomeCount)).toEqual([2, 2, 2]);
    expect(peers[0]!.outcomes.book.reputationOf(ada.did, 'saw', Date.now()).weight).toBeCloseTo(8);
  }));
