/** Checks whose LLM fails, and bids for parts with equal inputs. */
import { describe, expect, test } from 'vitest';
import { AmpError, defineAgent, defineSkill, type Self } from '../../../index.ts';
import { testMesh } from '../../../testing/index.ts';

const range = (count: number) => [...Array(count).keys()];
const numbers = (count: number) => range(count).map(String);
const pause = (ms: number) => new Promise<void>((resolve) => setTimeout(resolve, ms));

const echo = defineSkill({ name: 'echo', description: 'Repeats a text' });
const price = defineSkill({ name: 'price', description: 'Names a price' });
const solve = defineSkill({ name: 'solve', description: 'Solves a problem', readOnly: true });

describe('a check', () => {
  const createSolver = (name: string, confidence: number, result: string) =>
    defineAgent({ name, onBid: () => confidence, skills: [solve.handle(() => result)] });
  const solvers = [createSolver('boaster', 1, 'wrong'), createSolver('expert', 0.5, 'right')];
  const one = { goal: 'Solve', parts: { one: solve.with('1') }, attempts: 6 };
  const failAsDown = (): never => {
    throw new Error('the provider is down');
  };

  test('that falls back on a rule while its LLM is down accepts the right result', () =>
    testMesh({ llm: failAsDown }, async ({ user, start }) => {
      await start(...solvers);
      const check = (result: string, _: unknown, self: Self) =>
        self.llm(result).then(
          (verdict) => verdict === 'yes',
          () => result === 'right',
        );
      expect((await user.formCoalition({ ...one, check })).results.one).toBe('right');
    }));

  test('that falls back on a rule while its LLM is down refuses with that rule’s reason', () =>
    testMesh({ llm: failAsDown }, async ({ user, start }) => {
      const learn = solve.handle((_, __, { refusal }) =>
        refusal?.includes('too short') ? 'long enough' : 'no',
      );
      await start(defineAgent({ name: 'learner', skills: [learn] }));

      async function check(result: string, _: unknown, self: Self): Promise<boolean> {
        const verdict = await self.llm(result).catch(() => undefined);
        if (verdict === undefined && result.length < 5) throw new Error('too short');
        return verdict !== 'no';
      }
      expect((await user.formCoalition({ ...one, check })).results.one).toBe('long enough');
    }));

  test.for([1, 2, 4, 5])('whose LLM fails %i times and then recovers accepts a result', (failureCount) => {
    let callCount = 0;
    const llm = () => (++callCount <= failureCount ? failAsDown() : 'yes');

    return testMesh({ llm }, async ({ user, start }) => {
      await start(solvers[1]!);
      const check = async (result: string, _: unknown, self: Self) => (await self.llm(result)) === 'yes';
      expect((await user.formCoalition({ ...one, check, timeoutMs: 10_000 })).results.one).toBe('right');
    });
  });

  test('whose LLM is down for 40 s accepts a later result of a slow worker', () => {
    let recoversAt = Infinity;
    const llm = () => (Date.now() < recoversAt ? failAsDown() : 'yes');

    return testMesh({ llm }, async ({ user, start }) => {
      const slow = solve.handle((_, self) => self.sleep(15_000).then(() => 'right'));
      await start(defineAgent({ name: 'solver', skills: [slow] }));
      recoversAt = Date.now() + 40_000;

      const check = async (result: string, _: unknown, self: Self) => (await self.llm(result)) === 'yes';
      const team = await user.formCoalition({ ...one, check, timeoutMs: 200_000 });
      expect(team.results.one).toBe('right');
    });
  });

  test('that throws inside `self.think` refuses the result', () =>
    testMesh(async ({ user, start }) => {
      await start(...solvers);
      const check = (result: string, _: unknown, self: Self) =>
        self.think(async () => {
          if (result !== 'right') throw new Error('the judge has found a mistake');
          return true;
        });
      expect((await user.formCoalition({ ...one, check })).results.one).toBe('right');
    }));

  test('that cannot fetch the link in a result refuses it', () =>
    testMesh(async ({ user, start }) => {
      await start(...solvers);
      async function check(link: string): Promise<boolean> {
        const cause = Object.assign(new Error('getaddrinfo ENOTFOUND'), { code: 'ENOTFOUND' });
        if (link !== 'right') throw new TypeError('fetch failed', { cause });
        return true;
      }
      expect((await user.formCoalition({ ...one, check })).results.one).toBe('right');
    }));

  test('refuses a result whose length makes the LLM of a called judge fail', () => {
    function llm({ prompt }: { prompt: string }): string {
      if (prompt === 'wrong') throw new AmpError('AMP-2704', 'The prompt is too long for the model.');
      return 'yes';
    }

    return testMesh({ llm }, async ({ user, start }) => {
      await start(
        ...solvers,
        defineAgent({ name: 'judge', skills: [echo.handle((text, self) => self.llm(text))] }),
      );
      const check = async (result: string, _: unknown, self: Self) =>
        (await self.call(echo, result)) === 'yes';
      expect((await user.formCoalition({ ...one, check })).results.one).toBe('right');
    });
  });

  test('whose LLM fails for one part lets the other parts finish', () => {
    const llm = ({ prompt }: { prompt: string }) => (prompt === '0' ? failAsDown() : 'yes');

    return testMesh({ llm }, async ({ user, start }) => {
      const slow = solve.handle((text, self) => self.sleep(10_000).then(() => text));
      await start(defineAgent({ name: 'solver', concurrency: 2, skills: [slow] }));

      const parts = Object.fromEntries(numbers(20).map((at) => [at, solve.with(at)]));
      const check = async (result: string, _: unknown, self: Self) => (await self.llm(result)) === 'yes';
      const team = user.formCoalition({ goal: 'Solve', parts, check, timeoutMs: 400_000 });
      expect(await team.catch((error) => error.facts.missing)).toEqual(['0']);
    });
  });
});

describe('parts with equal inputs', () => {
  const draft = defineSkill({ name: 'draft', description: 'Drafts a slogan', bidsSeeInput: true });
  const createParts = (count: number) =>
    Object.fromEntries(range(count).map((at) => [at, draft.with('Tea')]));
  const createWriter = (onBid: (event: unknown, self: Self) => Promise<number>) =>
    defineAgent({ name: 'writer', onBid, skills: [draft.handle(() => 'Drink tea')] });

  test.for([
    { count: 10, bidMs: 1_000 },
    { count: 30, bidMs: 400 },
    { count: 32, bidMs: 2_000 },
  ])('go to the better bidder if there are $count, and its bid takes $bidMs ms', ({ count, bidMs }) =>
    testMesh(async ({ user, start }) => {
      const novice = defineAgent({ name: 'novice', onBid: () => 0.05, skills: [draft.handle(() => 'Tea')] });
      const writer = createWriter((_, self) => self.sleep(bidMs).then(() => 1));
      await start(writer, novice);

      const team = await user.formCoalition({ goal: 'Sample', parts: createParts(count) });
      expect(new Set(Object.values(team.workers))).toEqual(new Set(['writer']));
    }),
  );

  test('get a bid from a bidder that asks a slow agent with one place', () =>
    testMesh(async ({ user, start }) => {
      const slowPrice = price.handle((_, self) => self.sleep(1_000).then(() => '0.9'));
      const writer = createWriter(async (_, self) => Number(await self.call(price, 'Tea')));
      await start(writer, defineAgent({ name: 'estimator', concurrency: 1, skills: [slowPrice] }));

      const team = await user.formCoalition({ goal: 'Sample', parts: createParts(30), timeoutMs: 20_000 });
      expect(Object.keys(team.results)).toHaveLength(30);
    }));

  const ways: Record<string, (self: Self) => Promise<unknown>> = {
    'after a lookup': (self) => pause(300).then(() => self.llm('Tea')),
    'with another library': (self) => self.think(async ({ spend }) => spend({ tokens: 10 })),
    'through another agent': (self) => self.call(price, 'Tea'),
    'through another agent by mail': (self) => self.call(price, 'Tea', { durable: true }),
    'through a voter': (self) =>
      self.decide({ question: 'Bid?', options: ['yes', 'no'], voters: ['adviser'] }),
  };

  test.for(Object.keys(ways))('cost one LLM call if the bidder thinks %s', (way) =>
    testMesh({ llm: () => 'yes' }, async ({ user, start }) => {
      const adviser = defineAgent({
        name: 'adviser',
        onBallot: (_, self) => self.llm('Bid?'),
        skills: [price.handle((text, self) => self.llm(text))],
      });
      const writer = createWriter((_, self) => ways[way]!(self).then(() => 0.9));
      await start(writer, adviser);

      const team = await user.formCoalition({ goal: 'Sample', parts: createParts(10) });
      expect(team.usage?.calls).toBe(1);
    }),
  );
});
