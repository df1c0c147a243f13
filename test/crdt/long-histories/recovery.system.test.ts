import { expect, test } from 'vitest';
import { createAgentKey } from '../../../client.ts';
import { defaultThresholds } from '../../../node/runtime/graph/index.ts';
import type { Did } from '../../../protocol/brand.ts';
import type { Write } from '../../../protocol/ports.ts';
import { type AgingMesh, dayMs, playMesh, sleep, thisRelease } from './aging-mesh.ts';
import { readAnswers } from './answers.ts';
import { importRelease } from './import-release.ts';
import { countPages, fillPages, repeat, tick, valveIs } from './writes.ts';

const earlier = await importRelease('0.9.0');

/** Two nodes run 0.9.0 until `upgrade`, which checks that no frame is deleted. */
function playUpgrade(play: (mesh: AgingMesh, upgrade: (days: number) => Promise<void>) => Promise<void>) {
  const releases = [earlier, earlier];
  return playMesh({ nodes: 2, releases, isOnDisk: true }, async (mesh) => {
    mesh.boot(0, 1);
    await sleep(3_000);

    await play(mesh, async (days) => {
      const listFrames = () =>
        new Set([0, 1].flatMap((node) => mesh.rows(node, 'frame').map(({ key }) => node + key)));
      const before = listFrames();
      releases.fill(thisRelease);
      await mesh.skipDays(days, 0, 1);
      await maintain(mesh);
      const after = listFrames();
      expect([...before].filter((key) => !after.has(key))).toEqual([]);
    });
  });
}

async function maintain(mesh: AgingMesh, retentionMs = 0): Promise<void> {
  for (const node of [0, 1]) {
    mesh.maintain(node, retentionMs);
    await sleep(10_000);
  }
}

/** Makes node 0 compact an author 64 times. */
function useUpCheckpoints(mesh: AgingMesh, author: Did): Promise<void> {
  return repeat(64, (count) => {
    const freshEpoch = String(count).padStart(32, 'a');
    mesh.space(0).give({ type: 'compact-author', author, request: 'c', members: '0', freshEpoch });
    return sleep(10);
  });
}

const upkeepOf = (mesh: AgingMesh, node: number) => mesh.peer(node).memory.upkeep;
const lossesOf = (mesh: AgingMesh, node: number) =>
  upkeepOf(mesh, node)
    .losses.list()
    .map(({ key, state }) => `${key} ${state}`);

test('dropped registers return with their author, unless they were overwritten', () =>
  playUpgrade(async (mesh, upgrade) => {
    const key = await createAgentKey();
    const writer = await mesh.connect('writer', 0, { key });
    await fillPages(writer);
    await sleep(1_000);
    await (await mesh.connect('other', 1)).memory.register('page1').set('by another author');
    await tick(writer);
    await writer.memory.register('page0').set('by its author');
    await writer.stop();

    await upgrade(2);
    expect(countPages(mesh, 0)).toBe(11);
    expect(lossesOf(mesh, 1)).toHaveLength(31);
    expect(upkeepOf(mesh, 0).deleteHistory()).toEqual({ frameCount: 0, keptEpochCount: 1 });

    await mesh.connect('writer', 0, { key });
    await maintain(mesh);
    const { classic } = mesh.space(1);
    expect(countPages(mesh, 1)).toBe(40);
    expect([classic.register('page0'), classic.register('page1')]).toEqual([
      'by its author',
      'by another author',
    ]);
    for (const node of [0, 1]) expect(lossesOf(mesh, node)).toEqual(['c/counter/ticks diverged']);
  }));

test('claims that a failover dropped return under a retention, unless they were retracted, erased or updated', () =>
  playUpgrade(async (mesh, upgrade) => {
    const key = await createAgentKey();
    const before = await mesh.connect('writer', 0, { key });
    await before.memory.register('pump').set('on');
    await sleep(3_000);

    mesh.split([0], [1]);
    await repeat(20, (at) => before.graph.claim(`Reading ${at}`));
    await before.graph.retract(await before.graph.claim('Retracted'));
    await before.graph.erase(await before.graph.claim('Erased'));
    await before.memory.claim({ id: 'open', type: 'fact', text: 'Open', ...valveIs('open') });
    await before.memory.register('pump').set('off');
    await before.stop();
    await sleep(3_000);

    const after = await mesh.connect('writer', 1, { key });
    await after.graph.claim('Shut', valveIs('shut'));
    await tick(after);
    await after.stop();
    mesh.heal();
    await sleep(20_000);

    await upgrade(40);
    expect(mesh.standing(0)).toEqual(['Shut']);

    await maintain(mesh, 30 * dayMs);
    const readings = Array.from({ length: 20 }, (_, at) => `Reading ${at}`);
    for (const node of [0, 1]) expect(mesh.standing(node)).toEqual([...readings.sort(), 'Shut']);
    expect(lossesOf(mesh, 0).sort()).toEqual(['c/register/pump uncertain', 'e/open diverged']);
  }));

test('a healthy store raises no alarm, and only its owner deletes what 0.9.0 has replaced', () =>
  playUpgrade(async (mesh, upgrade) => {
    const writer = await mesh.connect('writer', 0);
    // A node of 0.9.0 replaces no claim by itself, so its libraries retracted the earlier one.
    await repeat(19, async (value) =>
      writer.graph.retract(await writer.graph.claim(`v${value}`, valveIs(value))),
    );
    await writer.graph.claim('v19', valveIs(19));
    await writer.graph.erase(await writer.graph.claim('Erased'));
    await repeat(1_100, (at) =>
      writer.memory.deposit({ location: `${at % 50}`, kind: 'k', amount: 1, halfLifeMs: 100 }),
    );
    await writer.stop();

    await upgrade(40);
    await maintain(mesh, 30 * dayMs);
    expect([...lossesOf(mesh, 0), ...lossesOf(mesh, 1)]).toEqual([]);
    expect(upkeepOf(mesh, 0).deleteHistory()).toEqual({ frameCount: 1_024, keptEpochCount: 0 });

    await mesh.skipDays(0, 0, 1);
    expect(mesh.standing(0)).toEqual(['v19']);
  }));

test('claims whose attachment records are lost replicate after an upgrade', () =>
  playUpgrade(async (mesh, upgrade) => {
    const key = await createAgentKey();
    mesh.crash(1);
    await repeat(80, async (run) => {
      const job = await mesh.connect('job', 0, { key });
      await job.graph.claim(`Run ${run}`);
      await job.stop();
    });

    // Release 0.9.0 does this from the 1,025th connection on.
    const vouchers = mesh
      .rows(0, 'memory-voucher')
      .toSorted((a, b) => JSON.parse(`${a.value}`).seq - JSON.parse(`${b.value}`).seq);
    mesh
      .place(0)
      .store!.commit(vouchers.slice(0, 70).map((row) => ({ ...row, bucket: 'memory-voucher', value: null })));
    await mesh.skipDays(2, 0, 1);
    expect(mesh.standing(1)).toHaveLength(10);

    await upgrade(0);
    await mesh.connect('job', 0, { key });
    await maintain(mesh);
    expect(mesh.standing(1)).toHaveLength(80);
    expect(await mesh.measureIdle()).toBeLessThan(1_000);
  }));

test('epochs that piled up after checkpoint 64 are merged after an upgrade', () =>
  playUpgrade(async (mesh, upgrade) => {
    const writer = await mesh.connect('writer', 0);
    await tick(writer, 1);
    mesh.crash(1);

    await useUpCheckpoints(mesh, writer.agent.did);
    const tickCount = 1_600;
    await tick(writer, tickCount);
    await writer.stop();
    mesh.boot(1);
    expect(mesh.space(0).replica.heads().length).toBeGreaterThan(2);

    await upgrade(0);
    expect(mesh.space(1).replica.heads()).toHaveLength(1);
    expect(mesh.space(1).classic.counter('ticks')).toBe(tickCount + 1);
    expect([...lossesOf(mesh, 0), ...lossesOf(mesh, 1)]).toEqual([]);
    expect(await mesh.measureIdle()).toBeLessThan(1_000);
  }));

test.each([false, true])(
  'a crash at any write of a compaction changes no answer (views on disk: %s)',
  (isOnDisk) =>
    playMesh(
      { nodes: 1, isOnDisk, thresholds: { ...defaultThresholds, liveShareMax: 0.9 } },
      async (mesh) => {
        mesh.boot(0);
        const writer = await mesh.connect('writer', 0);
        await repeat(6, (at) => writer.memory.register(`${at}`).set('点検'.repeat(2_000)));
        await repeat(6, (value) => writer.graph.claim(`v${value}`, valveIs(value)));
        await (await mesh.connect('other', 0)).memory.register('0').set('later');
        await writer.stop();
        await mesh.skipDays(40, 0);

        const read = () =>
          Object.entries(readAnswers(mesh.space(0), new Map()))
            .filter(([name]) => !name.startsWith('retracted'))
            .sort();
        const expected = read();
        const backup = mesh.backUp(0);
        const store = mesh.place(0).store!;
        const commit = store.commit.bind(store);
        const writes: Write[] = [];
        store.commit = (some) => {
          writes.push(...some);
          commit(some);
        };
        mesh.maintain(0, 30 * dayMs);
        store.commit = commit;
        expect(writes.length).toBeGreaterThan(25);

        // Commits are atomic, so this also covers states that no crash leaves.
        for (let count = 0; count <= writes.length; count++) {
          mesh.restore(0, [...backup, ...writes.slice(0, count)]);
          expect(read(), `after ${count} writes`).toEqual(expected);
          mesh.maintain(0, 30 * dayMs);
          expect(read(), `resumed after ${count} writes`).toEqual(expected);
        }
      },
    ),
);
