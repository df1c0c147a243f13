/** Coalitions and votes whose checks, listeners or members fail. `python/tests/test_recovery.py` has the same cases. */
import { expect, onTestFinished, test, vi } from 'vitest';
import type { CoalitionInit } from '../../../client/define/types.ts';
import {
  AmpError,
  connectAgent,
  createMemoryStore,
  defineAgent,
  defineSkill,
  type Self,
  serveTasks,
} from '../../../client.ts';
import { idempotentTag } from '../../../protocol/calls/index.ts';
import { type TestMesh, testMesh } from '../../../testing/index.ts';

const solve = defineSkill({ name: 'solve', description: 'Solves an equation', readOnly: true });
const pay = defineSkill({ name: 'pay', description: 'Pays a bill' });
const never = () => new Promise<never>(() => undefined);
const isSecond = (result: unknown) => result === '2';

type Options = Omit<CoalitionInit, 'goal' | 'parts'>;
const hire = ({ user }: TestMesh, part: CoalitionInit['parts'][string], options: Options) =>
  user.formCoalition({ goal: 'Work', parts: { a: part }, ...options });
const readFacts = (hiring: Promise<unknown>) =>
  hiring.then(
    () => expect.unreachable(),
    ({ facts }: AmpError) => facts,
  );

/** Each run returns its number. */
async function startCounter(mesh: TestMesh, skill: typeof solve, more = {}) {
  const refusals: (string | undefined)[] = [];
  const handler = skill.handle((_input, _self, work) => String(refusals.push(work.refusal)));
  await mesh.start(defineAgent({ name: 'worker', skills: [handler], ...more }));
  return refusals;
}

test.for([
  ['uses mail', solve.with('x'), { onMessage: () => undefined }],
  ['was found by a description', solve.description, {}],
] as const)('a refused part returns to a bidder that %s', ([, part, more]) =>
  testMesh({ nodes: 1 }, async (mesh) => {
    await startCounter(mesh, solve, more);
    expect((await hire(mesh, part, { check: isSecond })).results).toEqual({ a: '2' });
  }),
);

test('a described part of a skill with side effects runs once', () =>
  testMesh({ nodes: 1 }, async (mesh) => {
    const runs = await startCounter(mesh, pay);
    await readFacts(hire(mesh, pay.name, { check: isSecond }));
    expect(runs).toHaveLength(1);
  }));

test.for([
  [[idempotentTag], 2],
  [[], 1],
] as const)('an agent without skills and with the tags %j gets %i attempts', ([tags, count]) =>
  testMesh({ nodes: 1 }, async (mesh) => {
    const capabilities = [{ text: solve.description, tags: [...tags] }];
    const agent = await connectAgent({ name: 'plain', nodes: [mesh.addresses[0]!], capabilities });
    let runCount = 0;
    serveTasks(agent, () => String(++runCount));

    await Promise.allSettled([hire(mesh, solve.description, { check: isSecond })]);
    expect(runCount).toBe(count);
    agent.close();
  }),
);

test.for([1, 2])('the requester warns only if a worker resumes its part: %i runs', (count) =>
  testMesh({ nodes: 1 }, async (mesh) => {
    const warn = vi.spyOn(console, 'warn').mockImplementation(() => undefined);
    onTestFinished(() => warn.mockRestore());
    const capabilities = [{ text: solve.description }];
    const agent = await connectAgent({ name: 'plain', nodes: [mesh.addresses[0]!], capabilities });
    const store = createMemoryStore();
    let runCount = 0;
    const work = () => mesh.sleep(5_000).then(() => 'solved');
    const serve = () => serveTasks(agent, () => (++runCount < count ? never() : work()), { store });

    const first = serve();
    const hiring = hire(mesh, solve.description, {});
    await mesh.until(() => runCount > 0);
    if (count > 1) {
      first.stop();
      serve();
    }

    expect((await hiring).results).toEqual({ a: 'solved' });
    expect([runCount, String(warn.mock.calls).includes('may have run twice')]).toEqual([count, count > 1]);
    agent.close();
  }),
);

test.for([
  [2, { results: { a: '1' } }],
  [3, { origin: 'llm', unchecked: { a: { worker: 'worker', result: '1' } } }],
] as const)('a check whose provider fails %i times blames no worker', ([failureCount, end]) => {
  let askedCount = 0;
  const llm = () =>
    ++askedCount > failureCount ? 'right' : Promise.reject(new Error('the provider is down'));

  return testMesh({ nodes: 1, llm }, async (mesh) => {
    const refusals = await startCounter(mesh, solve);
    const check = async (_result: unknown, _part: unknown, self: Self) =>
      (await self.llm('Judge it')) === 'right';
    const ended = await hire(mesh, solve.with('x'), { check }).catch(({ facts }: AmpError) => facts);

    expect(ended).toMatchObject(end);
    expect(ended).not.toHaveProperty('refused');
    expect(refusals).toEqual([undefined]);
  });
});

test.for([
  { goodCount: 0, attempts: undefined, runCount: 1, askedCount: 3 },
  { goodCount: 0, attempts: 6, runCount: 1, askedCount: 6 },
  { goodCount: 2, attempts: undefined, runCount: 4, askedCount: 8 },
])(
  'a check whose LLM stays down after $goodCount results ends the coalition, with $attempts attempts',
  (row) => {
    const { goodCount, attempts, runCount } = row;
    let askedCount = 0;
    const llm = () => (++askedCount > goodCount ? Promise.reject(new Error('the provider is down')) : 'yes');

    return testMesh({ nodes: 1, llm }, async ({ user, start }) => {
      const slow = solve.handle((text, self) => self.sleep(60_000).then(() => text));
      await start(defineAgent({ name: 'solver', concurrency: 1, skills: [slow] }));

      const parts = Object.fromEntries(Array.from({ length: 10 }, (_, at) => [at, solve.with(String(at))]));
      const check = async (result: string, _: unknown, self: Self) => (await self.llm(result)) === 'yes';
      const init = { goal: 'Solve', parts, check, timeoutMs: 900_000, ...(attempts && { attempts }) };
      const facts = await user.formCoalition(init).catch((error) => error.facts);

      expect(facts.origin).toBe('llm');
      expect(facts).not.toHaveProperty('refused');
      expect(Object.keys(facts.unchecked)).toHaveLength(runCount - goodCount);
      expect(askedCount).toBe(row.askedCount);
    });
  },
);

test.for([
  [{}, 'refused', 3],
  [{ status: 400 }, 'refused', 3],
  [{ status: 503 }, 'unchecked', 1],
  [{ retryAfterMs: 0 }, 'unchecked', 1],
] as const)('a scripted AMP-2704 with the facts %j leaves a result %s', ([given, end, runCount]) => {
  const llm = () => Promise.reject(new AmpError('AMP-2704', 'There is no reply.', { ...given }));

  return testMesh({ nodes: 1, llm }, async (mesh) => {
    const runs = await startCounter(mesh, solve);
    const check = async (_result: unknown, _part: unknown, self: Self) => !!(await self.llm('Judge it'));

    expect(await readFacts(hire(mesh, solve.with('x'), { check }))).toHaveProperty(end);
    expect(runs).toHaveLength(runCount);
  });
});

test('a check still refuses a result by the error of an agent that it calls', () =>
  testMesh({ nodes: 1 }, async (mesh) => {
    const refusals = await startCounter(mesh, solve);
    const verify = defineSkill({ name: 'verify', description: 'Runs the tests' });
    const run = (result: string) => (isSecond(result) ? 'passed' : Promise.reject(new Error('a test fails')));
    await mesh.start(defineAgent({ name: 'tester', skills: [verify.handle(run)] }));

    await hire(mesh, solve.with('x'), {
      check: async (result, _part, self) => !!(await self.call(verify, String(result))),
    });
    expect(refusals).toEqual([undefined, expect.stringContaining('a test fails')]);
  }));

test('if the deadline passes during a check, the error has the result, and logs do not show it', () =>
  testMesh({ nodes: 1 }, async (mesh) => {
    await startCounter(mesh, pay);
    const facts = await readFacts(hire(mesh, pay.with('x'), { check: never }));

    expect(facts.unchecked).toEqual({ a: { worker: 'worker', result: '1' } });
    expect(Object.keys(facts)).not.toContain('unchecked');
  }));

test('a signal ends the wait for `onPart` and `onUsage`, and without one a slow listener is awaited', () =>
  testMesh({ nodes: 1 }, async (mesh) => {
    await startCounter(mesh, solve);
    const signal = AbortSignal.timeout(8_000);
    const ends = await Promise.allSettled([
      hire(mesh, solve.with('x'), { signal, onPart: never }),
      mesh.user.call(solve, 'x', { signal, onUsage: never }),
    ]);
    expect(ends).toEqual(Array(2).fill({ status: 'rejected', reason: signal.reason }));

    const stored = vi.fn();
    await hire(mesh, solve.with('x'), {
      timeoutMs: 5_000,
      onPart: () => mesh.user.sleep(20_000).then(stored),
    });
    expect(stored).toHaveBeenCalledOnce();
  }));

test('a bidder that uses mail and has left after its bid wins no retry', () =>
  testMesh({ nodes: 2 }, async (mesh) => {
    const warn = vi.spyOn(console, 'warn').mockReturnValue();
    const bidder = (name: string, bid: number, more = {}) =>
      defineAgent({
        name,
        ...more,
        onBid: () => bid,
        skills: [solve.handle((_, self) => self.sleep(12_000).then(() => name))],
      });
    const [, second] = await mesh.start(
      bidder('first', 0.9),
      bidder('second', 0.85, { onMessage: () => undefined }),
      bidder('third', 0.5),
    );

    const hiring = hire(mesh, solve.with('x'), { check: (result) => result !== 'first' });
    await mesh.sleep(1_000);
    await second.stop();

    expect((await hiring).results).toEqual({ a: 'third' });
    expect(warn.mock.calls.join()).not.toContain('twice');
  }));

test.for([
  [32, 32],
  [33, 1],
] as const)('%i parts with equal inputs get %i bids of each agent', ([partCount, bidCount]) =>
  testMesh({ nodes: 1 }, async (mesh) => {
    const cut = defineSkill({
      name: 'cut',
      description: 'Cuts a plank',
      bidsSeeInput: true,
      concurrency: 40,
    });
    const onBid = vi.fn(() => undefined);
    await mesh.start(defineAgent({ name: 'dealer', skills: [cut.handle(() => 'sold')], onBid }));
    const parts = Object.fromEntries(
      Array.from({ length: partCount }, (_, at) => [`p${at}`, cut.with('oak')]),
    );

    await readFacts(mesh.user.formCoalition({ goal: 'Build', parts }));
    expect(onBid).toHaveBeenCalledTimes(bidCount);
  }),
);

test.for([false, true])(
  'a bidder that asks a quick agent (durable: %s) bids for each equal input',
  (durable) =>
    testMesh({ nodes: 1 }, async (mesh) => {
      const cut = defineSkill({ name: 'cut', description: 'Cuts a plank', bidsSeeInput: true });
      const onBid = vi.fn((_: unknown, self: Self) => self.call(solve, 'stock', { durable }).then(() => 0.9));
      await startCounter(mesh, solve);
      await mesh.start(defineAgent({ name: 'dealer', skills: [cut.handle(() => 'sold')], onBid }));

      const parts = { a: cut.with('oak'), b: cut.with('oak'), c: cut.with('oak') };
      await mesh.user.formCoalition({ goal: 'Build', parts });
      expect(onBid).toHaveBeenCalledTimes(3);
    }),
);

test.for([
  ['counts its stock', false, 'oak oak elm oak'],
  ['asks an LLM', true, 'oak elm'],
] as const)(
  'a bidder that uses mail and %s shares only a costly bid, within one coalition',
  ([, asksLlm, asked]) =>
    testMesh({ nodes: 1, llm: () => 'no' }, async (mesh) => {
      const cut = defineSkill({ name: 'cut', description: 'Cuts a plank', bidsSeeInput: true });
      const seen: unknown[] = [];
      await mesh.start(
        defineAgent({
          name: 'dealer',
          skills: [cut.handle(() => 'sold')],
          onMessage: () => undefined,
          async onBid({ input }, self) {
            seen.push(input);
            if (asksLlm) await self.llm('Can I?');
            return undefined;
          },
        }),
      );

      const parts = { a: cut.with('oak'), b: cut.with('oak'), c: cut.with('elm'), d: cut.with('oak') };
      for (const goal of ['Build', 'Build']) await readFacts(mesh.user.formCoalition({ goal, parts }));
      expect(seen.join(' ')).toBe(`${asked} ${asked}`);
    }),
);

test('the bill of a vote names a voter whose replica was lost', () =>
  testMesh({ nodes: 3, llm: () => ({ text: 'a reply', tokens: 1 }) }, async (mesh) => {
    const asking: string[] = [];
    const advise = solve.handle((_, self) => self.sleep(2_000).then(() => self.llm('x')));
    await mesh.startOn(0, defineAgent({ name: 'expert', skills: [advise] }));
    async function onBallot(_ballot: unknown, self: Self): Promise<string> {
      asking.push(self.did);
      await self.call(solve, 'x');
      return 'yes';
    }
    const { replicas } = await mesh.deploy(defineAgent({ name: 'judge', onBallot }), { replicas: [1, 2] });
    const vote = { question: 'Go?', options: ['yes', 'no'], voters: ['judge'] };
    expect((await mesh.user.decide(vote)).usage).toMatchObject({ calls: 1, unknown: [] });

    const voting = mesh.user.decide(vote);
    await mesh.sleep(1_000);
    await mesh.kill(1 + replicas.findIndex(({ did }) => did === asking[1]));
    expect((await voting).usage?.unknown).toEqual(['judge']);
  }));
