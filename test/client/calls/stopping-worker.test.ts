/** A machine of a cluster stops as soon as its worker has finished. Time is virtual. */
import { expect, test } from 'vitest';
import { agent, inMesh, pause, skill } from '../requests/rig.ts';

test('after the last reply of a stopping worker, the next call does not count as begun', () =>
  inMesh(async (mesh) => {
    const mail = skill('mail');
    const slowly = mail.handle((text) => pause(5_000).then(() => text));
    const [worker] = await mesh.startOn(1, agent('mailer', slowly));

    const first = mesh.user.call(mail, 'first');
    await pause(2_000);
    const stopping = worker.stop();
    expect(await first).toBe('first');

    const crashing = mesh.crash(1);
    await expect(mesh.user.call(mail, 'second')).rejects.toMatchObject({ facts: { outcome: 'not-started' } });
    await Promise.all([stopping, crashing]);
  }));
