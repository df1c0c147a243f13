/** What a worker's own queue guarantees, and moves must not take away. */
import { beforeEach, expect, test, vi } from 'vitest';
import { defineAgent } from '../../../client.ts';
import { chat, hour, label, play, range, report, scan, settle, sleep, spaced } from './scene.ts';

beforeEach(() => void vi.spyOn(console, 'warn').mockReturnValue());
const inOrder = range(12, Number);

test('one replica serves in the order of arrival, across skills and callers', () =>
  play({}, async (scene) => {
    await scene.pool(1);
    const callers = await scene.callers(3);
    await settle(
      spaced(12, 300, (at) => callers[at >> 2]!.call(at % 4 === 3 ? label : report, `1000 ${at}`)),
    );
    expect(scene.order).toEqual(inOrder);
  }));

test('calls to one named agent stay there, in order', () =>
  play({}, async (scene, mesh) => {
    await scene.pool(3);
    await settle(spaced(12, 5, (at) => mesh.user.call(report, `1000 ${at}`, { to: 'w1' })));
    expect([scene.counts, scene.order]).toEqual([{ w1: 12 }, inOrder]);
  }));

test('calls to a deployment stay in order beside an idle agent with the same skill', () =>
  play({}, async (scene, mesh) => {
    await mesh.deploy(scene.worker('own'), { replicas: [1] });
    await scene.pool(1);
    await settle(spaced(12, 5, (at) => mesh.user.call(report, `1000 ${at}`, { to: 'own' })));
    expect([scene.counts, scene.order]).toEqual([{ own: 12 }, inOrder]);
  }));

test('the calls of an idle replica do not move back to it', () =>
  play({}, async (scene) => {
    const [caller] = await scene.pool(2);
    await settle(spaced(12, 5, (at) => caller!.call(report, `1000 ${at}`)));
    expect(scene.order).toEqual(inOrder);
  }));

test('calls stay in order beside an idle replica with another audience', () =>
  play({}, async (scene, mesh) => {
    await scene.pool(1, { audience: ['nobody'] });
    await mesh.startOn(0, scene.worker('open'));
    const { ends } = await settle(spaced(12, 700, (at) => mesh.user.call(report, `1000 ${at}`)));
    expect([ends, scene.order]).toEqual([{ ok: 12 }, inOrder]);
  }));

test.each([1, 4])('%i busy workers never wait for a slow network', (count) =>
  play({ roundTripMs: 200 }, async (scene, mesh) => {
    await scene.pool(count);
    const { ends, seconds } = await settle(range(40 * count, () => mesh.user.call(report, '500')));
    expect(ends).toEqual({ ok: 40 * count });
    expect(seconds).toBeLessThan(21);
  }),
);

test('calls that would end too late are refused at once', () =>
  play({}, async (scene, mesh) => {
    await scene.pool(2);
    await settle(range(2, () => mesh.user.call(report, '2000')));
    const callers = await scene.callers(24);
    const all = await Promise.all(
      callers.map((caller) => settle([caller.call(report, '2000', { timeoutMs: 10_000 })])),
    );

    const refused = all.filter(({ ends }) => ends['not-started']);
    expect([all.filter(({ ends }) => ends.ok).length, refused.length]).toEqual([8, 16]);
    expect(Math.max(...refused.map(({ seconds }) => seconds))).toBeLessThan(0.5);
  }));

test('a full queue refuses further calls', () =>
  play({}, async (scene, mesh) => {
    await scene.pool(2, { queue: 1 });
    const { ends } = await settle(range(8, () => mesh.user.call(report, '2000')));
    expect(ends).toEqual({ ok: 4, 'not-started': 4 });
  }));

test.each([1, 3])('%i replicas that all stop finish their queues', (count) =>
  play({}, async (scene, mesh) => {
    const workers = await scene.pool(count);
    const ending = settle(range(6 * count, () => mesh.user.call(report, '2000')));
    await sleep(1_000);
    await Promise.all(workers.map((worker) => worker.stop()));
    expect((await ending).ends).toEqual({ ok: 6 * count });
  }),
);

test('a sole replica that stops starts short calls, although its last one was long', () =>
  play({}, async (scene, mesh) => {
    const [worker] = await scene.pool(1);
    await mesh.user.call(report, '50000');
    const ending = settle(range(5, () => mesh.user.call(report, '1000', hour)));
    await sleep(500);
    await worker!.stop();
    expect((await ending).ends).toEqual({ ok: 5 });
  }));

test('an idle replica on the caller’s node still wins', () =>
  play({}, async (scene, mesh) => {
    await scene.pool(6);
    await mesh.startOn(0, scene.worker('here'));
    for (const caller of await scene.callers(6)) await caller.call(report, '500');
    expect(scene.counts).toEqual({ here: 6 });
  }));

test('among three replicas, every first call goes to the best', () =>
  play({}, async (scene) => {
    await scene.pool(3);
    for (const caller of await scene.callers(6)) await caller.call(report, '50');
    expect(Object.values(scene.counts)).toEqual([6]);
  }));

test('waiting calls count as open work', () =>
  play({}, async (scene, mesh) => {
    const [worker] = await scene.pool(1);
    const ending = settle(range(20, () => mesh.user.call(report, '500')));
    await sleep(400);
    expect(worker!.agent.work.report()).toMatchObject([{ open: 20 }]);
    await ending;
  }));

test('one place opens one stream at a time', () =>
  play({}, async (_, mesh) => {
    const open = { now: 0, most: 0 };
    const handler = scan.handle(async function* () {
      open.now += 1;
      open.most = Math.max(open.most, open.now);
      yield* range(40, String);
      open.now -= 1;
    });
    await mesh.startOn(1, defineAgent({ name: 'gpu', concurrency: 1, skills: [handler] }));
    await Promise.all(range(5, () => Array.fromAsync(mesh.user.stream(scan, ''))));
    expect(open.most).toBe(1);
  }));

test('the calls of each key stay in order while they move', () =>
  play({}, async (scene, mesh) => {
    const seen: Record<string, string> = {};
    const append = chat.handle(async (text, _, { key }) => {
      await sleep(200);
      seen[key] = (seen[key] ?? '') + text;
      return 'ok';
    });
    const define = (name: string) =>
      defineAgent({ name, concurrency: 1, skills: [report.handle(scene.work()), append] });
    await mesh.startOn(1, ...range(3, (at) => define(`w${at}`)));

    await Promise.all([
      ...spaced(6, 2_000, () => mesh.user.call(report, '3000')),
      ...spaced(30, 400, (at) => mesh.user.call(chat, String(Math.floor(at / 3)), { key: `k${at % 3}` })),
    ]);
    expect(Object.values(seen)).toEqual(range(3, () => '0123456789'));
  }));
