/** Single cases of agents that move, of nodes that return to an earlier state, and of upgrades. */
import { expect, test } from 'vitest';
import { connectSpace, createAgentKey, defineAgent, openMemory } from '../../../client.ts';
import { writerBucket } from '../../../crdt/replica/index.ts';
import { erasureBucket } from '../../../crdt/texts/index.ts';
import { describeDropped } from '../../../node/maintenance/graph-problems.ts';
import { forkedFrameBucket } from '../../../node/runtime/graph/moves/dropped-writes.ts';
import { fieldsOf } from '../../../protocol/fields-of.ts';
import { type AgingMesh, type AgingMeshInit, playMesh, sleep, thisRelease } from './aging-mesh.ts';
import { importRelease } from './import-release.ts';
import { allowJumps } from './jumping-clock.ts';
import { repeat } from './writes.ts';

const lastRelease = await importRelease('0.13.0');
const listDropped = (mesh: AgingMesh, node: number) => mesh.peer(node).memory.upkeep.dropped.list();

function play(scene: (mesh: AgingMesh) => Promise<void>, init: Partial<AgingMeshInit> = {}) {
  return playMesh({ nodes: 4, ...init }, async (mesh) => {
    mesh.boot(0, 1, 2);
    await sleep(3_000);
    await scene(mesh);
  });
}

/** Cuts off node 0, runs the writes, and crashes the node. */
async function strand(mesh: AgingMesh, write: () => Promise<unknown>): Promise<void> {
  await sleep(2_000);
  mesh.split([0], [1, 2]);
  await write();
  mesh.crash(0);
  await sleep(2_000);
}

async function recover(mesh: AgingMesh): Promise<void> {
  mesh.boot(0);
  mesh.heal();
  await sleep(20_000);
}

test('a counter reads 100 of 100 after a cut and a crash, and no node reports a loss', () =>
  play(async (mesh) => {
    const { memory } = await mesh.connect('clerk', 0, { spareNodes: [1] });
    const add = (count: number) => repeat(count, () => memory.counter('orders').add(1));
    await add(40);
    await strand(mesh, () => add(30));
    await add(30);
    await recover(mesh);

    expect([0, 1, 2].map((node) => mesh.space(node).classic.counter('orders'))).toEqual([100, 100, 100]);
    expect([0, 1, 2].flatMap((node) => listDropped(mesh, node))).toEqual([]);
  }));

test('writes on a slower clock still follow the stranded ones', () =>
  play(
    async (mesh) => {
      const id = await (await mesh.connect('author', 2)).graph.claim('It rains');
      const { graph, memory } = await mesh.connect('rover', 0, { spareNodes: [1] });
      await graph.set('db', 'state', 'up');
      await strand(mesh, () => Promise.all([graph.attest(id, 'support'), graph.set('db', 'state', 'down')]));
      await graph.attest(id, 'dispute');
      await graph.set('db', 'state', 'up');
      await recover(mesh);

      expect(await memory.query({ ids: [id] })).toMatchObject([{ support: 0, dispute: 1 }]);
      expect(mesh.standing(0)).toEqual(['It rains', 'db state: "up"']);
      expect(await graph.get('db', 'state')).toMatchObject({ value: 'up', rivals: [] });
    },
    { skewsMs: [9_000, 0, 0] },
  ));

test('a report is written again if its retraction is stranded', () =>
  play(async (mesh) => {
    const { graph } = await mesh.connect('rover', 0, { spareNodes: [1] });
    const id = await graph.set('db', 'state', 'up');
    await strand(mesh, () => graph.retract(id));
    await graph.set('db', 'state', 'up');
    await recover(mesh);

    expect((await graph.get('db', 'state'))?.value).toBe('up');
  }));

test('a node that no longer has a member hands over its frames, and gets none', () =>
  play(async (mesh) => {
    const writer = await mesh.connect('writer', 0, { spareNodes: [1] });
    const reader = await mesh.connect('reader', 2, { kind: 'replica' });
    await sleep(2_000);
    const { id } = (await connectSpace(writer.agent, [reader.agent.did], { goal: 'Notes' })).space;
    const write = () => repeat(10, () => openMemory(writer.agent, id).claim({ type: 'fact', text: 'note' }));
    const countFrames = () => mesh.rows(0, 'frame').filter(({ key }) => key.startsWith(id)).length;

    await write();
    await strand(mesh, write);
    await write();
    await recover(mesh);

    expect([mesh.standing(1, id).length, mesh.standing(2, id).length, countFrames()]).toEqual([30, 30, 20]);
  }));

test.each([
  { lateMs: 1_000, total: 30, dropped: [] },
  {
    lateMs: 20_000,
    total: 2,
    dropped: [
      { key: 'c/counter/orders', value: 27 },
      { key: 'c/set/orders', value: ['28'] },
    ],
  },
])(
  'a restarted agent on a restored node, whose peers are $lateMs ms late, counts $total of 30',
  ({ lateMs, total, dropped }) =>
    play(
      async (mesh) => {
        const key = await createAgentKey();
        async function add(by: number): Promise<void> {
          const { memory, stop } = await mesh.connect('clerk', 0, { key });
          await memory.counter('orders').add(by);
          await memory.set('orders').add(String(by));
          await stop();
          await sleep(3_000);
        }

        await add(1);
        const backup = mesh.backUp(0);
        await add(28);
        mesh.split([0], [1, 2]);
        mesh.markRestored(0);
        mesh.restore(0, backup);
        setTimeout(mesh.heal, lateMs);
        await add(1);
        await sleep(30_000);

        expect(mesh.space(1).classic.counter('orders')).toBe(total);
        expect(listDropped(mesh, 1)).toMatchObject(dropped);
        expect(describeDropped(listDropped(mesh, 1), Date.now())).toHaveLength(Math.min(1, dropped.length));
      },
      { isOnDisk: true },
    ),
);

test('a fork sets frames aside and lists their claims, the writer carries on, and erasing reaches them', () =>
  play(
    async (mesh) => {
      const { graph } = await mesh.connect('writer', 0, { kind: 'hosted' });
      await graph.claim('First');
      mesh.space(0).writers.closeAll();
      await sleep(1_000);

      // With the writer's marker, the node continues its epoch, as after a snapshot with memory.
      const markers = mesh.rows(0, writerBucket).map((row) => ({ ...row, bucket: writerBucket }));
      const snapshot = [...mesh.backUp(0), ...markers];
      await repeat(10, (at) => graph.claim(`Order ${at}`));
      await sleep(3_000);
      mesh.split([0], [1, 2]);
      mesh.restore(0, snapshot);
      await sleep(2_000);
      const last = await graph.claim('Last');
      mesh.heal();
      await sleep(30_000);
      await graph.claim('Next');
      await sleep(3_000);

      const listTexts = (node: number) => listDropped(mesh, node).map(({ value }) => fieldsOf(value).text);
      expect(mesh.standing(1)).toEqual(['First', 'Next']);
      expect(mesh.rows(1, forkedFrameBucket)).toHaveLength(10);
      expect(listTexts(1).sort()).toEqual(Array.from({ length: 10 }, (_, at) => `Order ${at}`));
      expect(listTexts(0)).toEqual(['Last']);
      expect(describeDropped(listDropped(mesh, 1), Date.now())[0]!.what).toContain('10 writes');

      // The proof of the fork still holds the claim's stub.
      expect(await graph.erase(last)).toMatchObject({ outcome: 'hidden' });
      expect(listTexts(0)).toEqual([]);
      mesh.maintain(1, 1_000);
      await sleep(1_000);
      expect([listTexts(1), mesh.rows(1, forkedFrameBucket)]).toEqual([[], []]);
    },
    { isOnDisk: true },
  ));

test.for(['lost', 'new'] as const)(
  'an erasure in the %s branch of a fork reaches every node, also a later one',
  (branch) =>
    play(
      async (mesh) => {
        const { graph } = await mesh.connect('writer', 0, { kind: 'hosted' });
        const secret = await graph.claim('Secret');
        await graph.claim('Kept');
        mesh.space(0).writers.closeAll();
        await sleep(1_000);

        const markers = mesh.rows(0, writerBucket).map((row) => ({ ...row, bucket: writerBucket }));
        const snapshot = [...mesh.backUp(0), ...markers];
        await graph.claim('Before');
        if (branch === 'lost') await graph.erase(secret);
        await sleep(3_000);

        mesh.split([0], [1, 2]);
        mesh.restore(0, snapshot);
        await sleep(2_000);
        await graph.claim('After');
        if (branch === 'new') await graph.erase(secret);
        mesh.heal();
        await sleep(30_000);
        mesh.boot(3);
        await sleep(30_000);

        expect([0, 1, 2, 3].map((node) => mesh.standing(node))).toEqual(Array(4).fill(['Kept']));
        for (const node of [0, 1, 2, 3]) expect(mesh.rows(node, erasureBucket)).toHaveLength(1);
      },
      { isOnDisk: true },
    ),
);

test('a writer begins a new epoch after a jump of the clock, and not after a quiet time', () =>
  playMesh({ nodes: 1 }, async (mesh) => {
    const jump = allowJumps(mesh.world.kernel);
    mesh.boot(0);
    const { agent, graph } = await mesh.connect('writer', 0, { kind: 'hosted' });
    const countEpochs = async () =>
      graph.claim('Note').then(() => mesh.space(0).replica.epochsOf(agent.did).length);

    await countEpochs();
    await sleep(120_000);
    expect(await countEpochs()).toBe(1);
    jump(40_000);
    expect(await countEpochs()).toBe(2);
  }));

test('a move keeps facts, and the hint names it when new claims stay hypotheses', () =>
  play(async (mesh) => {
    const author = await mesh.connect('author', 2);
    const checkers = [await mesh.connect('ada', 1), await mesh.connect('bo', 0, { spareNodes: [1] })];
    async function confirm(text: string): Promise<void> {
      const id = await author.graph.claim(text);
      await sleep(1_000);
      for (const { graph } of checkers) await graph.attest(id, 'support');
      await sleep(3_000);
    }

    await confirm('Before');
    mesh.crash(0);
    await sleep(2_000);
    await confirm('After');

    const statuses = (await author.graph.query()).map(({ text, status }) => `${text} ${status}`);
    expect(statuses.sort()).toEqual(['After hypothesis', 'Before fact']);
    expect(mesh.hints).toContainEqual(expect.stringContaining('bo has moved'));
  }));

test('writing a retracted id succeeds with one warning', () =>
  play(async (mesh) => {
    const { memory } = await mesh.connect('importer', 0);
    const write = () => memory.claim({ id: 'row', type: 'fact', text: 'Row' });
    await memory.retract(await write());
    await repeat(2, write);

    expect([mesh.standing(0), mesh.hints]).toEqual([[], [expect.stringContaining('was retracted')]]);
  }));

const earlier = await importRelease('0.10.0');

test('an upgrade from 0.10.0 restores the facts that a move had demoted, and demotes those that only a move had made', () => {
  const releases = [earlier, earlier, earlier];
  return play(
    async (mesh) => {
      const author = await mesh.connect('author', 0);
      const far = await mesh.connect('far', 2);
      for (const [text, from, to] of [
        ['sound', 1, 2],
        ['local', 0, 1],
      ] as const) {
        const key = await createAgentKey();
        const rover = await mesh.connect(text, from, { key });
        const id = await author.graph.claim(text);
        await sleep(2_000);
        for (const { memory } of [rover, far]) await memory.attest(id, 'support');
        await rover.stop();
        await (await mesh.connect(text, to, { key })).memory.counter('moves').add(1);
      }
      await sleep(3_000);

      const listFacts = async (node: number) =>
        (await (await mesh.connect('reader', node)).graph.query({ status: 'fact' })).map(({ text }) => text);
      expect(await listFacts(0)).toEqual(['local']);

      for (const node of [0, 1, 2]) mesh.crash(node);
      releases.fill(thisRelease);
      mesh.boot(0, 1, 2, 3);
      await sleep(20_000);
      const copy = await author.memory.follow();
      await copy.untilCurrent();

      expect([await listFacts(0), await listFacts(3), await listFacts(1)]).toEqual([
        ['sound'],
        ['sound'],
        ['sound'],
      ]);
      expect(copy.query({ statuses: ['fact'] }).map(({ body }) => body.text)).toEqual(['sound']);
    },
    { releases, isOnDisk: true },
  );
});

test('an older node reads and confirms the writes of a newer one', () =>
  play(
    async (mesh) => {
      const old = await mesh.connect('old', 0);
      const { graph, memory } = await mesh.connect('new', 1);

      await mesh.start(defineAgent({ name: 'ada', onClaim: () => 'support' }), 0);
      await mesh.start(defineAgent({ name: 'bo', onClaim: () => 'support' }), 2);
      await graph.set('db', 'state', 'up');
      await memory.counter('orders').add(5);
      await sleep(3_000);

      expect(mesh.errors).toEqual([]);
      expect(await old.memory.counter('orders').value()).toBe(5);
      expect((await graph.get('db', 'state'))?.status).toBe('fact');
    },
    { releases: [lastRelease] },
  ));
