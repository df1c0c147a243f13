/** Slow thinkers reach the result of instant ones, and the requester sees their bill. `THINKING_SEEDS=30` runs more. */
import { expect, test } from 'vitest';
import { draft, type Pace, question, withLlm, writer } from './slow-llm.ts';

const seeds = Array.from({ length: Number(process.env.THINKING_SEEDS ?? 4) }, (_, at) => at + 1);

/** A bid must follow the first within 30 s. All other calls take 3 to 90 s. */
const mixed: Pace = {
  ms: (prompt) => 3_000 * (prompt.startsWith('bid') ? 10 : 30) ** Math.random(),
  limitedShare: 0.3,
};
const serial: Pace = { ms: () => 3_000 + 4_000 * Math.random(), isSerial: true, limitedShare: 0.3 };

function play(seed: number, pace: Pace) {
  return withLlm({ ...pace, seed, nodes: 4 }, async (mesh, llm) => {
    const voters = ['ada', 'bo', 'cy', 'di', 'ed'].slice(0, 4 + (seed % 3 === 0 ? 1 : 0));
    const [first, ...others] = voters.map((name, at) =>
      writer(name, {
        onBid: async (_, self) => Number(await self.llm(`bid ${name} say:${at === seed % 4 ? 0.9 : 0.1}`)),
        onBallot({ options, rule }, self) {
          const isFor = rule === 'tie' || ((5 * seed) >> at) % 2 === 1;
          return self.llm(`${name} ${rule} say:${isFor ? 'Yes.' : '**no**'}`, { choices: options });
        },
      }),
    );
    await mesh.deploy(first!, { replicas: 2 });
    for (const [at, other] of others.entries()) await mesh.startOn((at + 1) % 4, other);

    async function check<Result extends object>(request: Promise<Result>): Promise<Result> {
      llm.bill = { calls: 0, tokens: 0, cost: 0 };
      const result = await request;
      await mesh.sleep(200);
      expect(llm.runningCount).toBe(0);
      if (!Array.isArray(result)) expect(result).toMatchObject({ usage: llm.bill });
      return result;
    }

    const offers = await check(mesh.user.broadcast('Who drafts a travel guide?'));
    const team = await check(
      mesh.user.formCoalition({ goal: 'A guide', parts: { one: draft.with('Lisbon') } }),
    );
    const majority = await check(mesh.user.decide({ ...question, voters }));
    const bft = await check(mesh.user.decide({ ...question, voters, rule: 'byzantine' }));

    expect(offers.map(({ offer }) => offer).sort()).toEqual(voters);
    return [team.results, team.workers, majority.outcome, majority.reason, bft.outcome, bft.reason];
  });
}

test.each(seeds)(
  'slow thinkers reach the result of instant ones (seed %i)',
  { timeout: 300_000 },
  async (seed) => {
    expect(await play(seed, seed % 4 === 0 ? serial : mixed)).toEqual(await play(seed, {}));
  },
);
