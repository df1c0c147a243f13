import { expect, test } from 'vitest';
import { trailBucket } from '../../../node/runtime/core/message-trail.ts';
import { createSimMesh } from '../../harness/sim-mesh.ts';

test('the trail keeps the newest messages, also across a restart', () => {
  const mesh = createSimMesh(2, 1, {}, { 0: { trailMax: 50 } });
  const ben = mesh.join(1, 'ben');
  const sent: unknown[] = [];
  for (const name of ['ann', 'cid']) {
    const agent = mesh.join(0, name);
    mesh.run(3_000);
    for (let n = 0; n < 120; n++) {
      const message = mesh.sign(0, agent.did, { type: 'answer', to: ben.did, content: `${n}` });
      agent.send(message);
      sent.push(message.id);
      mesh.run(20);
    }
    const rows = mesh.componentsOf(0).store.scan(trailBucket, '', '', 1_000);
    const kept = rows.flatMap(({ value }) => JSON.parse(value as string) as { message: string }[]);
    expect(kept.map(({ message }) => message)).toEqual(sent.slice(-50));
    mesh.crash(0);
    mesh.restart(0);
  }
});
