/** Many requesters and few places, in virtual time. Each expected time is the best possible, in whole seconds. */
import { beforeEach, expect, test, vi } from 'vitest';
import { defineAgent } from '../../../client.ts';
import { testMesh } from '../../../testing/index.ts';
import {
  form,
  frames,
  gpu,
  gpus,
  listWinners,
  render,
  secondsOf,
  startStudios,
  train,
  work,
} from './studio.ts';
import { range } from './workload.ts';

beforeEach(() => void vi.spyOn(console, 'warn').mockReturnValue());

test('ten requesters spread over ten idle workers', () =>
  testMesh(async (mesh) => {
    await mesh.start(...gpus(10));
    const studios = await startStudios(mesh, 10);
    expect(await secondsOf(...studios.map((studio) => form(studio, frames(1, 10_000))))).toBe(10);
  }));

test('parts wait for workers that are almost done', () =>
  testMesh(async (mesh) => {
    const [, ...busy] = await mesh.start(...gpus(8));
    const calls = busy.map((to) => mesh.user.call(render, '1500', { to }));
    await mesh.sleep(500);
    expect(await secondsOf(form(mesh.user, frames(8, 10_000)), ...calls)).toBe(11);
  }));

test('eight replicas take eight parts', () =>
  testMesh(async (mesh) => {
    await mesh.deploy(gpu('gpu'), { replicas: 8 });
    expect(await secondsOf(form(mesh.user, frames(8, 10_000)))).toBe(10);
  }));

test('a worker that starts while parts wait gets some of them', () =>
  testMesh(async (mesh) => {
    await mesh.start(gpu('first'));
    const winners = listWinners(mesh.user, frames(3, 10_000));
    await mesh.sleep(1_000);
    await mesh.start(gpu('second'));
    expect(await winners).toEqual(['first', 'second', 'first']);
  }));

test('a worker that stops finishes its part, and passes the waiting ones on', () =>
  testMesh(async (mesh) => {
    const [leaver] = await mesh.start(gpu('leaver', { onBid: () => 1 }), gpu('stayer', { onBid: () => 0.1 }));
    const winners = listWinners(mesh.user, frames(3, 2_000));
    await mesh.sleep(1_000);
    await leaver.stop();
    expect(await winners).toEqual(['leaver', 'stayer', 'stayer']);
  }));

test('six requesters take three dependent steps on four workers', () =>
  testMesh(async (mesh) => {
    await mesh.start(...gpus(4));
    const chains = (await startStudios(mesh, 6)).map(async (studio, at) => {
      await mesh.sleep(400 * at);
      for (let step = 0; step < 3; step++) await form(studio, frames(2, 2_000));
    });
    expect(await secondsOf(...chains)).toBe(18);
  }));

test('the only trainer leaves the rendering to another', () =>
  testMesh(async (mesh) => {
    await mesh.start(gpu('both', { onBid: () => 0.7 }), gpu('plain', { skills: [render.handle(work)] }));
    expect(await listWinners(mesh.user, [render.with('5000'), train.with('5000')])).toEqual([
      'plain',
      'both',
    ]);
  }));

test('twenty workers share ten coalitions, and one of 1,000 parts', () =>
  testMesh(async (mesh) => {
    await mesh.start(...gpus(20));
    expect(await secondsOf(...range(10, () => form(mesh.user, frames(10, 3_000))))).toBe(15);
    expect(await secondsOf(form(mesh.user, frames(1_000, 300)))).toBeLessThanOrEqual(16);
  }));

test.each([{}, { onMessage: () => undefined }])('one worker finishes 80 coalitions at once: %o', (way) =>
  testMesh({ nodes: 1 }, async (mesh) => {
    await mesh.start(gpu('only', { ...way, concurrency: 16 }));
    expect(await secondsOf(...range(80, () => form(mesh.user, frames(1, 0))))).toBe(0);
  }),
);

test('a bidder by mail gets more parts than one message lists', () =>
  testMesh({ nodes: 2 }, async (mesh) => {
    await mesh.startOn(1, gpu('only', { onMessage: () => undefined, concurrency: 100 }));
    expect(await secondsOf(form(mesh.user, frames(40, 5_000)))).toBeLessThan(25);
  }));

test('nested coalitions do not deadlock', () =>
  testMesh(async (mesh) => {
    const nest = render.handle((ms, self) =>
      ms === '0' ? form(self, frames(2, 2_000)).then(String) : work(ms, self),
    );
    await mesh.start(...gpus(3, { skills: [nest] }));
    const studios = await startStudios(mesh, 3);
    expect(await secondsOf(...studios.map((studio) => form(studio, frames(2, 0))))).toBeLessThanOrEqual(10);
  }));

test('a broken top bidder delays nothing', () =>
  testMesh(async (mesh) => {
    const skills = [render.handle(() => Promise.reject(new Error('no memory')))];
    await mesh.start(...gpus(2), gpu('broken', { skills, onBid: () => 0.9 }));
    expect(await secondsOf(form(mesh.user, frames(6, 6_000)))).toBe(18);
  }));

test('a crash costs only the lost workers', () =>
  testMesh(async (mesh) => {
    await mesh.start(...gpus(6));
    const crash = mesh.sleep(2_000).then(() => mesh.crash(1));
    expect(await secondsOf(crash, ...range(4, () => form(mesh.user, frames(4, 4_000))))).toBe(16);
  }));

test('the tickets of a dead requester block a place only once', () =>
  testMesh(async (mesh) => {
    await mesh.startOn(0, gpu('only'));
    const [other] = await mesh.startOn(1, defineAgent({ name: 'studio' }));
    void Promise.allSettled(range(8, () => form(other, frames(1, 2_000))));
    await mesh.sleep(1_000);
    await mesh.crash(1);
    expect(await secondsOf(form(mesh.user, frames(1, 2_000)))).toBe(2);
  }));

test("the only bidder's machine may stall", () =>
  testMesh({ nodes: 2 }, async (mesh) => {
    await mesh.startOn(1, gpu('only'));
    const stall = mesh.freeze(1).then(() => mesh.thaw(1));
    expect(await secondsOf(form(mesh.user, frames(1, 0)))).toBe(3);
    await stall;
  }));

test.each([undefined, 1.2])(
  'a slow bidder of 0.99 beats a quick one of 0.1, with a promise of %s',
  (factor) =>
    testMesh({ nodes: 2 }, async (mesh) => {
      const define = (name: string, confidence: number, ms: number) =>
        gpu(name, {
          skills: [render.handle((_, self) => work(String(ms), self))],
          onBid: () => ({ confidence, timeMs: factor && factor * ms }),
        });
      await mesh.start(define('slow', 0.99, 9_000), define('quick', 0.1, 50));

      const winners = range(20, (at) =>
        mesh.sleep(8_000 * at).then(() => listWinners(mesh.user, frames(1, 0))),
      );
      expect((await Promise.all(winners)).flat()).toEqual(range(20, () => 'slow'));
    }),
);

test.each([300, 1_000, 4_000, 8_000])('a hanging worker loses calls with a timeout of %i ms', (timeoutMs) =>
  testMesh({ nodes: 2 }, async (mesh) => {
    let stuck = '';
    const skills = [render.handle((ms, self) => work(self.did === stuck ? '20000' : ms, self))];
    await mesh.start(...gpus(2, { skills }));
    stuck = await mesh.user.call(render, '20');

    let failedCount = 0;
    for (let count = 0; count < 40; count++) {
      await mesh.user.call(render, '20', { timeoutMs }).catch(() => failedCount++);
    }
    expect(failedCount).toBeGreaterThan(0);
    expect(failedCount).toBeLessThanOrEqual(5);
  }),
);
