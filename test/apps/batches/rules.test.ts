/** The rules of a batch, each in a small mesh. Time is virtual. */

import { expect, test } from 'vitest';
import { findPauseMs } from '../../../apps/batches/carry-batch.ts';
import { createAgentKey, openRuns } from '../../../client.ts';
import { markCause } from '../../../protocol/calls/index.ts';
import { keeperBuckets } from '../../../protocol/raft/index.ts';
import { pass } from '../../harness/flow-mesh.ts';
import { inBatchWorld, skillKinds } from './batch-world.ts';

const range = (first: number, last: number) =>
  Array.from({ length: last - first + 1 }, (_, at) => first + at);
const numbersOf = (inputs: readonly { readonly number: number }[]) => inputs.map(({ number }) => number);

test.each(skillKinds)('a retry of a %s skill runs only what has failed, and adds up the bills', (kind) =>
  inBatchWorld(kind, async (world) => {
    const broken = new Set([3, 7]);
    world.behave = async (id, self) => {
      await self.llm(`${id}`);
      if (broken.has(id)) throw new RangeError('no such street');
    };
    await world.startWorker();
    const id = await world.start(10);

    const first = await world.follow(id);
    expect(first).toMatchObject({ state: 'failed', counts: { done: 8, failed: 2 } });
    expect(first.batch.errors).toEqual([{ error: 'RangeError: no such street', count: 2, first: 3 }]);
    expect(numbersOf(await world.results(id, { states: ['failed'] }))).toEqual([3, 7]);

    broken.clear();
    world.begun.length = 0;
    await world.runs.retry(id);
    const second = await world.follow(id);
    expect(world.begun.sort()).toEqual([3, 7]);
    expect(second.state).toBe('done');
    expect(second.batch.bill?.byAgent.doubler?.calls).toBe(world.prompts.length);
    expect((await world.results(id, { after: 6 }))[0]).toMatchObject({
      number: 7,
      tries: 2,
      output: { twice: 14 },
    });
  }),
);

test('a spent budget pauses between inputs, and a retry without a budget keeps the raised one', () =>
  inBatchWorld('unsafe', async (world) => {
    world.behave = (id, self) => self.llm(`${id}`).then(() => self.llm(`${id}`));
    await world.startWorker();
    const id = await world.start(30, { budget: { calls: 21 } });

    const paused = await world.follow(id);
    expect(paused).toMatchObject({ state: 'paused', counts: { done: 10, waiting: 20, failed: 0 } });
    expect(paused.batch.pause).toMatchObject({ cause: 'budget', untilAt: undefined });

    await expect(world.runs.retry(id, { budget: { calls: 20 } })).rejects.toThrow(
      'has spent calls=20 already',
    );
    await world.runs.retry(id, { budget: { calls: 40 } });
    await world.runs.retry(id);
    expect((await world.follow(id)).counts).toMatchObject({ done: 20, waiting: 10 });
    expect(world.prompts).toHaveLength(40);
  }));

test.each(skillKinds)('without a worker, a batch of a %s skill says so, and loses no input', (kind) =>
  inBatchWorld(kind, async (world) => {
    const worker = await world.startWorker();
    world.behave = () => pass(1_000);
    const id = await world.start(12, { concurrency: 2 });
    await pass(2_500);
    await worker.stop();
    // The calls first wait for a worker, and then pass their deadline.
    for (const ms of [45_000, 655_000]) {
      await pass(ms);
      expect(await world.show(id)).toMatchObject({ state: 'paused', batch: { pause: { cause: 'worker' } } });
    }

    await world.startWorker();
    expect((await world.follow(id)).state).toBe('done');
    expect(world.begun.sort((a, b) => a - b)).toEqual(range(1, 12));
  }),
);

test.each([
  ['safe', { done: 60, failed: 0 }],
  ['unsafe', { done: 39, failed: 21 }],
] as const)(
  'twenty failures in a row pause a batch of a %s skill, which continues by itself',
  (kind, counts) =>
    inBatchWorld(kind, async (world) => {
      world.behave = () => Promise.reject(new Error('the database is down'));
      await world.startWorker();
      const id = await world.start(60, { concurrency: 1 });

      expect((await world.follow(id)).batch.pause).toMatchObject({
        cause: 'failures',
        reason: 'the database is down',
      });
      expect(world.begun).toEqual(range(1, 20));
      // One input from elsewhere probes after a minute, and the next pause is twice as long.
      await pass(150_000);
      expect(world.begun).toEqual([...range(1, 20), 45]);

      world.behave = () => undefined;
      await pass(40_000);
      expect((await world.follow(id)).counts).toMatchObject(counts);
    }),
);

test('an input waits once for a model that no machine shares', () =>
  inBatchWorld('safe', async (world) => {
    const absent = markCause(new Error('The model "tiny" is missing.'), { fault: 'service' });
    world.behave = () => Promise.reject(absent);
    await world.startWorker();
    const id = await world.start(5);
    await pass(5_000);
    expect(await world.show(id)).toMatchObject({ state: 'paused', counts: { failed: 0 } });

    world.behave = (number) => (number === 3 ? Promise.reject(absent) : undefined);
    await pass(90_000);
    expect((await world.follow(id)).counts).toMatchObject({ done: 4, failed: 1 });
  }));

test.each([
  { handlerMs: 500, recordedCount: 4 },
  { handlerMs: 1_500, recordedCount: 20 },
])(
  'among distant nodes, $recordedCount of 20 inputs that take $handlerMs ms get a record before their call',
  ({ handlerMs, recordedCount }) =>
    inBatchWorld(
      'safe',
      async (world) => {
        world.behave = () => pass(handlerMs);
        await world.startWorker();
        await pass(30_000);
        await world.follow(await world.start(20, { concurrency: 4 }));

        const entries = world.world.places[0]!.store!.scan(keeperBuckets.entries, '', '', 100_000);
        const log = entries.map(({ value }) => String(value)).join();
        expect(log.match(/"open":\{"name"/g)).toHaveLength(recordedCount);
      },
      { nodeCount: 3, roundTripMs: 600 },
    ),
);

test('inputs that always fail do not keep a batch from its end', () =>
  inBatchWorld('safe', async (world) => {
    world.behave = (id) => (id <= 20 ? Promise.reject(new Error('bad')) : undefined);
    await world.startWorker();
    const id = await world.start(25, { concurrency: 1 });
    await pass(90_000);
    expect(await world.follow(id)).toMatchObject({ state: 'failed', counts: { done: 5, failed: 20 } });

    await world.runs.retry(id);
    expect(await world.follow(id)).toMatchObject({ state: 'failed', counts: { done: 5, failed: 20 } });
  }));

test.each([
  ['safe', { done: 8, failed: 0 }],
  ['unsafe', { done: 6, failed: 2 }],
] as const)("a model's spent budget pauses a batch of a %s skill until its reset", (kind, counts) =>
  inBatchWorld(kind, async (world) => {
    world.behave = (id, self) => self.llm(`${id}`);
    const resetsAt = new Date().setUTCHours(24, 0, 0, 0);
    world.refusal = markCause(new Error('No.'), { fault: 'account', resetsAt });
    await world.startWorker();
    const id = await world.start(8, { concurrency: 2 });

    const { pause } = (await world.follow(id)).batch;
    expect(pause?.cause).toBe('model');
    expect(new Date(pause!.untilAt!).toISOString()).toMatch(/T00:00:3/);

    world.refusal = undefined;
    world.kill(0);
    world.skip(pause!.untilAt! - Date.now());
    await world.boot(0);
    await world.startWorker();
    await pass(60_000);
    expect((await world.follow(id)).counts).toMatchObject(counts);
  }),
);

test.each(skillKinds)('a cancelled batch of a %s skill keeps its results, and can continue', (kind) =>
  inBatchWorld(kind, async (world) => {
    world.behave = (_, self) => self.sleep(4_000);
    await world.startWorker();
    const id = await world.start(9, { concurrency: 3 });
    await pass(5_000);
    await world.runs.cancel(id);

    // A call that may have a side effect is not interrupted.
    const done = kind === 'unsafe' ? 6 : 3;
    expect(await world.follow(id)).toMatchObject({ state: 'cancelled', counts: { done, waiting: 9 - done } });
    await world.runs.retry(id);
    expect((await world.follow(id)).state).toBe('done');
    expect(world.begun).toHaveLength(kind === 'unsafe' ? 9 : 12);
  }),
);

test('calls that wait for a person leave their places to the next inputs', () =>
  inBatchWorld('stateful', async (world) => {
    world.behave = (id, self) => self.approval(`Pay ${id}?`);
    await world.startWorker();
    const id = await world.start(7, { concurrency: 2, budget: { calls: 100 } });
    await pass(20_000);

    expect(new Set(world.begun)).toEqual(new Set(range(1, 7)));
    expect((await world.show(id)).counts).toMatchObject({ running: 7 });
  }));

test('a name starts one batch, and refuses other inputs', () =>
  inBatchWorld('unsafe', async (world) => {
    await world.startWorker();
    const id = await world.start(3, { name: 'night' });
    expect(await world.start(3, { name: 'night' })).toBe(id);
    await expect(world.start(4, { name: 'night' })).rejects.toMatchObject({ code: 'AMP-2004' });

    expect(await world.follow('night')).toMatchObject({ id, state: 'done' });
    expect(world.begun).toEqual([1, 2, 3]);
    await expect(world.runs.cancel('nigh')).rejects.toMatchObject({ code: 'AMP-2002' });
    expect(await world.flows.list()).toEqual([]);
  }));

test('a bad input, or one too many, starts nothing', () =>
  inBatchWorld('safe', async (world) => {
    await world.startWorker();
    const start = (inputs: unknown[]) => world.runs.startBatch('double', inputs);

    await expect(start([{ id: 1 }, { id: 'two' }])).rejects.toThrow(/Input 2 .*\(id is "two"/);
    await expect(start([])).rejects.toMatchObject({ code: 'AMP-1502' });
    await expect(start(Array(100_001).fill({ id: 1 }))).rejects.toMatchObject({ code: 'AMP-1502' });
    expect(await world.runs.list()).toEqual([]);
  }));

test("nobody else can list, read, cancel or retry a person's batch, and each has their own names", () =>
  inBatchWorld('safe', async (world) => {
    world.behave = () => Promise.reject(new Error('bad'));
    await world.startWorker();
    const id = await world.start(2, { name: 'night' });
    await world.follow(id);
    const stranger = await world.join('stranger');
    const other = openRuns(stranger, { owner: await createAgentKey() });

    expect(await other.list()).toEqual([]);
    const missing = { code: 'AMP-2002' };
    for (const act of [other.show, other.cancel, other.retry]) {
      await expect(act(id)).rejects.toMatchObject(missing);
    }
    for (const said of [
      { do: 'history', with: { id } },
      { do: 'tell', with: { id, about: 'retry', text: '' } },
    ]) {
      await expect(stranger.askNode({ type: 'queue', queue: '@flows', ...said })).rejects.toMatchObject(
        missing,
      );
    }
    expect(await other.startBatch('double', [{ id: 5 }], { name: 'night' })).not.toBe(id);
  }));

test('a schedule starts a new batch with a new budget each time, and skips a time while one is open', () =>
  inBatchWorld('unsafe', async (world) => {
    world.behave = (id, self) => self.llm(`${id}`).then(() => pass(world.begun.length === 1 ? 70_000 : 0));
    await world.startWorker();
    const runs = openRuns(await world.join('keeper'));
    const id = await runs.startBatch('double', [{ id: 1 }], {
      name: 'often',
      cron: '* * * * *',
      force: true,
      budget: { calls: 1 },
    });
    await pass(250_000);

    expect((await runs.list(['batch'])).map(({ state }) => state)).toEqual(['done', 'done', 'done']);
    expect(await runs.show(id)).toMatchObject({ kind: 'schedule', schedule: { skippedCount: 1 } });
    await runs.cancel('often');
    await pass(120_000);
    expect(world.prompts).toHaveLength(3);
  }));

test('two batches are compared by their inputs, wherever those stand', () =>
  inBatchWorld('safe', async (world) => {
    await world.startWorker();
    const first = (await world.follow(await world.start(4))).id;
    world.behave = (id) => (id === 2 ? Promise.reject(new Error('bad')) : undefined);
    const second = (
      await world.follow(await world.runs.startBatch('double', [{ id: 3 }, { id: 2 }, { id: 9 }]))
    ).id;

    expect(await world.runs.compare(first, second)).toMatchObject({
      sameCount: 1,
      unmatchedCount: 3,
      changed: [{ first: { number: 2, state: 'done' }, second: { number: 2, state: 'failed' } }],
    });
  }));

test('a batch reuses each done result once, and pays only for the other inputs', () =>
  inBatchWorld('safe', async (world) => {
    await world.startWorker();
    world.behave = (id, self) => (id === 2 ? Promise.reject(new Error('bad')) : self.llm(`ask ${id}`));
    const first = (await world.follow(await world.start(3))).id;
    const { ms, bill } = (await world.results(first))[0]!;
    world.behave = (id, self) => self.llm(`ask ${id}`);
    world.begun.length = 0;

    const second = await world.follow(
      await world.start(4, { reuse: first, repeat: 2, budget: { calls: 20 } }),
    );
    expect(second).toMatchObject({ state: 'done', batch: { count: 8, reusedCount: 2, bill: { calls: 6 } } });
    expect(world.begun.toSorted()).toEqual([1, 2, 2, 3, 4, 4]);
    const results = await world.results(second.id);
    expect(results.map(({ sample }) => sample)).toEqual([1, 2, 1, 2, 1, 2, 1, 2]);
    expect(results[0]).toMatchObject({ output: { twice: 2 }, tries: 0, ms, reused: { from: first, bill } });

    const third = await world.follow(await world.start(4, { reuse: second.id }));
    expect(third).toMatchObject({ state: 'done', batch: { reusedCount: 4 } });
    expect(world.begun).toHaveLength(6);
    expect((await world.results(third.id))[0]!.reused).toEqual({ from: first, bill });
  }));

test('a batch and the history of a call last seven days, and then leave no row', () =>
  inBatchWorld('stateful', async (world) => {
    world.behave = (id, self) => self.step('look', () => `seen ${id}`);
    await world.startWorker();
    const id = (await world.follow(await world.start(3))).id;
    const { call } = (await world.results(id))[0]!;

    async function passDays(days: number): Promise<void> {
      world.kill(0);
      world.skip(days * 86_400_000);
      await world.boot(0);
      await pass(10_000);
    }
    await passDays(6.9);
    expect(await world.results(id)).toHaveLength(3);
    const operator = openRuns(await world.join('keeper'));
    expect(await operator.show(call!)).toMatchObject({ call: { steps: [{ name: 'look', text: 'seen 1' }] } });
    expect(await operator.list(['call'])).toEqual([]);

    await passDays(0.2);
    await expect(world.show(id)).rejects.toMatchObject({ code: 'AMP-2002' });
    expect(world.listRows().filter((key) => /records@|steps@|\/recent\//.test(key))).toEqual([]);
  }));

test.each([
  [{ cause: 'failures', count: 1 }, 60_000],
  [{ cause: 'failures', count: 3 }, 240_000],
  [{ cause: 'failures', count: 40 }, 3_600_000],
  [{ cause: 'model', count: 1, resetsAt: Date.parse('2027-01-09T00:00Z') }, 3_630_000],
  [{ cause: 'model', count: 2 }, 120_000],
  [{ cause: 'service', count: 1 }, 10_000],
  [{ cause: 'service', count: 9 }, 120_000],
  [{ cause: 'worker', count: 9 }, 15_000],
] as const)('an hour before midnight, the pause %j lasts %i ms', (pause, ms) => {
  expect(findPauseMs({ ...pause, reason: '' }, Date.parse('2027-01-08T23:00Z'))).toBe(ms);
});
