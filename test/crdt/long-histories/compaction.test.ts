/** One short history for each rule of compaction and retention, with lowered thresholds. */
import { describe, expect, test } from 'vitest';
import { createAgentKey } from '../../../client.ts';
import { textBucket } from '../../../crdt/texts/index.ts';
import { findLongAbsence, recordContact } from '../../../node/maintenance/graph-problems.ts';
import { defaultThresholds } from '../../../node/runtime/graph/index.ts';
import { type AgingMesh, type AgingMeshInit, dayMs, playMesh, sleep } from './aging-mesh.ts';
import { countPages, fillPages, japanese, repeat, tick, valveIs } from './writes.ts';

const thresholds = { ...defaultThresholds, writesMin: 16, shortWrites: 8, shortEpochsMin: 4 };
const month = 30 * dayMs;

/** Nodes 0 and 1 run, and node 2 is empty. */
const play = (run: (mesh: AgingMesh) => Promise<void>, init?: Partial<AgingMeshInit>) =>
  playMesh({ nodes: 3, thresholds, ...init }, async (mesh) => {
    mesh.boot(0, 1);
    await sleep(3_000);
    await run(mesh);
  });

const countCheckpoints = (mesh: AgingMesh) => mesh.rows(0, 'checkpoint').length;
const headsOf = (mesh: AgingMesh, node: number) => mesh.space(node).replica.heads();

describe('compaction', () => {
  test.each([
    ['Japanese text', japanese],
    ['numbers', Array.from({ length: 120 }, (_, at) => (at % 90) / 10)],
  ])('copies registers with %s completely', (_name, value) =>
    play(
      async (mesh) => {
        const writer = await mesh.connect('writer', 0);
        await fillPages(writer, value);
        await tick(writer, 8);

        expect(countCheckpoints(mesh)).toBe(1);
        expect([countPages(mesh, 0), countPages(mesh, 1), mesh.space(1).classic.counter('ticks')]).toEqual([
          40, 40, 8,
        ]);
      },
      { thresholds: { ...thresholds, liveShareMax: 0.9 } },
    ),
  );

  test('keeps the order of two authors, and every frame', () =>
    play(
      async (mesh) => {
        const first = await mesh.connect('meter', 0, { kind: 'replica' });
        const second = await mesh.connect('meter', 1, { kind: 'replica' });
        for (const [one, value] of [
          [first, 'on'],
          [second, 'off'],
        ] as const) {
          await sleep(200);
          await one.memory.register('pump').set(value);
          await one.memory.claim({ type: 'fact', text: value, ...valveIs(value) });
        }
        await tick(first, 16);
        mesh.maintain(0);

        expect(countCheckpoints(mesh)).toBe(1);
        expect([mesh.space(1).classic.register('pump'), ...mesh.standing(1)]).toEqual(['off', 'off']);
        expect(mesh.rows(0, 'frame')).toHaveLength(21);
      },
      { skewsMs: [0, -500] },
    ));

  test("spares another node's epoch after a failover, and still hides what the author has deleted there", () =>
    play(async (mesh) => {
      const key = await createAgentKey();
      const before = await mesh.connect('writer', 0, { key });
      await before.memory.deposit({ location: 'old', kind: 'k', amount: 1, halfLifeMs: 100 });
      await sleep(15_000);
      mesh.split([0], [1]);
      await before.graph.claim('Not replicated yet');
      await before.stop();
      await sleep(1_000);

      const after = await mesh.connect('writer', 1, { key });
      await after.memory.deposit({ location: 'new', kind: 'k', amount: 1, halfLifeMs: 100 });
      await tick(after, 16);
      mesh.heal();
      await sleep(10_000);

      expect(mesh.rows(1, 'checkpoint')).toHaveLength(1);
      expect(mesh.standing(1)).toEqual(['Not replicated yet']);
      expect(mesh.space(1).traces.markCount).toBe(1);
    }));

  test('waits for its peers after a restore from a backup', () =>
    play(
      async (mesh) => {
        const writer = await mesh.connect('writer', 0);
        await tick(writer, 17);
        const backup = mesh.backUp(0);
        await writer.graph.claim('After the backup');
        await writer.stop();
        await sleep(100);

        mesh.restore(0, backup);
        mesh.maintain(0);
        expect(countCheckpoints(mesh)).toBe(0);

        await sleep(15_000);
        mesh.maintain(0);
        expect([countCheckpoints(mesh), ...mesh.standing(0)]).toEqual([1, 'After the backup']);
      },
      { isOnDisk: true, thresholds: { ...thresholds, shortWrites: 256 } },
    ));

  test('goes on beside a value that no copy can hold', () =>
    play(async (mesh) => {
      const writer = await mesh.connect('writer', 0);
      await writer.memory.register('huge').set('x'.repeat(32_700));
      await tick(writer, 30);

      expect(countCheckpoints(mesh)).toBe(1);
      expect(mesh.space(1).classic.register('huge')).toHaveLength(32_700);
    }));

  test('brings a node up to date that has missed more than a page of checkpoints', () =>
    play(
      async (mesh) => {
        const writer = await mesh.connect('writer', 0);
        await tick(writer, 1);
        mesh.crash(1);
        await tick(writer, 70);
        mesh.boot(1);
        await sleep(10_000);

        expect(countCheckpoints(mesh)).toBe(70);
        expect(headsOf(mesh, 1)).toEqual([headsOf(mesh, 0)[0]]);
      },
      { thresholds: { ...thresholds, writesMin: 2, shortWrites: 2, liveShareMax: 0.5 } },
    ));

  test('copies a retraction before its claim, so that a new node never shows the claim', () =>
    play(async (mesh) => {
      const writer = await mesh.connect('writer', 0);
      await writer.graph.retract(await writer.graph.claim('Wrong'));
      await tick(writer, 14);
      expect(Array.from(mesh.space(1).replica.entries(), ({ key }) => key[0])).toEqual(['x', 'e', 'c']);
    }));

  test('merges short epochs', () =>
    play(async (mesh) => {
      const key = await createAgentKey();
      await repeat(4, async (run) => {
        const job = await mesh.connect('job', 0, { key });
        await job.graph.claim(`Run ${run}`);
        await job.stop();
        await sleep(100);
      });
      expect([headsOf(mesh, 1).length, mesh.standing(1).length]).toEqual([1, 4]);
    }));

  test('a late node and a local copy know the replicas that have ended', () =>
    play(async (mesh) => {
      await repeat(3, async (version) => {
        const replica = await mesh.connect('meter', 0, { kind: 'replica' });
        await replica.graph.claim(`v${version}`, valveIs(version));
        await replica.stop();
      });
      await mesh.skipDays(2, 0, 1);
      mesh.boot(2);
      await sleep(5_000);
      expect(mesh.standing(2)).toEqual(['v2']);

      const copy = await (await mesh.connect('reader', 2)).memory.follow();
      await copy.untilCurrent();
      expect(copy.query({ statuses: ['retracted'] })).toHaveLength(2);
    }));
});

describe('retention', () => {
  /** Returns the ids of twelve values, whose author has left. */
  async function updateAndLeave(mesh: AgingMesh): Promise<string[]> {
    const writer = await mesh.connect('writer', 0);
    const ids: string[] = [];
    await repeat(12, async (value) => ids.push(await writer.graph.claim(`v${value}`, valveIs(value))));
    await writer.memory.relate('about', ids[11]!, ids[0]!);
    await writer.stop();
    return ids;
  }

  test('deletes dead claims only after its time, and keeps standing and related ones', () =>
    play(async (mesh) => {
      await updateAndLeave(mesh);
      await mesh.skipDays(34, 0, 1);
      mesh.maintain(0, 2 * month);
      await mesh.skipDays(0, 0, 1);
      expect(countCheckpoints(mesh)).toBe(0);

      mesh.maintain(0, month);
      await sleep(3_000);
      mesh.maintain(1);
      expect([mesh.space(1).graph.view.nodes.size, ...mesh.standing(1)]).toEqual([2, 'v11']);
      expect([0, 1].map((node) => mesh.rows(node, textBucket).length)).toEqual([2, 12]);

      // Node 1 has no retention of its own.
      const { store, peer } = mesh.place(1);
      recordContact(store!, Date.now());
      const warnings = [29, 31].map((days) =>
        findLongAbsence(store!, peer!.memory.upkeep, Date.now() + days * dayMs),
      );
      expect(warnings.map(({ length }) => length)).toEqual([0, 1]);
    }));

  test("keeps a replica's replaced value from returning", () =>
    play(async (mesh) => {
      const first = await mesh.connect('meter', 1, { kind: 'replica' });
      const { memory, stop } = await mesh.connect('meter', 0, { kind: 'replica' });
      await first.graph.claim('Replaced', valveIs(-1));
      await sleep(1_000);

      const claim = { type: 'fact', text: 'Later', ...valveIs(1) } as const;
      await memory.claim({ ...claim, id: '0', expiresAt: Date.now() + 35 * dayMs });
      await repeat(12, async () => memory.retract(await memory.claim(claim)));
      await Promise.all([first.stop(), stop()]);

      await mesh.skipDays(34, 0, 1);
      mesh.maintain(0, month);
      await mesh.skipDays(2, 0, 1);
      expect([mesh.space(1).graph.view.nodes.size, ...mesh.standing(1)]).toEqual([2]);
    }));

  test('is the only reason to sign for an author that has left', () =>
    play(
      async (mesh) => {
        const writer = await mesh.connect('writer', 0);
        await tick(writer, 20);
        await writer.stop();
        await mesh.skipDays(2, 0, 1);

        mesh.maintain(0);
        expect(countCheckpoints(mesh)).toBe(0);
        mesh.maintain(0, month);
        await sleep(1_000);
        expect([mesh.rows(1, 'checkpoint').length, mesh.rows(0, 'frame').length]).toEqual([1, 21]);
      },
      { thresholds: { ...thresholds, shortWrites: 256 } },
    ));

  test('keeps recent history and recent retractions, and can erase what it has forgotten', () =>
    play(
      async (mesh) => {
        const key = await createAgentKey();
        const early = await mesh.connect('writer', 0, { key });
        const forgotten = await early.graph.claim('Forgotten');
        const recent = await early.graph.claim('Retracted recently');
        await early.graph.claim('Expired', { expiresInMs: 60_000 });
        await early.graph.retract(forgotten);
        await tick(early, 6);
        await early.stop();
        await mesh.skipDays(34, 0, 1);

        const { memory } = await mesh.connect('writer', 0, { key });
        await memory.retract(recent);
        mesh.maintain(0, month);
        expect((await memory.query()).map(({ id }) => id)).toEqual([recent]);

        await mesh.skipDays(31, 0, 1);
        const late = await mesh.connect('writer', 0, { key });
        await late.memory.claim({ id: 'plan', type: 'goal', text: 'first' });
        const asOfMs = Date.now();
        await sleep(1_000);
        await late.memory.claim({ id: 'plan', type: 'goal', text: 'second' });
        await tick(late, 16);
        mesh.maintain(0, month);
        expect(await late.memory.query({ asOfMs, types: ['goal'] })).toMatchObject([
          { body: { text: 'first' } },
        ]);

        const hasText = () =>
          mesh.rows(1, textBucket).some(({ value }) => Buffer.from(value).includes('Forgotten'));
        expect(hasText()).toBe(true);
        expect(await late.graph.erase(forgotten)).toMatchObject({ outcome: 'erased', isUnknown: true });
        expect(hasText()).toBe(false);
      },
      { isOnDisk: true },
    ));
});
