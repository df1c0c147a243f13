/** A dead letter that is reported as resent reaches its receiver. */
import { expect, test } from 'vitest';
import { createSimMesh } from '../../harness/sim-mesh.ts';

test.each([false, true])(
  'a message that a full mailbox refused arrives when resent (restart: %s)',
  (restarts) => {
    const mesh = createSimMesh(2, 1);
    const ann = mesh.join(0, 'ann');
    const ben = mesh.join(1, 'ben');
    const { delivery } = mesh.peers[0]!;
    mesh.run(3_000);
    ben.disconnect();
    for (let n = 0; n < 400 && delivery.machine.deadLetters().length === 0; n++) {
      ann.send(mesh.sign(0, ann.did, { type: 'answer', to: ben.did, content: 'x'.repeat(60_000) }));
      mesh.run(500);
    }
    expect(delivery.machine.deadLetters()).toMatchObject([{ reason: 'mailbox-full' }]);
    const { id } = delivery.machine.deadLetters()[0]!.mail;
    if (restarts) {
      mesh.crash(1);
      mesh.restart(1);
    }

    const again = mesh.join(1, 'ben', undefined, { resume: ben.resume! });
    mesh.run(10_000);
    expect(delivery.resend(id)).toMatchObject({ ok: true });
    mesh.run(10_000);
    expect(again.messages().filter((message) => message.id === id)).toHaveLength(1);
    expect(delivery.machine.deadLetters()).toHaveLength(0);
  },
);

test.each([
  { claim: 'is resent on its own node', node: 0, result: { ok: true }, counts: [1, 0] },
  {
    claim: 'stays a dead letter for another node',
    node: 1,
    result: { refusal: { code: 'AMP-1011' } },
    counts: [0, 1],
  },
])('an expired message $claim', ({ node, result, counts }) => {
  const mesh = createSimMesh(2, 1);
  const ann = mesh.join(0, 'ann');
  const ben = mesh.join(node, 'ben');
  const { delivery } = mesh.peers[0]!;
  mesh.run(3_000);
  ben.disconnect();
  ann.send(mesh.sign(0, ann.did, { type: 'answer', to: ben.did, content: 'late', ttlMs: 2_000 }));
  mesh.run(10_000);
  const { id } = delivery.machine.deadLetters()[0]!.mail;
  const again = mesh.join(node, 'ben', undefined, { resume: ben.resume! });
  mesh.run(3_000);

  expect(delivery.resend(id)).toMatchObject(result);
  mesh.run(10_000);
  const received = again.messages().filter((message) => message.id === id);
  expect([received.length, delivery.machine.deadLetters().length]).toEqual(counts);
});
