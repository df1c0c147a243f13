/** Suspended runs, and the places and votes of handlers that call other agents. */
import { connectAgent, type Did, defineAgent, defineSkill, type Self } from 'ampmesh';
import { requestTask } from 'ampmesh/client';
import { testMesh } from 'ampmesh/testing';
import { describe, expect, test, vi } from 'vitest';

const minuteMs = 60_000;
const long = { llm: () => 'fine', timeLimitMs: 180 * minuteMs };
const book = defineSkill({ name: 'book', description: 'Books a trip', state: { name: 'trips' } });
const pay = defineSkill({ name: 'pay', description: 'Pays a bill', state: { name: 'bills' } });
const echo = defineSkill({ name: 'echo', description: 'Repeats a text', readOnly: true });
const work = defineSkill({ name: 'work', description: 'Does some work' });
const price = defineSkill({ name: 'price', description: 'Names a price', readOnly: true });
const list = defineSkill({ name: 'list', description: 'Lists numbers', stream: true });

const numbers = (count: number) => Array.from({ length: count }, (_, at) => String(at));
const echoer = defineAgent({ name: 'echoer', skills: [echo.handle((text) => text)] });

const bank = defineAgent({
  name: 'bank',
  skills: [
    pay.handle(async (bill, self) => {
      const { isApproved } = await self.approval(`Pay ${bill}?`);
      if (isApproved) await self.step('pay', () => self.log(`paid ${bill}`));
      return isApproved ? 'paid' : 'declined';
    }),
  ],
});

/** Counts the handlers that are inside `use` at the same time. */
function createPool() {
  let openCount = 0;
  const pool = {
    peak: 0,
    async use(self: Pick<Self, 'sleep'>, ms: number): Promise<string> {
      openCount += 1;
      pool.peak = Math.max(pool.peak, openCount);
      await self.sleep(ms);
      openCount -= 1;
      return 'done';
    },
  };
  return pool;
}

test('a client that keeps the first handler’s `self` fails in a later request', () =>
  testMesh(long, async ({ user, start }) => {
    let kept: Self | undefined;
    const handler = work.handle((text, self) => {
      kept ??= self;
      return kept.llm(text);
    });
    await start(defineAgent({ name: 'writer', skills: [handler] }));

    expect(await user.call(work, 'a')).toBe('fine');
    await expect(user.call(work, 'b')).rejects.toThrow(/belongs to one request/);
  }));

describe('when a suspended run is cancelled', () => {
  const once = { key: 'rent', idempotencyKey: 'may' };

  /** Cancels a run that waits, and then approves the open payment. */
  function cancelThenApprove(
    run: (self: Self) => Promise<string>,
    before: (agency: Self) => unknown = () => undefined,
    after: (agency: Self) => unknown = () => undefined,
  ) {
    return testMesh(long, async ({ user, start, sleep, answer, until, logs }) => {
      const skills = [book.handle((_, self) => run(self))];
      const [agency] = await start(defineAgent({ name: 'agency', skills }), bank);
      const earlier = before(agency);
      await sleep(5_000);

      const cancelled = new AbortController();
      const end = user.call(book, 'Rome', { key: 'ada', signal: cancelled.signal }).catch(() => 'cancelled');
      await sleep(5_000);
      const later = after(agency);
      await sleep(5_000);
      cancelled.abort();
      expect(await end).toBe('cancelled');
      await sleep(20_000);

      await answer('approve');
      await Promise.all([earlier, later]);
      expect(await until(() => logs)).toEqual(['bank: paid rent']);
    });
  }

  test('a call that it has submitted goes on', () =>
    cancelThenApprove(async (self) => {
      await self.submit(pay, 'rent', { key: 'rent' });
      await self.sleep(60 * minuteMs);
      return 'booked';
    }));

  test('a call that it has submitted and then awaited goes on', () =>
    cancelThenApprove(async (self) => {
      await self.submit(pay, 'rent', once);
      return self.call(pay, 'rent', once);
    }));

  test('a call that was submitted elsewhere, and that it only awaits, goes on', () =>
    cancelThenApprove(
      (self) => self.call(pay, 'rent', once),
      (agency) => agency.submit(pay, 'rent', once),
    ));

  test('a call that it began, and that is then submitted elsewhere, goes on', () =>
    cancelThenApprove(
      (self) => self.call(pay, 'rent', once),
      undefined,
      (agency) => agency.submit(pay, 'rent', once),
    ));

  test('a call that a plain caller began and still awaits goes on', () =>
    cancelThenApprove(
      (self) => self.call(pay, 'rent', once),
      (agency) => agency.call(pay, 'rent', once),
    ));

  test('a call that it began, and that a plain caller also awaits, goes on', () =>
    cancelThenApprove(
      (self) => self.call(pay, 'rent', once),
      undefined,
      (agency) => agency.call(pay, 'rent', once),
    ));

  test('a call that another run also awaits goes on', () =>
    cancelThenApprove(
      (self) => self.call(pay, 'rent', once),
      undefined,
      (agency) => agency.call(book, 'Rome', { key: 'bo' }),
    ));

  test('the call of its `undo` is made, and may wait for a person', () =>
    cancelThenApprove(async (self) => {
      await self.step('reserve', () => 'seat', { undo: () => self.call(pay, 'rent', { key: 'rent' }) });
      await self.sleep(60 * minuteMs);
      return 'booked';
    }));
});

test('a run whose deadline passes while it is suspended leaves its submitted call open', () =>
  testMesh(long, async ({ user, start, sleep, answer, until, logs }) => {
    const once = { key: 'rent', idempotencyKey: 'may' };
    const handler = book.handle((_, self) =>
      self.submit(pay, 'rent', once).then(() => self.call(pay, 'rent', once)),
    );
    await start(defineAgent({ name: 'agency', skills: [handler] }), bank);

    await expect(user.call(book, 'Rome', { key: 'ada', timeoutMs: 30_000 })).rejects.toThrow();
    await sleep(20_000);
    await answer('approve');
    expect(await until(() => logs)).toEqual(['bank: paid rent']);
  }));

test('a run that wins a race against its own call leaves that call running', () =>
  testMesh(long, async ({ user, start, answer, until, logs }) => {
    const handler = book.handle((_, self) =>
      Promise.race([self.call(pay, 'rent', { key: 'rent' }), self.sleep(2 * minuteMs).then(() => 'pending')]),
    );
    await start(defineAgent({ name: 'agency', skills: [handler] }), bank);

    expect(await user.call(book, 'Rome', { key: 'ada' })).toBe('pending');
    await answer('approve');
    expect(await until(() => logs)).toEqual(['bank: paid rent']);
  }));

describe.for([
  { account: 'a budget', init: { budget: { calls: 5 } } },
  { account: 'a bill', init: { onUsage: () => undefined } },
])('a run that awaits an approval below $account', ({ init }) => {
  const createAgency = (concurrency = 16) =>
    defineAgent({
      name: 'agency',
      skills: [book.handle((city, self) => self.call(pay, city, { key: city, ...init }), { concurrency })],
    });

  test('outlasts its default deadline, and tells its caller that it waits', () =>
    testMesh({ ...long, nodes: 1 }, async ({ user, start, sleep, answer }) => {
      await start(createAgency(), bank);
      const onWaiting = vi.fn();
      const end = user.call(book, 'Rome', { key: 'ada', onWaiting });

      await sleep(15 * minuteMs);
      expect(onWaiting).toHaveBeenCalled();
      await answer('approve');
      expect(await end).toBe('paid');
    }));

  test('leaves its only place to any number of other keys', () =>
    testMesh({ ...long, nodes: 1 }, async ({ user, start, sleep, answer }) => {
      await start(createAgency(1), bank);
      const ends = Promise.all(numbers(80).map((key) => user.call(book, key, { key })));

      await sleep(3 * minuteMs);
      for (const _ of numbers(80)) await answer('approve');
      expect(new Set(await ends)).toEqual(new Set(['paid']));
    }));

  test('survives many crashes of its replica', () =>
    testMesh({ ...long, nodes: 1 }, async ({ user, start, deploy, sleep, answer, logs }) => {
      await start(bank);
      const deployment = await deploy(createAgency(), { replicas: 1 });
      const end = user.call(book, 'Rome', { key: 'ada' });

      for (const _ of numbers(15)) {
        await sleep(30_000);
        await deployment.crash(deployment.replicas[0]!);
      }
      await answer('approve');
      expect([await end, logs]).toEqual(['paid', ['bank: paid Rome']]);
    }));

  test('delays no stop, and needs no replica until the answer', () =>
    testMesh({ ...long, nodes: 1 }, async ({ user, start, sleep, answer }) => {
      const [agency] = await start(createAgency(), bank);
      const end = user.call(book, 'Rome', { key: 'ada' });
      await sleep(10_000);

      const stoppedAt = Date.now();
      await agency.stop();
      expect(Date.now() - stoppedAt).toBeLessThan(5_000);

      await sleep(20 * minuteMs);
      await start(createAgency());
      await answer('approve');
      expect(await end).toBe('paid');
    }));

  test('delays no upgrade, and continues in the new version', () =>
    testMesh({ ...long, nodes: 1 }, async ({ user, start, deploy, sleep, answer }) => {
      await start(bank);
      const deployment = await deploy(createAgency(), { replicas: 1 });
      const end = user.call(book, 'Rome', { key: 'ada' });
      await sleep(10_000);

      const upgradedAt = Date.now();
      const next = book.handle(
        async (city, self) => `new ${await self.call(pay, city, { key: city, ...init })}`,
      );
      await deployment.upgrade(defineAgent({ name: 'agency', skills: [next] }));
      expect(Date.now() - upgradedAt).toBeLessThan(30_000);

      await answer('approve');
      expect(await end).toBe('new paid');
    }));
});

test('a call with a key that used no LLM has an empty bill, also after a suspension', () =>
  testMesh(long, async ({ user, start, answer, sleep }) => {
    await start(bank);
    const onUsage = vi.fn();
    const end = user.call(pay, 'rent', { key: 'rent', onUsage });
    await sleep(5_000);
    await answer('approve');

    expect(await end).toBe('paid');
    expect(onUsage.mock.calls).toMatchObject([[{ calls: 0, unknown: [] }]]);
  }));

describe('the default limit admits 16 handlers that use a pool', () => {
  const handlers: Record<string, (self: Self, use: () => Promise<string>) => Promise<string>> = {
    'and do nothing else': (_, use) => use(),
    'before a call': (self, use) => use().then(() => self.call(echo, 'a')),
  };

  test.for(Object.keys(handlers))('%s', (kind) =>
    testMesh({ nodes: 1 }, async ({ user, start }) => {
      const pool = createPool();
      const handler = work.handle((_, self) => handlers[kind]!(self, () => pool.use(self, 5_000)));
      await start(echoer, defineAgent({ name: 'worker', skills: [handler] }));

      await Promise.all(numbers(50).map((text) => user.call(work, text)));
      expect(pool.peak).toBe(16);
    }),
  );
});

test('an agent’s written limit of 16 holds for slow handlers that have made a call', () =>
  testMesh({ nodes: 1 }, async ({ user, start }) => {
    const pool = createPool();
    const handler = work.handle((text, self) => self.call(echo, text).then(() => pool.use(self, 5_000)));
    await start(echoer, defineAgent({ name: 'worker', concurrency: 16, skills: [handler] }));

    await Promise.all(numbers(50).map((text) => user.call(work, text)));
    expect(pool.peak).toBe(16);
  }));

test('with `concurrency: 1`, the bodies of stream loops never overlap', () =>
  testMesh({ nodes: 1 }, async ({ user, start }) => {
    const pool = createPool();
    const handler = work.handle(
      async (text, self) => {
        for await (const _ of self.stream(list, text)) await pool.use(self, 2_000);
        return 'read';
      },
      { concurrency: 1 },
    );
    const lister = defineAgent({ name: 'lister', skills: [list.handle(() => numbers(3))] });
    await start(lister, defineAgent({ name: 'reader', skills: [handler] }));

    await Promise.all(numbers(4).map((text) => user.call(work, text)));
    expect(pool.peak).toBe(1);
  }));

describe('with `concurrency: 1`, an agent is called back', () => {
  const quote = defineSkill({ name: 'quote', description: 'Stores a quote', state: { name: 'quotes' } });
  const broker = defineAgent({
    name: 'broker',
    skills: [echo.handle((text, self) => self.call(price, text))],
  });
  const ways: Record<string, (self: Self) => Promise<string>> = {
    directly: (self) => self.call(price, 'tea'),
    'through a third agent': (self) => self.call(echo, 'tea'),
    'by mail': (self) => self.call(price, 'tea', { durable: true }),
    'with a key': (self) => self.call(quote, 'tea', { key: 'tea' }),
    'in a trace of its own': (self) =>
      self.call(echo, 'tea', { traceparent: `00-${'a'.repeat(32)}-${'b'.repeat(16)}-01` }),
    'by a coalition': async (self) =>
      (await self.formCoalition({ goal: 'Price', parts: { tea: price.with('tea') } })).results.tea,
  };

  const shop = defineAgent({
    name: 'shop',
    concurrency: 1,
    skills: [
      price.handle(() => '3'),
      quote.handle(() => '3'),
      list.handle(() => numbers(40)),
      work.handle(async (text, self) => {
        const offers = await self.broadcast(text, { waitMs: 8_000 });
        return offers.find(({ name }) => name === 'listener')?.offer ?? 'no offer';
      }),
    ],
  });

  test.for(Object.keys(ways))('by a listener of its broadcast, %s', (way) =>
    testMesh(async ({ user, start }) => {
      const listener = defineAgent({
        name: 'listener',
        onBroadcast: async (_, self) => ({ offer: await ways[way]!(self), confidence: 1 }),
      });
      await start(shop, broker, listener);
      expect(await user.call(work, 'Who delivers?')).toBe('3');
    }),
  );

  test('by a listener of its broadcast that uses only the lower layer', () =>
    testMesh(async ({ user, start, addresses, sleep }) => {
      await start(shop);
      const listener = await connectAgent({ name: 'listener', nodes: [addresses[0]!] });
      listener.on('message', async ({ type, id, from }) => {
        if (type !== 'broadcast') return;
        const { content } = await requestTask(listener, from as Did, 'tea', { skill: 'price' });
        await listener.send({
          type: 'capability_match',
          to: from,
          parent: id,
          offer: String(content),
          confidence: 1,
        });
      });
      listener.announce({ capability: 'deliver', text: 'Delivers goods' });
      await sleep(2_000);

      expect(await user.call(work, 'Who delivers?')).toBe('3');
      listener.close();
    }));

  test.for([
    { of: 'call', callMs: 2_000, streamMs: 30_000 },
    { of: 'stream', callMs: 30_000, streamMs: 4_000 },
  ])(
    'by a reader that goes through a third agent, within the short deadline of its $of',
    ({ callMs, streamMs }) =>
      testMesh(async ({ user, start }) => {
        await start(shop, broker);
        let sum = 0;
        for await (const item of user.stream(list, 'all', { timeoutMs: streamMs })) {
          sum += Number(await user.call(echo, item, { timeoutMs: callMs }));
        }
        expect(sum).toBe(120);
      }),
  );

  test('for each item by a reader that goes through a third agent', () =>
    testMesh(async ({ user, start }) => {
      const rows = defineSkill({ name: 'rows', description: 'Lists many rows', stream: true });
      const skills = [price.handle(() => '3'), rows.handle(() => numbers(300))];
      await start(defineAgent({ name: 'shop', concurrency: 1, skills }), broker);

      let count = 0;
      for await (const row of user.stream(rows, 'all')) count += Number(await user.call(echo, row));
      expect(count).toBe(900);
    }));

  test.for(Object.keys(ways))('by the reader of its stream, %s', (way) =>
    testMesh(async ({ user, start }) => {
      await start(shop, broker);
      const prices: string[] = [];
      for await (const item of user.stream(list, 'all')) {
        if (item === '1') prices.push(await ways[way]!(user));
      }
      expect(prices).toEqual(['3']);
    }),
  );
});

describe('a vote', () => {
  const question = { question: 'Go?', options: ['yes', 'no'] } as const;
  const createVoter = (name: string, ballot: string, thinkMs = 0) =>
    defineAgent({ name, onBallot: (_, self) => self.sleep(thinkMs).then(() => ballot) });

  test('counts the requester’s slow ballot if it decides', () =>
    testMesh(async ({ start }) => {
      const [chair] = await start(
        createVoter('chair', 'yes', 20_000),
        createVoter('a', 'yes'),
        createVoter('b', 'no'),
      );
      const { outcome, ballots } = await chair.decide({ ...question, voters: ['chair', 'a', 'b'] });
      expect([outcome, ballots.chair]).toEqual(['yes', ['yes']]);
    }));

  test('gets no ballot from a voter after its `onStop`', () =>
    testMesh(async ({ user, start, sleep, logs }) => {
      const leaving = defineAgent({
        name: 'leaving',
        onBallot(_, self) {
          self.log('votes');
          return 'yes';
        },
        onStop(self) {
          self.log('closes');
          return new Promise((resolve) => setTimeout(resolve, 5_000));
        },
      });
      const voters = await start(leaving, createVoter('a', 'yes'), createVoter('b', 'yes'));

      const stopped = voters[0].stop();
      await sleep(500);
      expect((await user.decide({ ...question, voters })).outcome).toBe('yes');
      await stopped;
      expect(logs).toEqual(['leaving: closes']);
    }));
});

test('calls during the upgrade of idle replicas each run once', () =>
  testMesh(async ({ user, deploy, sleep }) => {
    const runs: string[] = [];
    const worker = defineAgent({ name: 'worker', skills: [work.handle((text) => String(runs.push(text)))] });
    const deployment = await deploy(worker, { replicas: 2 });

    const upgraded = deployment.upgrade(worker);
    for (const text of numbers(150)) {
      await user.call(work, text);
      await sleep(30);
    }
    await upgraded;
    expect(runs).toEqual(numbers(150));
  }));
