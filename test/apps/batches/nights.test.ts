/** What happens to batches that nobody watches: schedules, retention, a full store and a restore. Time is virtual. */
import { expect, test } from 'vitest';
import { openRuns } from '../../../client.ts';
import { keeperBuckets, restoreMarker } from '../../../protocol/raft/index.ts';
import { pass } from '../../harness/flow-mesh.ts';
import { type BatchWorld, inBatchWorld } from './batch-world.ts';

const dayMs = 86_400_000;
const missing = { code: 'AMP-2002' };
const inputsOf = (count: number) => Array.from({ length: count }, (_, at) => ({ id: at + 1 }));
const listRunRows = (world: BatchWorld) => world.listRows().filter((key) => /^[^q].*@flows\//.test(key));

async function passWhileDown(world: BatchWorld, ms: number): Promise<void> {
  world.kill(0);
  world.skip(ms);
  await world.boot(0);
  await pass(10_000);
}

test.each([
  ['budget', (world: BatchWorld) => (world.behave = (id, self) => self.llm(`${id}`)), { calls: 1 }],
  ['failures', (world: BatchWorld) => (world.behave = () => Promise.reject(new Error('down'))), undefined],
] as const)(
  'a scheduled batch that has paused for its %s ends when the next is due',
  (_cause, spoil, budget) =>
    inBatchWorld('safe', async (world) => {
      await world.startWorker();
      const runs = openRuns(await world.join('keeper'));
      spoil(world);
      await runs.startBatch('double', inputsOf(50), { name: 'nightly', cron: '*/2 * * * *', budget });
      await pass(150_000);
      const [first] = await runs.list(['batch']);
      expect(first!.state).toBe('paused');

      // The first batch probes once more, while the fault still lasts.
      await pass(80_000);
      world.behave = () => undefined;
      await pass(30_000);
      expect(await runs.list(['batch', 'schedule'])).toMatchObject([
        { kind: 'schedule', note: expect.not.stringContaining('skipped') },
        { state: 'done' },
        { id: first!.id, state: 'cancelled', note: expect.stringContaining('when the next was due') },
      ]);
    }),
);

test.each(['unsafe', 'stateful'] as const)('a schedule for a %s skill needs force', (kind) =>
  inBatchWorld(kind, async (world) => {
    await world.startWorker();
    const runs = openRuns(await world.join('keeper'));
    const terms = { name: 'mails', cron: '0 2 * * *' };

    await expect(runs.startBatch('double', inputsOf(1), terms)).rejects.toMatchObject({ code: 'AMP-1502' });
    expect(await runs.list()).toEqual([]);
    await runs.startBatch('double', inputsOf(1), { ...terms, force: true });
    expect(await runs.list()).toMatchObject([{ kind: 'schedule' }]);
  }),
);

test('a named batch stays until it is deleted, and then leaves no row', () =>
  inBatchWorld('unsafe', async (world) => {
    world.behave = (id) => (id === 3 ? Promise.reject(new Error('no such street')) : undefined);
    await world.startWorker();
    const named = (await world.follow(await world.start(3, { name: 'c0ffee42' }))).id;
    const unnamed = (await world.follow(await world.start(1))).id;

    for (const days of [8, 400]) await passWhileDown(world, days * dayMs);
    await expect(world.show(unnamed)).rejects.toMatchObject(missing);
    expect(await world.runs.list()).toMatchObject([{ id: named }]);
    await world.startWorker();
    expect(await world.start(3, { name: 'c0ffee42' })).toBe(named);

    world.behave = () => undefined;
    await world.runs.retry('c0ffee42');
    await world.follow(named);
    expect((await world.results(named)).map(({ output }) => output)).toEqual(
      [2, 4, 6].map((twice) => ({ twice })),
    );
    expect(world.begun).toEqual([1, 2, 3, 1, 3]);

    await passWhileDown(world, 8 * dayMs);
    await world.runs.delete('c0ffee42');
    await pass(1_000);
    expect(listRunRows(world)).toEqual([]);

    await world.startWorker();
    expect(await world.follow(await world.start(2, { name: 'c0ffee42' }))).toMatchObject({
      counts: { done: 2 },
    });
    expect(world.begun.slice(5)).toEqual([1, 2]);
  }));

test('of the batches of 0.13.0, those stay whose id has a chosen name', () =>
  inBatchWorld('safe', async (world) => {
    const ids = ['night:AbCd1234', '3fa85f64:AbCd1234', 'night:AbCd1234:2026-01-01T02:00:00.000Z'];
    const value = { format: 2, skill: 'double', environment: '', count: 1, concurrency: 1 };
    for (const id of ids) {
      await world.owner.queue('@flows').add(value, { id, stage: 'batch' } as never);
      await world.runs.cancel(id);
      await world.follow(id);
    }

    await passWhileDown(world, 8 * dayMs);
    expect(await world.runs.list()).toMatchObject([{ id: ids[0] }]);
  }));

test('only a batch that has ended is deleted, by its owner or by an operator who gives its id', () =>
  inBatchWorld('safe', async (world) => {
    world.behave = () => pass(5_000);
    await world.startWorker();
    const id = await world.start(1, { name: 'night' });
    await expect(world.runs.delete('night')).rejects.toMatchObject({ code: 'AMP-2004' });
    await world.follow(id);

    const stranger = await world.join('stranger');
    await expect(openRuns(stranger).delete(id)).rejects.toMatchObject(missing);
    await stranger.queue('@flows').remove([id]);
    const operator = openRuns(await world.join('keeper'));
    await expect(operator.delete('night')).rejects.toMatchObject(missing);
    expect(await world.results(id)).toHaveLength(1);

    await operator.delete(id);
    await expect(world.show(id)).rejects.toMatchObject(missing);

    await world.hire('sums numbers');
    const flow = await world.run({ steps: { sum: { ask: 'Add', who: 'sums numbers' } } });
    await expect(world.runs.delete(flow.id)).rejects.toMatchObject({ code: 'AMP-1502' });
    expect(await world.owner.queue('@flows').remove([flow.id])).toEqual([flow.id]);
  }));

test('sixty nights of a schedule leave the store no larger than the first ten did', () =>
  inBatchWorld(
    'safe',
    async (world) => {
      let night = 0;
      // Every third night needs more than its budget.
      world.behave = async (id, self) => {
        await self.llm(`${id}`);
        if (night % 3 === 0) await self.llm(`${id}`);
      };
      world.padding = () => 'x'.repeat(world.begun.length % 5 === 0 ? 70_000 : 0);
      let worker = await world.startWorker();
      const runs = openRuns(await world.join('keeper'));
      await runs.startBatch('double', inputsOf(5), {
        name: 'nightly',
        cron: '0 2 * * *',
        budget: { calls: 6 },
      });

      const sizes: ReturnType<typeof measureStore>[] = [];
      for (night = 1; night <= 60; night += 1) {
        worker.agent.close();
        await passWhileDown(world, new Date().setUTCHours(night === 1 ? 1 : 25, 59, 40, 0) - Date.now());
        worker = await world.startWorker();
        world.begun.length = 0;
        await pass(20_000);

        const [latest] = await runs.list(['batch']);
        expect([night, latest!.state]).toEqual([night, night % 3 === 0 ? 'paused' : 'done']);
        expect(Date.now() - latest!.startedAt).toBeLessThan(20_000);
        sizes.push(measureStore(world));
      }

      const findMost = (nights: typeof sizes, kind: keyof (typeof sizes)[number]) =>
        Math.max(...nights.map((size) => size[kind]));
      const first = sizes.slice(0, 10);
      const later = sizes.slice(10);
      expect(findMost(first, 'fileCount')).toBeGreaterThan(4);
      expect(findMost(later, 'fileCount')).toBeLessThanOrEqual(findMost(first, 'fileCount'));
      expect(findMost(later, 'rowCount')).toBeLessThanOrEqual(findMost(first, 'rowCount'));
      // Counters gain digits.
      expect(findMost(later, 'charCount')).toBeLessThanOrEqual(1.005 * findMost(first, 'charCount'));
    },
    { msMax: 3_600_000 },
  ));

/** The files are those that rows name. `files.system.test.ts` shows that real nodes keep no others. */
function measureStore({ world }: BatchWorld) {
  const rows = world.places[0]!.store!.scan(keeperBuckets.rows, '', '', 100_000);
  return {
    rowCount: rows.length,
    charCount: rows.reduce((sum, { key, value }) => sum + key.length + value.length, 0),
    fileCount: new Set(rows.filter(({ key }) => key.startsWith('f/')).map(({ key }) => key.split('/')[1]))
      .size,
  };
}

/** The node then answers an upload as its store of files does when it is full. */
function refuseUploads(): () => void {
  const { fetch } = globalThis;
  const refusal = {
    ok: false,
    status: 413,
    text: async () => 'The blob does not fit: the disk is nearly full.',
  };
  globalThis.fetch = async (url, init) => (init?.method === 'PUT' ? (refusal as Response) : fetch(url, init));
  return () => (globalThis.fetch = fetch);
}

test.each(['safe', 'unsafe'] as const)(
  'a full store pauses a batch of a %s skill, which loses nothing',
  (kind) =>
    inBatchWorld(kind, async (world) => {
      world.padding = () => 'x'.repeat(70_000);
      await world.startWorker();
      const large = (await world.follow(await world.start(30, { name: 'large' }))).id;
      const foreign = openRuns(await world.join('stranger'));
      await foreign.follow(await foreign.startBatch('double', inputsOf(40), { name: 'secret' }));

      world.begun.length = 0;
      const id = await world.start(20, { concurrency: 4 });
      const makeRoom = refuseUploads();
      await pass(120_000);
      await world.runs.retry(id);
      await pass(5_000);

      const run = await world.show(id);
      expect(run).toMatchObject({ state: 'paused', batch: { pause: { cause: 'store' } } });
      expect(run.note).toContain(`The largest runs: ${large} (2.0 MiB)`);
      expect(run.note).not.toContain('secret');
      expect(await world.runs.list()).toContainEqual(
        expect.objectContaining({ id, note: expect.stringContaining(large) }),
      );
      expect(world.begun).toHaveLength(4);

      makeRoom();
      expect((await world.follow(id)).state).toBe('done');
      expect(world.begun).toHaveLength(20);
    }),
);

test('a cancellation gives up the outputs that find no room, and a retry does not repeat their effects', () =>
  inBatchWorld('unsafe', async (world) => {
    world.padding = () => 'x'.repeat(70_000);
    await world.startWorker();
    const id = await world.start(6, { concurrency: 2 });
    const makeRoom = refuseUploads();
    await pass(10_000);
    await world.runs.cancel(id);
    expect(await world.follow(id)).toMatchObject({ state: 'cancelled', counts: { unknown: 2, waiting: 4 } });

    makeRoom();
    const left: number[] = [];
    await world.runs.retry(id, { onUnknown: (count) => left.push(count) });
    expect((await world.follow(id)).counts).toMatchObject({ unknown: 2, done: 4 });
    expect(left).toEqual([2]);
    expect(world.begun).toHaveLength(6);
  }));

function backUp({ world }: BatchWorld) {
  const { store } = world.places[0]!;
  return Object.values(keeperBuckets).flatMap((bucket) =>
    store!.scan(bucket, '', '', 1e6).map((row) => ({ bucket, ...row })),
  );
}

async function restore(world: BatchWorld, backup: ReturnType<typeof backUp>): Promise<void> {
  const deletions = backUp(world).map((row) => ({ ...row, value: null }));
  world.kill(0);
  const store = world.world.places[0]!.disk.open();
  store.commit([...deletions, ...backup, restoreMarker('monday')]);
  store.close();
  await world.boot(0);
  await pass(60_000);
}

test.each(['safe', 'unsafe', 'stateful'] as const)(
  'after a restore, only a batch with effects waits (%s)',
  (kind) =>
    inBatchWorld(kind, async (world) => {
      world.behave = () => pass(1_000);
      await world.startWorker();
      const id = await world.start(20, { concurrency: 2 });
      await pass(4_500);
      const backup = backUp(world);
      // Its worker has seen a later attempt than the backup has.
      await world.runs.retry(id);
      await world.follow(id);

      await restore(world, backup);
      if (kind === 'safe') return expect((await world.follow(id)).state).toBe('done');

      expect((await world.follow(id)).batch.pause).toMatchObject({ cause: 'restore', untilAt: undefined });
      await expect(world.runs.retry(id)).rejects.toMatchObject({ code: 'AMP-2004' });
      // A stored call that was running in the backup is a durable run, and continues as such.
      expect(world.begun.length - 20).toBeLessThanOrEqual(kind === 'stateful' ? 2 : 0);

      await world.runs.retry(id, { force: true });
      expect((await world.follow(id)).state).toBe('done');
      expect((await world.follow(await world.start(2))).state).toBe('done');
    }),
);

test('after a restore, the batch that a schedule seems to have missed waits too', () =>
  inBatchWorld('unsafe', async (world) => {
    await world.startWorker();
    const runs = openRuns(await world.join('keeper'));
    await runs.startBatch('double', inputsOf(2), { name: 'mails', cron: '2 * * * *', force: true });
    await pass(5_000);
    const backup = backUp(world);
    await pass(150_000);

    await restore(world, backup);
    expect(await runs.list(['batch'])).toMatchObject([{ state: 'paused' }]);
    expect(world.begun).toEqual([1, 2]);
  }));
