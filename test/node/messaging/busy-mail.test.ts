/** Under heavy traffic a node batches receipts, and still no message is lost, out of order, or repeated without a mark. */
import { expect, test } from 'vitest';
import { createSimMesh, type TestAgent } from '../../harness/sim-mesh.ts';

const acceptedBy = (agent: TestAgent) => agent.of('receipt').flatMap(({ ids }) => ids as string[]);
const idsHeardBy = (agent: TestAgent) => agent.messages().map(({ id }) => id);

/** Ann at node 0 and Ben at node 1 write to each other every 2 ms. `sent` are Ann's messages. */
function talk(count: number, seed = 1) {
  const mesh = createSimMesh(2, seed);
  const ann = mesh.join(0, 'ann');
  const ben = mesh.join(1, 'ben');
  mesh.run(3_000);
  const sent = Array.from({ length: count }, (_, n) => {
    const draft = { type: 'answer', content: `${n}` };
    const message = mesh.sign(0, ann.did, { ...draft, to: ben.did });
    ann.send(message);
    ben.send(mesh.sign(1, ben.did, { ...draft, to: ann.did }));
    if (n % 2 === 1) mesh.run(4);
    return message;
  });
  return { mesh, ann, ben, sent };
}

test('each message is accepted and delivered, in order', () => {
  const { mesh, ann, ben, sent } = talk(300);
  mesh.run(200);
  expect(idsHeardBy(ben)).toEqual(sent.map(({ id }) => id));
  expect(new Set(acceptedBy(ann)).size).toBe(sent.length);
});

test("after a crash of the receiver's node all arrive, and what comes twice says so", () => {
  let twiceCount = 0;
  for (let seed = 1; seed <= 6; seed++) {
    const { mesh, ann, ben, sent } = talk(100 + 4 * seed, seed);
    mesh.crash(1);
    mesh.restart(1);
    const again = mesh.join(1, 'ben', undefined, { resume: ben.resume! });
    mesh.run(10_000);
    expect(new Set([...idsHeardBy(ben), ...idsHeardBy(again)]).size).toBe(sent.length);
    const twice = again.messages().filter(({ id }) => idsHeardBy(ben).includes(id));
    for (const { delivery } of twice) expect(delivery).toEqual({ redelivered: true });
    twiceCount += twice.length;

    ann.send(mesh.sign(0, ann.did, { type: 'answer', to: ben.did, content: 'later' }));
    mesh.run(200);
    expect(again.messages().at(-1)).toMatchObject({ content: 'later' });
    expect(again.messages().at(-1)).not.toHaveProperty('delivery');
  }
  // Without duplicates, the test would check nothing.
  expect(twiceCount).toBeGreaterThan(0);
});

test("after a crash of the sender's node, sending again what was not accepted delivers each once", () => {
  for (let seed = 1; seed <= 6; seed++) {
    const { mesh, ann, ben, sent } = talk(100 + 4 * seed, seed);
    mesh.crash(0);
    const open = sent.filter(({ id }) => !acceptedBy(ann).includes(id));
    mesh.restart(0);
    const again = mesh.join(0, 'ann', undefined, { resume: ann.resume! });
    for (const message of open) again.send(message);
    mesh.run(10_000);
    expect(idsHeardBy(ben).sort()).toEqual(sent.map(({ id }) => id).sort());
  }
});

test('a node that does not know an award passes its result on without a warning', () => {
  const { mesh, ann, ben } = talk(0);
  const { id } = mesh.sign(0, ann.did, {});
  ben.send({ type: 'result', to: ann.did, parent: id, task: id, fencing: 1, content: 'done' });
  mesh.run(200);
  expect(ann.of('result')).toHaveLength(1);
  expect(ben.of('error')).toEqual([]);
});

test('the messages of a job share their receipts, and each is still stored before it is passed on', () => {
  const [task, job] = [1, 0].map((fencing) => {
    const { mesh, ann, ben } = talk(0);
    const ids = Array.from({ length: 6 }, () => {
      const { id: task } = mesh.sign(0, ann.did, {});
      const message = mesh.sign(0, ann.did, { type: 'progress', to: ben.did, task, fencing });
      const commitsBefore = mesh.disks[0]!.commitCount;
      ann.send(message);
      mesh.run(10);
      expect(acceptedBy(ann)).toContain(message.id);
      expect(mesh.disks[0]!.commitCount).toBeGreaterThan(commitsBefore);
      return message.id;
    });
    mesh.run(400);
    const receipts = ann.of('receipt').filter(({ level }) => level === 'delivered');
    expect([idsHeardBy(ben), receipts.flatMap((receipt) => receipt.ids)]).toEqual([ids, ids]);
    return receipts.length;
  });
  expect([task, job]).toEqual([6, 1]);
});
