/** A batch keeps nobody waiting, at a worker or at the runners. Time is virtual. */
import { expect, test } from 'vitest';
import { defineAgent, defineSkill, openRuns } from '../../../index.ts';
import { testMesh } from '../../../testing/index.ts';

const texts = (count: number, tag = 'text') => Array.from({ length: count }, (_, at) => `${tag}-${at}`);

test.each([4_096, 20])('beside a large batch, a call and a small batch take turns (queue %i)', (queue) =>
  testMesh({ nodes: 1 }, async (mesh) => {
    const read = defineSkill({ name: 'read', description: 'Reads a text', queue });
    const begun: string[] = [];
    const reading = read.handle(async (text) => {
      begun.push(text);
      await mesh.sleep(4_000 + 2_000 * Math.random());
      return 'read';
    });
    await mesh.start(defineAgent({ name: 'reader', skills: [reading] }));
    const runs = openRuns(mesh.user.agent);
    const large = await runs.startBatch(read, texts(300), { concurrency: 300 });
    await mesh.sleep(8_000);

    const callAt = begun.length;
    expect(await mesh.user.call(read, 'single')).toBe('read');
    expect(begun.indexOf('single') - callAt).toBeLessThanOrEqual(2);

    const smallAt = Date.now();
    await runs.follow(await runs.startBatch(read, texts(10, 'small')));
    expect(Date.now() - smallAt).toBeLessThan(16_000);

    expect((await runs.follow(large)).state).toBe('done');
    expect(begun).toHaveLength(311);
  }),
);

test('more batches than a runner has slots take turns, and each input runs once', () =>
  testMesh({ nodes: 1, timeLimitMs: 3_600_000 }, async (mesh) => {
    const send = defineSkill({ name: 'send', description: 'Sends a mail', concurrency: 1_000 });
    const sent: string[] = [];
    const sending = send.handle(async (text) => {
      sent.push(text);
      await mesh.sleep(10_000);
      return 'sent';
    });
    await mesh.start(defineAgent({ name: 'mailer', skills: [sending] }));
    const runs = openRuns(mesh.user.agent);
    const ids: string[] = [];
    for (const name of texts(140, 'batch')) {
      ids.push(await runs.startBatch(send, texts(7, name), { concurrency: 1 }));
    }

    // Without turns, the third 64 would begin after 140 s.
    await mesh.sleep(55_000);
    expect(sent.filter((text) => text.endsWith('-0'))).toHaveLength(140);

    for (const id of ids) expect((await runs.follow(id)).state).toBe('done');
    expect(new Set(sent).size).toBe(sent.length);
  }));
