import { expect, test } from 'vitest';
import { TopicGaps } from '../../../client/connection/topic-gaps.ts';
import { defineAgent, defineTopic, openTopic } from '../../../client.ts';
import { createRandom } from '../../../sim/clock/random.ts';
import { type TestMesh, testMesh } from '../../../testing/index.ts';
import { attach, range } from './world.ts';

const ticks = defineTopic('ticks');

async function subscribe(mesh: TestMesh, name: string) {
  const counts = { received: 0, reported: 0 };
  const handler = ticks.handle(
    () => counts.received++,
    ({ count }) => {
      counts.reported += count;
    },
  );
  await mesh.startOn(1, defineAgent({ name, topics: [handler] }));
  await mesh.sleep(100);
  return counts;
}

const publish = (mesh: TestMesh, count: number) =>
  Promise.all(range(count).map((at) => mesh.user.publish(ticks, `${at}`)));

async function lose(mesh: TestMesh, count: number): Promise<void> {
  await mesh.split([0], [1]);
  await publish(mesh, count);
  await mesh.sleep(20_000);
  await mesh.heal();
  await mesh.sleep(120_000);
}

test('whatever is lost or reordered, received plus reported equals published', () =>
  testMesh({ nodes: 1 }, async (mesh) => {
    for (const seed of range(8)) {
      const random = createRandom(seed);
      const reported: number[] = [];
      const gaps = new TopicGaps(({ count }) => reported.push(count));
      await mesh.sleep(1);

      const now = Date.now();
      const start = { stream: 's', burstFirst: 1, startedAt: now, burstAt: now, sentAt: now };
      const headOf = (number: number) => ({
        from: mesh.user.did,
        topic: 't',
        position: { ...start, number },
      });
      const arriving = range(200).filter(() => random() >= seed / 7);
      for (const at of arriving) setTimeout(() => gaps.see(headOf(at + 1), true), 20 * at + 4_000 * random());
      setTimeout(() => gaps.see(headOf(200), false), 6_000);

      await mesh.sleep(15_000);
      expect(reported.reduce((sum, count) => sum + count, arriving.length)).toBe(200);
    }
  }));

test('a lost burst is reported once, without what came before the subscription', () =>
  testMesh({ nodes: 2 }, async (mesh) => {
    const early = await subscribe(mesh, 'early');
    await publish(mesh, 5);
    await mesh.sleep(130_000);
    const late = await subscribe(mesh, 'late');

    await lose(mesh, 7);
    await publish(mesh, 2);
    await mesh.sleep(20_000);
    expect(early).toEqual({ received: 7, reported: 7 });
    expect(late).toEqual({ received: 2, reported: 7 });
  }));

test('without a listener, a gap is logged or emitted as an error', () =>
  testMesh({ nodes: 2 }, async (mesh) => {
    const plain = await attach(1, 'plain');
    const errors: unknown[] = [];
    plain.on('error', (error) => errors.push(error));
    openTopic(plain, 'tic*').subscribe(() => undefined);
    await mesh.startOn(1, defineAgent({ name: 'reader', topics: [ticks.handle(() => undefined)] }));

    await lose(mesh, 3);
    expect(errors).toMatchObject([{ code: 'AMP-1424', facts: { topic: 'ticks', count: 3 } }]);
    expect(mesh.logs).toEqual([expect.stringContaining('Missed 3')]);
  }));

test('a subscriber that joins during a burst, and a publisher that moves, cause no gap', () =>
  testMesh({ nodes: 2 }, async (mesh) => {
    await publish(mesh, 5);
    await mesh.sleep(200);
    const counts = await subscribe(mesh, 'late');
    await publish(mesh, 5);
    await mesh.sleep(1_000);

    await mesh.kill(0);
    await mesh.restart(0);
    await publish(mesh, 5);
    await mesh.sleep(140_000);
    expect(counts).toEqual({ received: 10, reported: 0 });
  }));
