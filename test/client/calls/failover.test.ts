/** Calls under faults and load, in the test mesh: replicas, lost nodes, flow control and the context of a chain. */
import { type TestMesh, testMesh } from 'ampmesh/testing';
import { describe, expect, test } from 'vitest';
import { type AgentDefinition, AmpError, defineAgent, defineSkill } from '../../../client.ts';

const work = defineSkill({ name: 'work', description: 'Works on a text' });
const lookUp = defineSkill({ name: 'look_up', description: 'Looks a text up', idempotent: true });
const times = <Value>(count: number, make: (at: number) => Value) =>
  Array.from({ length: count }, (_, at) => make(at));
const endOf = (call: Promise<unknown>) =>
  call.then(
    () => 'ok',
    (error: AmpError) => error.code,
  );

/** Replicas that take `ms` for a call, and list the calls that they start. */
function replicate(skill: typeof work, count: number, ms: number, init = {}) {
  const runs: string[] = [];
  const handler = skill.handle(async (text, self) => {
    runs.push(text);
    await self.sleep(ms);
    return self.name;
  }, init);
  return { runs, agents: times(count, (at) => defineAgent({ name: `w${at}`, skills: [handler] })) };
}

/** Starts calls at a steady rate, and resolves with how each ended. */
async function load(
  mesh: TestMesh,
  perSecond: number,
  count: number,
  call: (text: string) => Promise<unknown>,
) {
  const ends: Promise<string>[] = [];
  for (const startMs = Date.now(); ends.length < count; await mesh.sleep(10)) {
    while (ends.length < Math.min(count, ((Date.now() - startMs) * perSecond) / 1_000)) {
      ends.push(endOf(call(String(ends.length))));
    }
  }
  return Promise.all(ends);
}

describe('replicas', () => {
  test.each([0, 1_000])('three share a burst of calls that take %i ms', (ms) =>
    testMesh(async ({ user, start }) => {
      await start(...replicate(work, 3, ms).agents);
      for (const _ of [1, 2]) {
        const names = await Promise.all(times(30, () => user.call(work, 'a')));
        const counts = times(3, (at) => names.filter((name) => name === `w${at}`).length);
        expect(counts.filter((count) => count < 6 || count > 15)).toEqual([]);
      }
    }),
  );

  test('single calls go to the replica on the same node', () =>
    testMesh(async ({ user, start }) => {
      await start(...replicate(work, 3, 0).agents);
      for (const _ of times(5, String)) expect(await user.call(work, 'a')).toBe('w0');
    }));

  test('a graceful stop loses no call', () =>
    testMesh(async (mesh) => {
      const { runs, agents } = replicate(work, 3, 100);
      const [, second, third] = await mesh.start(...agents);
      const ends = load(mesh, 200, 400, (text) => mesh.user.call(work, text));
      await mesh.sleep(700);
      await Promise.all([second!.stop(), third!.stop()]);
      expect(new Set(await ends)).toEqual(new Set(['ok']));
      expect(runs).toHaveLength(400);
    }));

  test('an idempotent call leaves a replica behind a split within seconds', () =>
    testMesh(async (mesh) => {
      await mesh.start(...replicate(lookUp, 3, 100).agents);
      const ends = load(mesh, 200, 800, (text) => mesh.user.call(lookUp, text, { timeoutMs: 6_000 }));
      await mesh.sleep(500);
      await mesh.split([0, 1], [2]);
      expect(new Set(await ends)).toEqual(new Set(['ok']));
    }));

  test.each([1, 2, 3, 4])('calls survive lost nodes and a split, and none runs twice (seed %i)', (seed) =>
    testMesh({ seed }, async (mesh) => {
      const { runs, agents } = replicate(work, 3, 300);
      await mesh.start(...agents);
      const ends = load(mesh, 30, 500, (text) => mesh.user.call(work, text));
      await mesh.sleep(200 * seed);
      await mesh.kill(seed % 3);
      await mesh.restart(seed % 3);
      await mesh.split([0, 1], [2]);
      await mesh.heal();
      await mesh.kill((seed + 1) % 3);
      expect(new Set(await ends)).toEqual(new Set(['ok']));
      expect(runs.toSorted()).toEqual(times(500, String).toSorted());
    }),
  );

  test('a call whose process ends has an unknown outcome, and its successor does not run it', () =>
    testMesh(async (mesh) => {
      const { runs, agents } = replicate(work, 1, 10_000);
      const [worker] = await mesh.startOn(1, agents[0]!);
      const call = mesh.user.call(work, 'pay').catch((error: unknown) => error);
      await mesh.until(() => runs);
      await mesh.split([0], [1, 2]);
      worker.agent.close();
      await mesh.startOn(1, agents[0]!);
      await mesh.heal();
      expect(await call).toMatchObject({ code: 'AMP-1430', facts: { outcome: 'unknown' } });
      expect(runs).toEqual(['pay']);
      expect(await mesh.user.call(work, 'next')).toBe('w0');
    }));

  test('a call waits for an agent that restarts', () =>
    testMesh(async (mesh) => {
      const [agent] = replicate(work, 1, 0).agents;
      const [worker] = await mesh.startOn(1, agent!);
      await mesh.user.call(work, 'a');
      await worker.stop();
      const calls = [mesh.user.call(work, 'a'), mesh.user.call(work, 'a', { to: 'w0' })];
      await mesh.sleep(3_000);
      await mesh.startOn(2, agent!);
      expect(await Promise.all(calls)).toEqual(['w0', 'w0']);
    }));
});

describe('flow control', () => {
  test.each([2, 10])(
    'at %i times its capacity a skill stays fully used, and refuses the rest at once',
    (factor) =>
      testMesh(async (mesh) => {
        const { runs, agents } = replicate(work, 1, 1_000);
        await mesh.startOn(1, ...agents);
        const refusedMs: number[] = [];
        const ends = await load(mesh, 16 * factor, 16 * factor * 15, (text) => {
          const startMs = Date.now();
          return mesh.user.call(work, text, { timeoutMs: 4_000 }).catch((error: unknown) => {
            refusedMs.push(Date.now() - startMs);
            throw error;
          });
        });
        expect(new Set(ends)).toEqual(new Set(['ok', 'AMP-1431']));
        expect(ends.filter((end) => end === 'ok')).toHaveLength(runs.length);
        expect(runs.length).toBeGreaterThan(16 * 15);
        expect(refusedMs.toSorted((a, b) => a - b)[refusedMs.length >> 1]).toBeLessThan(100);
      }),
  );

  test('a full queue refuses, and the concurrency holds', () =>
    testMesh(async ({ user, start }) => {
      await start(...replicate(work, 1, 1_000, { concurrency: 1, queue: 2 }).agents);
      const startMs = Date.now();
      const ends = await Promise.all(times(4, () => endOf(user.call(work, 'a'))));
      expect(ends).toEqual(['ok', 'ok', 'ok', 'AMP-1431']);
      expect(Date.now() - startMs).toBeGreaterThan(3_000);
    }));

  test.each([false, true])('handlers that call each other back do not deadlock (durable: %s)', (durable) =>
    testMesh(async ({ user, start }) => {
      const check = defineSkill({ name: 'check', description: 'Checks a plan' });
      const plan = work.handle(
        (text, self) => (text === 'detail' ? 'ok' : self.call(check, text, { durable })),
        { concurrency: 1 },
      );
      await start(
        defineAgent({ name: 'planner', skills: [plan] }),
        defineAgent({
          name: 'checker',
          skills: [check.handle((_, self) => self.call(work, 'detail', { durable }))],
        }),
      );
      expect(await Promise.all(times(20, () => user.call(work, 'plan', { durable })))).toEqual(
        times(20, () => 'ok'),
      );
    }),
  );
});

describe('a chain', () => {
  const last = defineSkill({ name: 'last', description: 'Acts at the end of a chain' });
  function chain(waitMs: number, seen: unknown[]): AgentDefinition[] {
    const pause = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));
    const forward = work.handle(async (text, self, { traceparent }) => {
      seen.push(traceparent);
      await pause(waitMs);
      return self.call(last, text);
    });
    const act = last.handle(async (_, self, { traceparent, caller }) => {
      seen.push(traceparent, caller.name);
      await self.sleep(2_000);
      seen.push('acted');
      return 'done';
    });
    return [
      defineAgent({ name: 'second', skills: [forward] }),
      defineAgent({ name: 'third', skills: [act] }),
    ];
  }

  test('shares one OpenTelemetry trace, and each handler knows its caller', () =>
    testMesh(async ({ user, start }) => {
      const seen: string[] = [];
      await start(...chain(0, seen));
      await user.call(work, 'a', { traceparent: `00-${'a'.repeat(32)}-${'b'.repeat(16)}-01` });
      const inTrace = expect.stringMatching(/^00-a{32}-/);
      expect(seen).toEqual([inTrace, inTrace, 'second', 'acted']);
      expect(seen[0]).not.toBe(seen[1]);
    }));

  test.each([
    [0, false],
    [3_000, false],
    [0, true],
    [3_000, true],
  ])('ends with the first deadline (the second agent waits %i ms; durable: %s)', (waitMs, durable) =>
    testMesh(async ({ user, start, sleep }) => {
      const seen: unknown[] = [];
      await start(...chain(waitMs, seen));
      await expect(user.call(work, 'a', { timeoutMs: 1_000, durable })).rejects.toMatchObject({
        code: 'AMP-1505',
      });
      await sleep(10_000);
      expect(seen).not.toContain('acted');
    }),
  );

  test('ends when its caller cancels, or leaves the mesh', () =>
    testMesh(async ({ user, start, sleep }) => {
      const seen: unknown[] = [];
      const [leaver] = await start(defineAgent({ name: 'leaver' }), ...chain(0, seen));
      await expect(user.call(work, 'a', { signal: AbortSignal.timeout(500) })).rejects.not.toBeInstanceOf(
        AmpError,
      );
      const left = endOf(leaver.call(work, 'a'));
      await sleep(500);
      await leaver.stop();
      await sleep(10_000);
      expect([await left, seen.filter((name) => name === 'second').length]).toEqual(['AMP-1211', 2]);
      expect(seen).not.toContain('acted');
    }));
});
