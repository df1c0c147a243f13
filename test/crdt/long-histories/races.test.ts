/** A compaction while some node cannot see all frames, with lowered thresholds. */
import { expect, test } from 'vitest';
import { connectSpace, moderateSpace, openMemory } from '../../../client.ts';
import { writerBucket } from '../../../crdt/replica/index.ts';
import { defaultThresholds } from '../../../node/runtime/graph/index.ts';
import { dayMs, playMesh, sleep } from './aging-mesh.ts';
import { tick } from './writes.ts';

const thresholds = { ...defaultThresholds, writesMin: 16 };

test('a restored node does not compact while the only holder of its last frames is offline', () =>
  playMesh({ nodes: 3, thresholds, isOnDisk: true }, async (mesh) => {
    mesh.boot(0, 1, 2);
    const writer = await mesh.connect('writer', 0);
    await tick(writer, 17);
    const backup = mesh.backUp(0);

    mesh.crash(2);
    await writer.graph.claim('After the backup');
    await writer.stop();
    await sleep(1_000);
    mesh.crash(1);

    mesh.markRestored(0);
    mesh.restore(0, backup);
    for (const returning of [2, 1]) {
      mesh.boot(returning);
      await sleep(30_000);
      mesh.maintain(0);
    }

    // No outage is longer than the retention.
    await mesh.skipDays(3, 0, 1, 2);
    mesh.maintain(0, 2 * dayMs);
    await sleep(3_000);

    for (const node of [0, 1, 2]) expect(mesh.standing(node)).toEqual(['After the backup']);
    expect(mesh.rows(0, 'checkpoint')).toHaveLength(1);
  }));

test('a restored node does not continue an epoch that went on after its backup', () =>
  playMesh({ nodes: 2 }, async (mesh) => {
    mesh.boot(0, 1);
    let resume: string | undefined;
    async function claim(text: string): Promise<void> {
      const writer = await mesh.connect('writer', 0, { kind: 'hosted', resume });
      resume ??= writer.agent.resume;
      await writer.graph.claim(text);
      await writer.stop();
      await sleep(5_000);
    }

    await claim('First');
    mesh.space(0).writers.closeAll();
    await sleep(1_000);
    const backup = mesh.backUp(0);
    const markers = mesh.rows(0, writerBucket).map((row) => ({ ...row, bucket: writerBucket }));
    await claim('Second');
    mesh.crash(1);

    mesh.place(0).store!.commit(markers);
    mesh.markRestored(0);
    mesh.restore(0, backup);
    await claim('Third');
    mesh.boot(1);
    await sleep(15_000);

    for (const node of [0, 1]) expect(mesh.standing(node)).toEqual(['First', 'Second', 'Third']);
  }));

test.each([1, 2])('a removed member keeps its writes, if the owner has missed %i compactions', (count) =>
  playMesh({ nodes: 2, thresholds, isOnDisk: true }, async (mesh) => {
    mesh.boot(0, 1);
    const owner = await mesh.connect('owner', 0);
    const { agent } = await mesh.connect('leaver', 1, { kind: 'replica' });
    const reader = await mesh.connect('reader', 1, { kind: 'replica' });
    await sleep(3_000);

    const { space } = await connectSpace(owner.agent, [agent.did, reader.agent.did], { goal: 'Reports' });
    const memory = openMemory(agent, space.id);
    await memory.claim({ type: 'fact', text: 'Report' });
    await sleep(3_000);

    mesh.split([0], [1]);
    for (let round = 0; round < count; round++) {
      await tick({ memory }, 17);
      mesh.maintain(1);
    }
    expect(mesh.rows(1, 'checkpoint')).toHaveLength(count);

    await moderateSpace(owner.agent, space.id).remove(agent.did);
    mesh.heal();
    await sleep(60_000);

    expect(mesh.standing(1, space.id)).toEqual(['Report']);
    expect(mesh.space(1, space.id).replica.heads()).toEqual(mesh.space(0, space.id).replica.heads());
  }),
);
