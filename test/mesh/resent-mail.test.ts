/** A dead letter that is sent again is not taken for a duplicate, which would be reported as delivered. */
import { expect, test } from 'vitest';
import { createSimMesh } from './sim-mesh.ts';

test.each([false, true])(
  'a message that a full mailbox refused arrives when resent (restart: %s)',
  (restarts) => {
    const mesh = createSimMesh(2, 1);
    const [ann, ben] = [mesh.join(0, 'ann'), mesh.join(1, 'ben')];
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
    delivery.step({ type: 'resend', id, receiver: ben.did, atMs: mesh.kernel.nowMs() });
    mesh.run(10_000);
    expect(again.messages().filter((message) => message.id === id)).toHaveLength(1);
    expect(delivery.machine.deadLetters()).toHaveLength(0);
  },
);
