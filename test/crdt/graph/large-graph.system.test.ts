/** Graphs of 10,000 claims, in virtual time. */
import { expect, test } from 'vitest';
import { type EntryChange, findPath, GraphView } from '../../../crdt/index.ts';
import { didOf, settle, TestNode } from '../harness.ts';
import { commons, createDiskMesh, type DiskMesh, equipmentQuestion, equipmentText } from './disk-mesh.ts';

const bytesPerSecond = 125_000;

/** Two nodes on a line of 1 Mbit/s. The second is down. */
function createSlowLine() {
  const sent = { bytes: 0 };
  const mesh = createDiskMesh(2, {
    inMemory: [0],
    connections: {},
    link: { latency: { kind: 'constant', ms: 20 }, uplinkBytesPerSecond: bytesPerSecond },
    addComponents(_at, { transport }) {
      const send = transport.send.bind(transport);
      transport.send = (to, bytes) => {
        sent.bytes += bytes.length;
        send(to, bytes);
      };
      return {};
    },
  });
  mesh.crash(1);
  mesh.run(60_000);
  return { mesh, sent };
}

const sizeOfSecond = (mesh: DiskMesh) => mesh.spaceAt(1)?.graph.view.nodes.size ?? 0;

test('a new node gets 10,000 claims with under 5 MB while messages pass, and finds each serial number', () => {
  const { mesh, sent } = createSlowLine();
  const agents = Array.from({ length: 10 }, (_, at) => mesh.join(0, `agent${at}`));
  // The ids are as long as those that the client makes.
  const ids = Array.from({ length: 10_000 }, (_, n) =>
    mesh.claim(agents[n % 10]!, { id: String(n).padStart(36, '0'), text: equipmentText(n) }),
  );

  sent.bytes = 0;
  const startedAtMs = mesh.kernel.nowMs();
  mesh.restart(1);
  const reader = mesh.join(1, 'reader');
  const delaysMs: number[] = [];
  while (sizeOfSecond(mesh) < ids.length && delaysMs.length < 100) {
    mesh.run(2_000);
    const sentAtMs = mesh.kernel.nowMs();
    agents[0]!.send({ type: 'question', to: reader.did, content: 'Still there?' });
    while (reader.of('question').length === delaysMs.length && mesh.kernel.nowMs() < sentAtMs + 60_000) {
      mesh.run(10);
    }
    delaysMs.push(mesh.kernel.nowMs() - sentAtMs);
  }

  const seconds = (mesh.kernel.nowMs() - startedAtMs) / 1_000;
  console.log(`${sent.bytes} bytes in ${seconds} s; a message took at most ${Math.max(...delaysMs)} ms`);
  expect(sizeOfSecond(mesh)).toBe(ids.length);
  expect(sent.bytes).toBeLessThan(5e6);
  expect(sent.bytes / seconds).toBeGreaterThan(0.8 * bytesPerSecond);
  expect(Math.max(...delaysMs)).toBeLessThan(600);

  for (let n = 7; n < ids.length; n += 251) {
    expect(mesh.query(reader, {}, { text: equipmentQuestion(n), limit: 5 }).items[0]!.id).toBe(ids[n]);
  }
});

test('an author’s history beyond its live limit of 8 MiB arrives at the speed of the line', () => {
  const { mesh, sent } = createSlowLine();
  const ann = mesh.join(0, 'ann');
  const write = () => mesh.claim(ann, { text: 'A reading', value: 'x'.repeat(30_000) });
  for (let n = 0; n < 350; n++) write();

  sent.bytes = 0;
  mesh.restart(1);
  mesh.run(140_000);

  expect(sizeOfSecond(mesh)).toBe(350);
  expect(sent.bytes).toBeLessThan(15e6);
});

test('sealed texts count towards an author’s live limit', () => {
  const mesh = createDiskMesh(2, { inMemory: [0, 1] });
  const ann = mesh.join(0, 'ann');
  mesh.claim(ann, { text: 'Hello' });
  mesh.run(120_000);

  for (let n = 0; n < 350; n++) {
    mesh.claim(ann, { text: 'A reading', value: 'x'.repeat(30_000) }, { space: commons });
  }
  mesh.run(10_000);

  expect(sizeOfSecond(mesh)).toBeGreaterThan(250);
  expect(sizeOfSecond(mesh)).toBeLessThan(300);
});

test('history is bounded for each author', () => {
  const author = didOf('ann');
  const source = new TestNode('source');
  source.give({ type: 'open-writer', author, freshEpoch: 'ab'.repeat(16) });
  for (let n = 0; n < 20; n++) source.edit(author, [{ key: `k${n}`, value: 'x'.repeat(10_000) }]);
  source.outbox.length = 0;

  const late = new TestNode('late', { init: { authorBurstBytes: 25_000, authorHistoryBytes: 55_000 } });
  settle([source, late], 3);

  expect([...late.replica.entries()]).toHaveLength(7);
});

test('an author whose epoch is full continues in another', () => {
  const mesh = createDiskMesh(1, { inMemory: [0] });
  const ann = mesh.join(0, 'ann');
  mesh.claim(ann, { text: 'The first' });

  for (let frame = 0; frame < 132; frame++) {
    const edits = Array.from({ length: 1_000 }, (_, n) => ({ key: `${frame}.${n}`, value: 1 }));
    mesh
      .spaceAt(0)
      .writers.edit(ann.did, { key: undefined, members: '0' }, edits, ({ ok }) => expect(ok).toBe(true));
  }

  expect(mesh.spaceAt(0).replica.heads()).toHaveLength(2);
});

test('paths are found among more than 10,000 entities', () => {
  const author = didOf('ann');
  const mark = { epoch: 'e', seq: 0, at: 1, members: '' };
  const relate = (from: number, to: number): EntryChange => ({
    author,
    key: `r/${to}`,
    value: { kind: 'refines', from: `${from}`, to: `${to}` },
    mark,
  });
  const view = new GraphView();
  view.apply(Array.from({ length: 10_020 }, (_, n) => relate(n < 10_000 ? n >> 3 : 9_999, n)));

  for (let n = 10_000; n < 10_020; n++) expect(findPath(view, '0', `${n}`).steps).toHaveLength(6);
});
