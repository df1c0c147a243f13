/** Programs at the edges of the rules for places, for stopping agents and for the order of calls. */
import { describe, expect, test } from 'vitest';
import { defineAgent, defineSkill, defineTopic, type Self } from '../../../index.ts';
import { testMesh } from '../../../testing/index.ts';

const range = (count: number) => [...Array(count).keys()];
const numbers = (count: number) => range(count).map(String);
const pause = (ms: number) => new Promise<void>((resolve) => setTimeout(resolve, ms));

const echo = defineSkill({ name: 'echo', description: 'Repeats a text' });
const work = defineSkill({ name: 'work', description: 'Handles an order' });
const price = defineSkill({ name: 'price', description: 'Names a price' });
const solve = defineSkill({ name: 'solve', description: 'Solves a problem', readOnly: true });
const echoer = defineAgent({ name: 'echoer', skills: [echo.handle((text) => text)] });

function createGauge() {
  let count = 0;
  const gauge = {
    peak: 0,
    async during<Value>(act: () => Promise<Value>): Promise<Value> {
      count += 1;
      gauge.peak = Math.max(gauge.peak, count);
      try {
        return await act();
      } finally {
        count -= 1;
      }
    },
  };
  return gauge;
}

function createLock() {
  let last: Promise<unknown> = Promise.resolve();
  return <Value>(act: () => Promise<Value>): Promise<Value> => {
    const result = last.then(act);
    last = result.catch(() => undefined);
    return result;
  };
}

describe('with `concurrency: 16`, if only some handlers call an agent first, at most 16 use', () => {
  const uses: Record<string, { use: (self: Self) => Promise<unknown> }> = {
    'a quick database': { use: () => pause(200) },
    'a slow database': { use: () => pause(8_000) },
    'a slow LLM': { use: (self) => self.llm('Summarize') },
    'a slow LLM of another library': { use: (self) => self.think(() => pause(8_000)) },
    'a device that they wait for with `self.sleep`': { use: (self) => self.sleep(8_000) },
  };

  const play = (kind: string) =>
    testMesh({ llm: () => pause(8_000).then(() => 'short') }, async ({ user, start }) => {
      const { use } = uses[kind]!;
      const gauge = createGauge();
      const handler = work.handle(
        async (text, self) => {
          if (Number(text) % 3 === 0) await self.call(echo, text);
          await gauge.during(() => use(self));
          return text;
        },
        { concurrency: 16 },
      );
      await start(echoer, defineAgent({ name: 'worker', skills: [handler] }));

      await Promise.all(numbers(60).map((text) => user.call(work, text)));
      expect(gauge.peak).toBe(16);
    });

  test.for(Object.keys(uses))('%s', play);
});

test('twelve handlers that call an agent under a lock each get their own number', () =>
  testMesh(async ({ user, start }) => {
    const withLock = createLock();
    let last = 0;
    const handler = work.handle((_, self) =>
      withLock(async () => {
        last = Number(await self.call(echo, String(last + 1)));
        return String(last - 1);
      }),
    );
    await start(echoer, defineAgent({ name: 'worker', skills: [handler] }));

    const replies = await Promise.all(numbers(12).map((text) => user.call(work, text)));
    expect(new Set(replies)).toEqual(new Set(numbers(12)));
  }));

describe('an agent with `concurrency: 1` that awaits a broadcast', () => {
  const collectOffer = work.handle(async (text, self) => {
    const offers = await self.broadcast(text, { waitMs: 8_000 });
    return offers.find(({ name }) => name === 'listener')?.offer ?? 'no offer';
  });
  const shop = defineAgent({ name: 'shop', concurrency: 1, skills: [price.handle(() => '3'), collectOffer] });
  const listenWith = (makeOffer: (self: Self) => Promise<string>) =>
    defineAgent({
      name: 'listener',
      onBroadcast: async (_, self) => ({ offer: await makeOffer(self), confidence: 1 }),
    });

  test('is called back by the voter that a listener asks', () =>
    testMesh(async ({ user, start }) => {
      const voter = defineAgent({ name: 'voter', onBallot: (_, self) => self.call(price, 'tea') });
      const listener = listenWith(async (self) => {
        const vote = await self.decide({ question: 'Which price?', options: ['3', '4'], voters: ['voter'] });
        return vote.outcome;
      });
      await start(shop, voter, listener);
      expect(await user.call(work, 'Who delivers?')).toBe('3');
    }));

  test('is called back by the bidder that a listener asks', () =>
    testMesh(async ({ user, start }) => {
      const carrier = defineAgent({
        name: 'carrier',
        onBid: async (_, self) => Number(await self.call(price, 'tea')) / 10,
        skills: [solve.handle(() => 'by van')],
      });
      const listener = listenWith(async (self) => {
        const team = await self.formCoalition({ goal: 'Deliver', parts: { route: solve.with('tea') } });
        return team.results.route;
      });
      await start(shop, carrier, listener);
      expect(await user.call(work, 'Who delivers?')).toBe('by van');
    }));

  test('lends no place to the queue worker that a listener asks, whose call is of another trace', () =>
    testMesh(async ({ user, start, sleep }) => {
      const clerk = defineAgent({
        name: 'clerk',
        onStart(self) {
          self.agent.queue<string, string>('quotes').serve((task) => self.call(price, task.value));
        },
      });
      const listener = listenWith(async (self) => {
        const queue = self.agent.queue<string, string>('quotes');
        return queue.result(await queue.add('tea'));
      });
      await start(shop, clerk, listener);
      await sleep(10_000);
      expect(await user.call(work, 'Who delivers?')).toBe('no offer');
    }));

  test('is called back by a third agent with a key that a listener asks', () =>
    testMesh(async ({ user, start, sleep }) => {
      const quote = defineSkill({ name: 'quote', description: 'Stores a quote', state: { name: 'quotes' } });
      const broker = defineAgent({
        name: 'broker',
        skills: [quote.handle((text, self) => self.call(price, text))],
      });
      const listener = listenWith((self) => self.call(quote, 'tea', { key: 'tea' }));
      await start(shop, broker, listener);
      await sleep(10_000);
      expect(await user.call(work, 'Who delivers?')).toBe('3');
    }));

  test('lends no place to a subscriber of the topic on which a listener asks', () =>
    testMesh(async ({ user, start, sleep }) => {
      const questions = defineTopic('questions');
      const answers = defineTopic('answers');
      const answer = Promise.withResolvers<string>();
      const clerk = defineAgent({
        name: 'clerk',
        topics: [questions.handle(async (text, self) => self.publish(answers, await self.call(price, text)))],
      });
      const listener = defineAgent({
        name: 'listener',
        topics: [answers.handle((text) => answer.resolve(text))],
        async onBroadcast(_, self) {
          await self.publish(questions, 'tea');
          return { offer: await answer.promise, confidence: 1 };
        },
      });
      await start(shop, clerk, listener);
      await sleep(3_000);
      expect(await user.call(work, 'Who delivers?')).toBe('no offer');
    }));
});

describe('an agent with `concurrency: 1` that awaits a slow reader', () => {
  const names = defineSkill({ name: 'names', description: 'Lists names', stream: true });
  const sizes = defineSkill({ name: 'sizes', description: 'Lists sizes', stream: true });
  const shop = defineAgent({
    name: 'shop',
    concurrency: 1,
    skills: [price.handle(() => '3'), names.handle(() => numbers(100)), sizes.handle(() => numbers(100))],
  });

  test('serves two streams that one reader zips', () =>
    testMesh(async ({ user, start }) => {
      await start(shop);
      const second = user.stream(sizes, 'all')[Symbol.asyncIterator]();
      const pairs: string[] = [];
      for await (const name of user.stream(names, 'all')) {
        pairs.push(`${name}:${(await second.next()).value}`);
      }
      await second.next();
      expect(pairs).toEqual(range(100).map((at) => `${at}:${at}`));
    }));

  test('is called back for each item by several workers of the reader within the deadline', () =>
    testMesh(async ({ user, start }) => {
      const helpers = numbers(15).map((at) =>
        defineAgent({ name: `helper-${at}`, skills: [echo.handle((text, self) => self.call(price, text))] }),
      );
      await start(shop, ...helpers);

      let sum = 0;
      for await (const name of user.stream(names, 'all')) {
        sum += Number(await user.call(echo, name, { to: `helper-${Number(name) % 15}` }));
      }
      expect(sum).toBe(300);
    }));

  test('is called back by a third agent whose own call has a short deadline', () =>
    testMesh(async ({ user, start }) => {
      const lookUp = echo.handle((text, self) => self.call(price, text, { timeoutMs: 500 }));
      await start(shop, defineAgent({ name: 'broker', skills: [lookUp] }));

      let sum = 0;
      for await (const name of user.stream(names, 'all')) sum += Number(await user.call(echo, name));
      expect(sum).toBe(300);
    }));

  test('lends its place to a third agent after 5 s, in each of twenty streams', () =>
    testMesh(async ({ user, start }) => {
      const lookUp = echo.handle((text, self) => self.call(price, text));
      const report = work.handle(async (_, self) => {
        let sum = 0;
        for (const page of numbers(20)) {
          for await (const name of self.stream(names, page)) {
            if (name === '1') sum += Number(await self.call(echo, name));
          }
        }
        return String(sum);
      });
      await start(
        shop,
        defineAgent({ name: 'broker', skills: [lookUp] }),
        defineAgent({ name: 'reporter', skills: [report] }),
      );
      await expect(user.call(work, 'all', { timeoutMs: 20 * 4_900 })).rejects.toThrow('AMP-1505');
      expect(await user.call(work, 'all', { timeoutMs: 20 * 7_000 })).toBe('60');
    }));
});

describe('a voter that stops', () => {
  const question = { question: 'Go?', options: ['yes', 'no'] } as const;
  const createVoter = (name: string, ballot: string, thinkMs = 0) =>
    defineAgent({ name, onBallot: (_, self) => self.sleep(thinkMs).then(() => ballot) });

  test('finishes the deciding ballot that it has begun', () =>
    testMesh(async ({ user, start, sleep }) => {
      const voters = await start(
        createVoter('a', 'yes', 8_000),
        createVoter('b', 'yes'),
        createVoter('c', 'no'),
      );
      const vote = user.decide({ ...question, voters });
      await sleep(2_000);
      await voters[0].stop();
      expect((await vote).outcome).toBe('yes');
    }));

  test.for([0, 1_000])('keeps its time limit of %i ms while the vote awaits other voters', (limitMs) =>
    testMesh(async ({ user, startOn, freeze, sleep }) => {
      const [voter] = await startOn(1, createVoter('a', 'yes'));
      const absent = await startOn(2, createVoter('b', 'yes'), createVoter('c', 'yes'));
      const frozen = freeze(2);
      const vote = user.decide({ ...question, voters: [voter, ...absent] }).catch(() => undefined);
      await sleep(500);

      const stoppedAt = Date.now();
      await voter.stop(limitMs);
      expect(Date.now() - stoppedAt).toBeLessThan(limitMs + 500);
      await Promise.all([frozen, vote]);
    }),
  );
});

describe.for(['gossip', 'dht'] as const)(
  'with the %s index, a part that has failed at one bidder',
  (index) => {
    const broken = defineAgent({
      name: 'broken',
      onBid: () => 1,
      skills: [
        solve.handle(async (_, self): Promise<string> => {
          await self.sleep(2_000);
          throw new Error('out of memory');
        }),
      ],
    });
    const createSolver = (version: string) =>
      defineAgent({
        name: 'solver',
        concurrency: 1,
        onBid: () => 0.3,
        skills: [
          solve.handle(() => version),
          work.handle((text, self) => self.sleep(10_000).then(() => text)),
        ],
      });
    const one = { goal: 'Solve', parts: { one: solve.with('1') } };

    test.for([500, 1_950, 4_000])('is done by a busy agent that is upgraded after %i ms', (afterMs) =>
      testMesh({ index }, async ({ user, start, deploy, sleep }) => {
        await start(broken);
        const deployment = await deploy(createSolver('old'), { replicas: [1] });
        const busy = user.call(work, 'long');
        await sleep(500);

        const upgraded = sleep(afterMs).then(() => deployment.upgrade(createSolver('new')));
        const [team] = await Promise.all([user.formCoalition(one), busy, upgraded]);
        expect(team.workers.one).toBe('solver');
      }),
    );

    test('is done by an idle agent that is upgraded meanwhile', () =>
      testMesh({ index }, async ({ user, start, deploy, sleep }) => {
        await start(broken);
        const deployment = await deploy(createSolver('old'), { replicas: [1, 2] });

        const upgraded = sleep(700).then(() => deployment.upgrade(createSolver('new')));
        const [team] = await Promise.all([user.formCoalition(one), upgraded]);
        expect(team.workers.one).toBe('solver');
      }));

    test.for(['crash', 'freeze'] as const)('waits for the sound replica of that bidder after a %s', (fault) =>
      testMesh({ index }, async (mesh) => {
        let brokenDid = '';
        const handler = solve.handle(async (_, self) => {
          await self.sleep(2_000);
          if (self.did === brokenDid) throw new Error('the disk is full');
          return 'solved';
        });
        const onBid = (_: unknown, self: Self) => (self.did === brokenDid ? 1 : 0.3);
        const solver = defineAgent({ name: 'solver', onBid, skills: [handler] });
        const { replicas } = await mesh.deploy(solver, { replicas: [1, 2] });
        brokenDid = replicas[0]!.did;

        async function disturb(): Promise<void> {
          await mesh.sleep(1_000);
          await mesh[fault](2);
          await mesh.sleep(5_000);
          await (fault === 'crash' ? mesh.restart(2) : mesh.thaw(2));
        }
        const [team] = await Promise.all([mesh.user.formCoalition(one), disturb()]);
        expect(team.results.one).toBe('solved');
      }),
    );
  },
);

describe('calls that are made without waiting', () => {
  const padded = (at: number, bytes: number) => String(at).padEnd(bytes);

  const alternate = (sizes: readonly number[]) =>
    testMesh(async ({ user, startOn }) => {
      const started: number[] = [];
      const handler = work.handle((text) => String(started.push(Number(text))), { concurrency: 1 });
      await startOn(1, defineAgent({ name: 'log', skills: [handler] }));
      await user.call(work, '0');

      await Promise.all(range(40).map((at) => user.call(work, padded(at + 1, sizes[at % 2]!))));
      return started;
    });

  test.for([
    [900, 1_100],
    [3_900, 4_300],
    [7_500, 8_500],
    [60_000, 70_000],
  ])('start in their order if they have %i or %i bytes', async (sizes) =>
    expect(await alternate(sizes)).toEqual(range(41)),
  );
  test('each start once, but in another order, if only some have more than 16 KiB', async () => {
    const started = await alternate([15_000, 17_000]);
    expect(started).not.toEqual(range(41));
    expect(started.toSorted((a, b) => a - b)).toEqual(range(41));
  });

  test('keep their order on one key if their sizes differ', () =>
    testMesh(async ({ user, startOn }) => {
      const state = { name: 'upload', initial: { count: 0 } };
      const append = defineSkill({ name: 'append', description: 'Appends a chunk', state });
      const handler = append.handle((_, __, { state }) => String(state.count++));
      await startOn(1, defineAgent({ name: 'store', skills: [handler] }));

      const chunks = range(24).map((at) => padded(at, at % 2 === 0 ? 10_000 : 1));
      const counts = await Promise.all(chunks.map((chunk) => user.call(append, chunk, { key: 'a' })));
      expect(counts).toEqual(numbers(24));
    }));

  test('let a long call through a steady flow of short ones', () =>
    testMesh(async ({ user, startOn }) => {
      await startOn(1, echoer);
      let isDone = false;
      const flows = range(12).map(async () => {
        while (!isDone) await user.call(echo, 'ping');
      });

      const reply = await user.call(echo, padded(1, 500_000), { timeoutMs: 3_000 }).finally(() => {
        isDone = true;
      });
      await Promise.all(flows);
      expect(reply).toHaveLength(500_000);
    }));
});

test.for([1, 501, 1_100])('a purge right after the last of %i results deletes all of them', (count) =>
  testMesh({ nodes: 1 }, async ({ user }) => {
    const queue = user.agent.queue<string, string>('mails');
    queue.serve((task) => task.value, { concurrency: 64 });
    await Promise.all(numbers(count).map(async (text) => queue.result(await queue.add(text))));

    expect(await queue.clear('done')).toBe(count);
  }),
);
