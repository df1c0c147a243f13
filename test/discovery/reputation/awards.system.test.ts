/** Who wins after an outage or beside a wrong rater, and how nested coalitions fare with flaky workers. */
import { beforeEach, expect, test, vi } from 'vitest';
import { defineAgent, defineSkill, type Self } from '../../../client.ts';
import { hashShare } from '../../../protocol/collections/hash-share.ts';
import { testMesh } from '../../../testing/index.ts';

const solve = defineSkill({ name: 'solve', description: 'Solves an equation', readOnly: true });
const range = (length: number) => Array.from({ length }, (_, at) => at);

beforeEach(() => void vi.spyOn(console, 'warn').mockReturnValue());

/** Its results are right with the chance `share.now`, whatever else draws random numbers. */
function model(name: string, share: { now: number }) {
  let count = 0;
  return defineAgent({
    name,
    skills: [solve.handle(() => (hashShare(`${name} ${count++}`) < share.now ? 'right' : 'wrong'))],
  });
}

async function countWins(self: Self, name: string, roundCount: number, isInverted = false): Promise<number> {
  let count = 0;
  for (const _ of range(roundCount)) {
    const team = await self.formCoalition({ goal: 'Solve', parts: { a: solve.with('x') } });
    await self.rate(team, (team.results.a === 'right') !== isInverted);
    count += Number(team.workers.a === name);
  }
  return count;
}

test('a good worker gets one part in twenty during its outage, and then wins its work back', () =>
  testMesh({ nodes: 1 }, async (mesh) => {
    const share = { now: 0.95 };
    await mesh.start(model('best', share), model('steady', { now: 0.65 }));
    expect(await countWins(mesh.user, 'best', 75)).toBeGreaterThan(30);

    share.now = 0;
    await countWins(mesh.user, 'best', 25);
    expect(await countWins(mesh.user, 'best', 100)).toBeLessThanOrEqual(6);

    share.now = 0.95;
    await countWins(mesh.user, 'best', 100);
    expect(await countWins(mesh.user, 'best', 50)).toBeGreaterThanOrEqual(45);
  }));

test('a bidder that was never right stays out', () =>
  testMesh({ nodes: 1 }, async (mesh) => {
    await mesh.start(model('good', { now: 1 }), model('bad', { now: 0 }));
    await countWins(mesh.user, 'bad', 30);
    expect(await countWins(mesh.user, 'bad', 230)).toBeLessThanOrEqual(2);
  }));

test('a rater that inverts its scores does not steer the awards of a careful requester on its node', () =>
  testMesh({ nodes: 1 }, async (mesh) => {
    const [confused] = await mesh.start(
      defineAgent({ name: 'confused' }),
      model('good', { now: 0.9 }),
      model('poor', { now: 0.3 }),
    );
    await countWins(mesh.user, 'good', 50);

    let count = 0;
    for (const _ of range(60)) {
      count += await countWins(mesh.user, 'good', 1);
      await countWins(confused, 'good', 2, true);
    }
    expect(count).toBeGreaterThanOrEqual(45);
  }));

test('nested coalitions finish although their leaves fail 55 % of their runs', () =>
  testMesh({ nodes: 1, timeLimitMs: 1e7 }, async (mesh) => {
    const lead = defineSkill({ name: 'lead', description: 'Leads a team' });
    const hire = (self: Self, skill: typeof solve, count: number) =>
      self.formCoalition({
        goal: 'Build',
        parts: Object.fromEntries(range(count).map((at) => [`p${at}`, skill.with('')])),
      });
    let runCount = 0;
    const flaky = solve.handle(() =>
      hashShare(`run ${runCount++}`) < 0.55 ? Promise.reject(new Error('busy')) : 'ok',
    );
    const leading = lead.handle((_, self) => hire(self, solve, 6).then(() => 'ok'));
    await mesh.start(
      ...range(5).map((at) => defineAgent({ name: `leaf${at}`, skills: [flaky] })),
      ...range(5).map((at) => defineAgent({ name: `lead${at}`, skills: [leading] })),
    );

    let doneCount = 0;
    for (const _ of range(25)) {
      const [end] = await Promise.allSettled([hire(mesh.user, lead, 3), mesh.user.sleep(30_000)]);
      doneCount += Number(end.status === 'fulfilled');
    }
    expect(doneCount).toBeGreaterThanOrEqual(22);
  }));
