/** A replica that retires passes on or finishes its work, and what it cannot start ends as `not-started`. */
import { beforeEach, expect, test, vi } from 'vitest';
import { defineAgent } from '../../../client.ts';
import { hour, play, range, report, settle, sleep, spaced } from './scene.ts';

beforeEach(() => void vi.spyOn(console, 'warn').mockReturnValue());

test.each([{}, { durable: true }, { to: 'w' }])('an upgrade passes the queue on (%o)', (terms) =>
  play({}, async (scene, mesh) => {
    const deployed = await mesh.deploy(scene.worker('w', { tag: 'old' }), { replicas: [1] });
    const ending = settle(range(6, () => mesh.user.call(report, '10000', { ...hour, ...terms })));
    await sleep(1_000);
    await deployed.upgrade(scene.worker('w', { tag: 'new' }));
    expect([(await ending).ends, scene.counts]).toEqual([{ ok: 6 }, { old: 1, new: 5 }]);
  }),
);

test('no call is lost while replicas are replaced under load', () =>
  play({ nodes: 3 }, async (scene, mesh) => {
    const cashier = defineAgent({ name: 'cashier', concurrency: 64, skills: [report.handle(scene.work())] });
    const deployed = await mesh.deploy(cashier, { replicas: [1, 2] });
    const calls = spaced(240, 25, (at) => mesh.user.call(report, `1500 ${at}`, { durable: at % 2 === 0 }));
    const ending = settle(calls);
    await sleep(1_000);
    await deployed.upgrade(cashier);
    expect([(await ending).ends, scene.runs.length]).toEqual([{ ok: 240 }, 240]);
  }));

test('a retiring replica keeps the calls that would miss their deadline behind the queue of another', () =>
  play({}, async (scene, mesh) => {
    const [leaving] = await scene.pool(2);
    const ending = settle(range(10, () => mesh.user.call(report, '2000', { timeoutMs: 14_000 })));
    await sleep(500);
    await leaving!.retire();
    expect((await ending).ends).toEqual({ ok: 10 });
  }));

test('a stopping replica passes on the calls that it might not finish', () =>
  play({}, async (scene, mesh) => {
    const [leaving] = await scene.pool(2);
    const ending = settle(range(10, () => mesh.user.call(report, '4000', hour)));
    await sleep(500);
    await leaving!.stop(10_000);
    expect((await ending).ends).toEqual({ ok: 10 });
  }));

test('an idle replica retires at once', () =>
  play({}, async (scene, mesh) => {
    const [worker] = await scene.pool(1);
    await mesh.user.call(report, '0');
    expect((await settle([worker!.retire()])).seconds).toBeLessThan(0.1);
  }));

test.each([false, true])('the queue of a sole replica ends as not-started (durable: %s)', (durable) =>
  play({}, async (scene, mesh) => {
    const [worker] = await scene.pool(1);
    const ending = settle(range(4, () => mesh.user.call(report, '5000', { durable, timeoutMs: 30_000 })));
    await sleep(500);
    await worker!.retire(1_000);
    expect([(await ending).ends['not-started'], scene.runs.length]).toEqual([3, 1]);
  }),
);

test('a durable call that every replica refuses ends as not-started', () =>
  play({}, async (scene, mesh) => {
    await scene.pool(2, { queue: 1 });
    const { ends } = await settle(range(8, () => mesh.user.call(report, '2000', { durable: true })));
    expect(ends).toEqual({ ok: 4, 'not-started': 4 });
  }));

test('a bidder by mail that has begun to stop since its bid leaves its part to another bidder', () =>
  play({}, async (_, mesh) => {
    const define = (name: string, confidence: number, bidMs: number) =>
      defineAgent({
        name,
        onMessage: () => undefined,
        onBid: (_, self) => self.sleep(bidMs).then(() => confidence),
        skills: [report.handle((text, self) => self.sleep(Number(text)).then(() => name))],
      });
    const [leaving] = await mesh.start(define('leaving', 1, 0), define('staying', 0.5, 800));
    const holding = mesh.user.call(report, '25000', { to: 'leaving', timeoutMs: 30_000 });

    const parts = { one: report.with('0') };
    const team = mesh.user.formCoalition({ goal: 'Report', parts, attempts: 1, timeoutMs: 10_000 });
    await sleep(400);
    const stopping = leaving.stop();
    expect((await team).results).toEqual({ one: 'staying' });
    await Promise.all([holding, stopping]);
  }));
