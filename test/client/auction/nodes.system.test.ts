/** What an auction leaves on nodes, and what their settings do to it. */
import { expect, test } from 'vitest';
import { defineAgent, defineSkill, moderateSpace, type Self } from '../../../client.ts';
import { applyRules } from '../../../node/runtime/reputation/index.ts';
import { answerOldest } from '../../../testing/test-approvals.ts';
import { startBareWorker } from './bare-worker.ts';
import { onInnerMesh } from './inner-mesh.ts';
import { form, frames, gpu, listWinners, render, train, work } from './studio.ts';

const guess = defineSkill({ name: 'guess', description: 'Guesses a number', readOnly: true });
const ways = [{}, { onMessage: () => undefined }];

async function readEvidence({ agent }: Self, { did }: Self): Promise<number> {
  const { items } = await agent.query('experience', 'Make a scene', {
    agents: [did],
    skills: ['[skill:render]'],
  });
  return Math.round((items[0] as { expectation: { evidence: number } }).expectation.evidence);
}

test.each(ways)(
  'each coalition leaves a record and a rating, which reach other nodes in a batch: %o',
  (way) =>
    onInnerMesh([{}, {}], async ({ user, start }) => {
      const worker = await start(1, gpu('ash', way));
      for (let count = 0; count < 5; count++) await form(user, frames(1, 0));
      await user.sleep(100);
      expect([await readEvidence(user, worker), await readEvidence(worker, worker)]).toEqual([5, 0]);

      await user.sleep(3_000);
      expect(await readEvidence(worker, worker)).toBe(5);
      const [found] = await user.agent.discover(render.description);
      expect(
        found!.hits.find(({ capability }) => capability === 'render')!.factors.because.reputationMean,
      ).toBeCloseTo(6 / 7);
    }),
);

test('a failure reaches other nodes at once', () =>
  onInnerMesh([{}, {}], async ({ user, start }) => {
    const worker = await start(
      1,
      gpu('ash', { skills: [render.handle(() => Promise.reject(new Error('blunt')))] }),
    );
    const other = await start(1, defineAgent({ name: 'other' }));
    await expect(form(user, frames(1, 0))).rejects.toMatchObject({ code: 'AMP-1407' });
    await user.sleep(200);

    const [found] = await other.agent.discover(render.description);
    expect(found!.hits[0]!.factors.because.reputationMean).toBeLessThan(0.5);
    expect(await readEvidence(other, worker)).toBe(1);
  }));

test("a losing bidder's node commits no more than a bystander's, which commits for under half of the coalitions", () =>
  onInnerMesh([{}, {}, {}, {}], async ({ user, start, meters }) => {
    await start(1, gpu('winner', { onBid: () => 0.9 }));
    await start(2, gpu('loser'));
    for (const meter of meters) meter.commitCount = 0;
    for (let count = 0; count < 30; count++) await form(user, frames(1, 1_000));
    await user.sleep(5_000);

    const [, , loser, bystander] = meters.map(({ commitCount }) => commitCount);
    expect(loser).toBeLessThanOrEqual(bystander!);
    expect(bystander).toBeGreaterThan(0);
    expect(bystander).toBeLessThan(15);
  }));

test('a good rating gives a lead', () =>
  onInnerMesh([{}], async ({ user, start, readSteps }) => {
    const { did } = await start(0, gpu('rated'));
    for (let count = 0; count < 3; count++) {
      await form(user, frames(1, 0));
      user.agent.tellNode({ type: 'judge', task: (await readSteps()).lastId, agent: did, score: 1 });
    }
    await start(0, gpu('newcomer', { onBid: () => 0.7 }));
    expect(await listWinners(user, frames(1, 0))).toEqual(['rated']);
  }));

test('a pair that has merely succeeded has no lead', () =>
  onInnerMesh([{}], async ({ user, start }) => {
    const parts = [render.with('0'), train.with('0')];
    await start(0, gpu('renderer', { skills: [render.handle(work)] }));
    await start(0, gpu('partner', { skills: [train.handle(work)] }));
    for (let count = 0; count < 5; count++) await form(user, parts);

    await start(0, gpu('newcomer', { skills: [train.handle(work)], onBid: () => 0.61 }));
    expect(await listWinners(user, parts)).toEqual(['renderer', 'newcomer']);
  }));

test('a pair that has failed together is split', () =>
  onInnerMesh([{}], async ({ user, start, readSteps }) => {
    const parts = [render.with('0'), train.with('0')];
    const pair = [
      await start(0, gpu('renderer', { skills: [render.handle(work)] })),
      await start(0, gpu('partner', { skills: [train.handle(work)] })),
    ];
    await form(user, parts);
    const team = {
      goal: 'Make a scene',
      members: pair.map(({ did }) => ({ agent: did, skills: [] })),
      score: 0,
    };
    user.agent.tellNode({
      type: 'report_work',
      task: (await readSteps()).lastId,
      step: 'end',
      cause: 'expired',
      team,
    });

    await start(0, gpu('newcomer', { skills: [train.handle(work)], onBid: () => 0.59 }));
    expect(await listWinners(user, parts)).toEqual(['renderer', 'newcomer']);
  }));

test('a rules module that replaces the reputation decides the trust', () =>
  onInnerMesh([{ rules: applyRules({ reputation: () => 0.9 }) }], async ({ user, start, readSteps }) => {
    await start(0, gpu('ash'));
    for (let count = 0; count < 2; count++) await form(user, frames(1, 0));
    expect((await readSteps()).lines).toContainEqual(expect.stringContaining('reputation 0.90'));
  }));

test('the timeline gives the wait and the reason, until its requester erases it', () =>
  onInnerMesh([{}], async ({ user, start, readSteps }) => {
    const best = await start(0, gpu('best', { onBid: () => ({ confidence: 0.8, timeMs: 3_000 }) }));
    await start(0, gpu('next', { onBid: () => 0.7 }));
    await form(
      user,
      [2_000, 4_000, 0].map((ms) => render.with(String(ms))),
    );

    const { lastId, lines } = await readSteps();
    expect(lines.filter((line) => line.includes('wins')).sort()).toEqual([
      'best wins "p0" (the best score, 0.32 against 0.24 for next)',
      'best wins "p2" (the best score, 0.32 against 0.24 for next; the part waited 2.0 s)',
      'next wins "p1" (best scores higher, but is expected to finish later)',
    ]);

    await expect(moderateSpace(best.agent, lastId).erase()).rejects.toMatchObject({ code: 'AMP-1404' });
    await moderateSpace(user.agent, lastId).erase();
    expect(lines.join()).toContain('Make a scene');
    expect((await readSteps()).lines.join()).not.toContain('Make a scene');
  }));

test.each(ways)('an input does not travel to a bidder that would refuse the requester: %o', (way) =>
  onInnerMesh([{}, {}], async ({ user, start, meters }) => {
    const carve = defineSkill({ name: 'carve', description: 'Carves a name', bidsSeeInput: true });
    const seen: unknown[] = [];
    const define = (name: string, audience: string[]) =>
      gpu(name, {
        ...way,
        skills: [carve.handle(() => 'carved', { audience })],
        onBid: ({ input }) => seen.push(`${name} ${input}`) && 0.5,
      });

    await start(1, define('closed', ['carvers']));
    await expect(form(user, [carve.with('Secret')])).rejects.toThrow('not in its audience');
    expect(meters[0]!.sent).not.toContain('Secret');

    await start(1, define('open', [user.did]));
    await form(user, [carve.with('Secret')]);
    expect(meters[0]!.sent).toContain('Secret');
    expect(seen).toEqual(['open Secret']);
  }),
);

test('behind a gate, a refused part returns to its bidder', () =>
  onInnerMesh([{ gates: ['cfp'] }, {}], async ({ world, user, start }) => {
    let runCount = 0;
    await start(1, defineAgent({ name: 'ash', skills: [guess.handle(() => String(++runCount))] }));
    const forming = user.formCoalition({
      goal: 'Guess',
      parts: { a: guess.with('') },
      check: (result) => result === '2',
    });

    for (let second = 0; second < 10; second++) {
      await Promise.all([user.sleep(1_000), answerOldest(world, 'approve')]);
    }
    expect((await forming).results).toEqual({ a: '2' });
  }));

test.each([
  ['cfp', 'defined'],
  ['invite', 'defined'],
  ['award', 'defined'],
  ['cfp', 'bare'],
  ['invite', 'bare'],
  ['award', 'bare'],
])('a gate on %s holds the part of a %s agent until a person approves', (gate, kind) =>
  onInnerMesh([{ gates: [gate] }, {}], async ({ world, user, start }) => {
    let runCount = 0;
    const run = () => String(++runCount);
    await (kind === 'bare'
      ? startBareWorker(1, run)
      : start(1, gpu('ash', { skills: [render.handle(run)] })));

    const forming = form(user, frames(1, 0));
    await user.sleep(10_000);
    expect(runCount).toBe(0);

    while (await answerOldest(world, 'approve')) await user.sleep(1_000);
    expect((await forming).results).toEqual({ p0: '1' });
  }),
);
