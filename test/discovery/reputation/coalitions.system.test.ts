/** How ratings, checks, budgets and faults steer coalitions and calls. */
import { expect, test } from 'vitest';
import { AmpError, defineAgent, defineSkill, type RunningAgent, type Self } from '../../../index.ts';
import { testMesh } from '../../../testing/index.ts';

const range = (count: number) => [...Array(count).keys()];
const solve = defineSkill({ name: 'solve', description: 'Solves a riddle', readOnly: true });
const pay = defineSkill({ name: 'pay', description: 'Pays an invoice' });
const one = { goal: 'Solve it', parts: { one: solve.with('riddle') } };
const usesMail = { onMessage: () => undefined };

const solver = (name: string, confidence: number, answer: () => string) =>
  defineAgent({ name, onBid: () => confidence, skills: [solve.handle(answer)] });

/** Returns the number of right results. */
async function hire(requester: RunningAgent, count: number, judge?: (result: string) => boolean) {
  let rightCount = 0;
  for (const _ of range(count)) {
    const team = await requester.formCoalition(one);
    if (judge) await requester.rate(team, judge(team.results.one));
    rightCount += Number(team.results.one === 'right');
  }
  return rightCount;
}
const isRight = (result: string) => result === 'right';

test('a worker with a good past that stays wrong wins few parts', () =>
  testMesh(async (mesh) => {
    let answer = 'right';
    await mesh.start(solver('veteran', 0.9, () => answer));
    await hire(mesh.user, 40, isRight);
    await mesh.start(solver('steady', 0.9, () => 'right'));
    await hire(mesh.user, 20, isRight);

    answer = 'wrong';
    await hire(mesh.user, 40, isRight);
    expect(await hire(mesh.user, 100, isRight)).toBeGreaterThanOrEqual(90);
  }));

test('a worker that was rated wrong stays avoided once nobody rates any more', () =>
  testMesh(async (mesh) => {
    let answer = 'right';
    await mesh.start(solver('veteran', 0.9, () => answer));
    await hire(mesh.user, 30, isRight);
    answer = 'wrong';
    await hire(mesh.user, 10, isRight);
    await mesh.start(solver('steady', 0.9, () => 'right'));
    await hire(mesh.user, 30, isRight);

    expect(await hire(mesh.user, 100)).toBeGreaterThanOrEqual(90);
  }));

test.each([0, 3])('an auditor steers a requester that gave %i ratings before a worker broke', (ownCount) =>
  testMesh(async (mesh) => {
    let answer = 'right';
    await mesh.start(solver('boaster', 1, () => answer));
    await hire(mesh.user, ownCount, isRight);

    answer = 'wrong';
    await mesh.start(solver('expert', 0.5, () => 'right'));
    const [auditor] = await mesh.startOn(0, defineAgent({ name: 'auditor' }));
    for (const _ of range(40)) {
      const team = await mesh.user.formCoalition(one);
      await auditor.rate(team.receipt, isRight(team.results.one));
    }
    expect(await hire(mesh.user, 40)).toBeGreaterThanOrEqual(34);
  }),
);

const boasterAndExpert = [solver('boaster', 1, () => 'wrong'), solver('expert', 0.5, () => 'right')];

test('a result about which the check’s LLM gives no valid answer is refused, and the next one passes', () =>
  testMesh(
    { llm: ({ prompt }) => (prompt.includes('wrong') ? 'I cannot judge this' : 'yes') },
    async (mesh) => {
      await mesh.start(...boasterAndExpert);

      const check = async (result: string, _: unknown, self: Self) =>
        (await self.llm(`Judge: ${result}`, { choices: ['yes', 'no'] })) === 'yes';
      expect((await mesh.user.formCoalition({ ...one, check, attempts: 6 })).results.one).toBe('right');
    },
  ));

test('a result that makes the check’s LLM call fail is refused, and the next one passes', () => {
  function llm({ prompt }: { prompt: string }): string {
    if (prompt.includes('wrong')) throw new AmpError('AMP-2704', 'The prompt is too long for the model.');
    return 'yes';
  }

  return testMesh({ llm }, async (mesh) => {
    await mesh.start(...boasterAndExpert);

    const check = async (result: string, _: unknown, self: Self) => (await self.llm(result)) === 'yes';
    expect((await mesh.user.formCoalition({ ...one, check, attempts: 6 })).results.one).toBe('right');
  });
});

test('a check that lets another agent run the tests refuses by that agent’s error, once for each result', () =>
  testMesh(async (mesh) => {
    const verify = defineSkill({ name: 'verify', description: 'Runs the tests' });
    const verified: string[] = [];
    const handler = verify.handle((result) => {
      verified.push(result);
      if (!isRight(result)) throw new Error('a test fails');
      return '';
    });
    const answers = ['wrong', 'right'];
    await mesh.start(
      solver('learner', 1, () => answers.shift()!),
      defineAgent({ name: 'tester', skills: [handler] }),
    );

    await mesh.user.formCoalition({
      ...one,
      check: (result, _, self) => self.call(verify, result).then(() => true),
    });
    expect(verified).toEqual(['wrong', 'right']);
  }));

test.each([
  ['a typed part at a bidder that uses mail', pay.with('7'), usesMail],
  ['a described part', 'Pays an invoice', {}],
  ['a described part at a bidder that uses mail', 'Pays an invoice', usesMail],
])('a refusal does not repeat the effects of %s', (_, part, more) =>
  testMesh(async (mesh) => {
    let paidCount = 0;
    const skills = [pay.handle(() => String(++paidCount)), solve.handle(() => 'right')];
    await mesh.start(...['ada', 'bo'].map((name) => defineAgent({ name, skills, ...more })));

    const team = mesh.user.formCoalition({ goal: 'Pay', parts: { part }, check: () => false });
    await expect(team).rejects.toMatchObject({ code: 'AMP-1407' });
    expect(paidCount).toBe(1);
  }),
);

test('a budget for one bid and ten parts with equal inputs suffices', () =>
  testMesh({ llm: () => '0.9' }, async (mesh) => {
    const draft = defineSkill({ name: 'draft', description: 'Drafts a slogan', bidsSeeInput: true });
    await mesh.start(
      defineAgent({
        name: 'writer',
        onBid: async ({ input }, self) => Number(await self.llm(`How well can you do this? ${input}`)),
        skills: [draft.handle((text, self) => self.llm(text))],
      }),
    );

    const parts = Object.fromEntries(range(10).map((at) => [at, draft.with('Tea')]));
    const team = await mesh.user.formCoalition({ goal: 'Sample', parts, budget: { calls: 11 } });
    expect(Object.keys(team.results)).toHaveLength(10);
  }));

test('at a bidder that uses mail, a budget for one bid and ten parts with equal inputs suffices', () =>
  testMesh({ llm: ({ prompt }) => (prompt === 'Tea' ? '0.9' : '0') }, async (mesh) => {
    const draft = defineSkill({ name: 'draft', description: 'Drafts a slogan', bidsSeeInput: true });
    const bidder = (name: string, question: string) =>
      defineAgent({
        name,
        onBid: async (_, self) => Number(await self.llm(question)) || undefined,
        skills: [draft.handle(() => name)],
        ...usesMail,
      });
    await mesh.start(bidder('writer', 'Tea'), bidder('decliner', 'Coffee'));

    const parts = Object.fromEntries(range(10).map((at) => [at, draft.with('Tea')]));
    const team = await mesh.user.formCoalition({ goal: 'Sample', parts, budget: { calls: 11 } });
    expect(Object.values(team.results)).toEqual(Array(10).fill('writer'));
  }));

test('a bad input at the bottom of nested coalitions costs few runs', () =>
  testMesh(async (mesh) => {
    const levels = range(4).map((at) =>
      defineSkill({ name: `level-${at}`, description: `Works at level ${at}` }),
    );
    let runCount = 0;
    const handlers = levels.map((level, at) =>
      level.handle(async (text, self) => {
        runCount += 1;
        const next = levels[at + 1];
        if (next === undefined) throw new Error('bad input');
        return (await self.formCoalition({ goal: 'Pass on', parts: { next: next.with(text) } })).results.next;
      }),
    );
    await mesh.start(
      ...handlers.flatMap((handler, at) =>
        range(5).map((n) => defineAgent({ name: `w${at}-${n}`, skills: [handler] })),
      ),
    );

    const team = mesh.user.formCoalition({ goal: 'Begin', parts: { top: levels[0]!.with('x') } });
    await expect(team).rejects.toMatchObject({ code: 'AMP-1407' });
    expect(runCount).toBeLessThanOrEqual(60);
  }));

test('a bidder that uses mail gets its waiting parts after its machine has stalled', () =>
  testMesh(async (mesh) => {
    const handler = pay.handle((text, self) => self.sleep(2_000).then(() => text));
    await mesh.startOn(1, defineAgent({ name: 'clerk', concurrency: 1, skills: [handler], ...usesMail }));

    const parts = Object.fromEntries(range(20).map((at) => [at, pay.with(String(at))]));
    const team = mesh.user.formCoalition({ goal: 'Pay all', parts, timeoutMs: 200_000 });
    await mesh.sleep(3_000);
    await mesh.freeze(1);
    await mesh.sleep(5_000);
    await mesh.thaw(1);
    expect(Object.values((await team).results)).toEqual(range(20).map(String));
  }));

test.each([
  ['crash', 'restart', 2_000],
  ['crash', 'restart', 40_000],
  ['freeze', 'thaw', 40_000],
] as const)(
  'a coalition waits for its only replica from a %s until the %s after %i ms',
  (fault, end, awayMs) =>
    testMesh(async (mesh) => {
      const handler = solve.handle((text, self) => self.sleep(2_000).then(() => text));
      await mesh.deploy(defineAgent({ name: 'solver', concurrency: 1, skills: [handler] }), {
        replicas: [1],
      });

      const parts = Object.fromEntries(range(6).map((at) => [at, solve.with(String(at))]));
      const team = mesh.user.formCoalition({ goal: 'Solve all', parts, timeoutMs: 200_000 });
      await mesh.sleep(3_000);
      await mesh[fault](1);
      await mesh.sleep(awayMs);
      await mesh[end](1);
      expect(Object.values((await team).results)).toEqual(range(6).map(String));
    }),
);

test.each([
  [[1], 0],
  [[1], 20_000],
  [[1, 2], 20_000],
])('a coalition whose replicas on the nodes %j retire waits %i ms for their successors', (replicas, awayMs) =>
  testMesh(async (mesh) => {
    const handler = solve.handle((text, self) => self.sleep(2_000).then(() => text));
    const agent = defineAgent({ name: 'solver', concurrency: 1, skills: [handler] });
    const deployed = await mesh.deploy(agent, { replicas });

    const parts = Object.fromEntries(range(12).map((at) => [at, solve.with(String(at))]));
    const team = mesh.user.formCoalition({ goal: 'Solve all', parts, timeoutMs: 200_000 });
    await mesh.sleep(3_000);
    await Promise.all(deployed.replicas.map((replica) => replica.retire()));
    await mesh.sleep(awayMs);
    await deployed.upgrade(agent);
    expect(Object.values((await team).results)).toEqual(range(12).map(String));
  }),
);

test.each(['succeeds', 'fails', 'misses its deadline'])('a coalition that %s awaits a slow onPart', (end) =>
  testMesh(async (mesh) => {
    const handler = solve.handle(async (text, self) => {
      if (text === 'fails') throw new Error('unsolvable');
      if (text === 'misses its deadline') await self.sleep(8_000);
      return text;
    });
    await mesh.start(defineAgent({ name: 'solver', skills: [handler] }));

    const saved: string[] = [];
    const team = mesh.user.formCoalition({
      goal: 'Solve both',
      parts: { first: solve.with('easy'), second: solve.with(end) },
      timeoutMs: end === 'misses its deadline' ? 3_000 : 60_000,
      onPart: ({ key }) => mesh.sleep(6_000).then(() => saved.push(key)),
    });
    await Promise.allSettled([team]);
    expect(saved).toContain('first');
  }),
);

test.each([
  ['its own budget is spent', (self: Self) => self.llm('Think').then(() => self.llm('Think again'))],
  ['the agent that it calls fails', (self: Self) => self.call(pay, '')],
  ['its LLM is down', (self: Self) => self.llm('down')],
])('calls avoid a replica that fails because %s', (_, work) => {
  function llm({ prompt }: { prompt: string }): string {
    if (prompt === 'down') throw new AmpError('AMP-2704', 'The provider is down.');
    return 'right';
  }

  return testMesh({ llm }, async (mesh) => {
    const closed = pay.handle(() => Promise.reject(new Error('closed')));
    const sick = defineAgent({
      name: 'sick',
      budget: { calls: 1 },
      skills: [solve.handle((_, self) => work(self))],
    });
    await mesh.startOn(0, sick, defineAgent({ name: 'bank', skills: [closed] }));
    await mesh.startOn(
      1,
      solver('sound', 1, () => 'right'),
    );

    let failedCount = 0;
    for (const _ of range(40)) {
      await mesh.user.call(solve, '', { budget: { calls: 9 } }).catch(() => failedCount++);
    }
    expect(failedCount).toBeLessThanOrEqual(4);
  });
});

test('a declared error keeps its own fields origin and clock through a nested call', () =>
  testMesh(async (mesh) => {
    class NoFlight extends Error {
      origin = 'LIS';
      clock = '09:30';
    }
    const [book, plan] = ['book', 'plan'].map((name) =>
      defineSkill({ name, description: `Can ${name} a trip`, errors: [NoFlight] }),
    );
    await mesh.start(
      defineAgent({ name: 'airline', skills: [book!.handle(() => Promise.reject(new NoFlight()))] }),
      defineAgent({ name: 'agency', skills: [plan!.handle((text, self) => self.call(book!, text))] }),
    );

    await expect(mesh.user.call(plan!, '')).rejects.toMatchObject({ origin: 'LIS', clock: '09:30' });
  }));
