/** One case for each way in which a wrong clock has harmed work, and for the meshes that were right beside it. */
import { type TestMesh, testMesh } from 'ampmesh/testing';
import { beforeEach, expect, test, vi } from 'vitest';
import { defineAgent, defineSkill, openMemory, type Self } from '../../../client.ts';

const hourMs = 3_600_000;
const dayMs = 24 * hourMs;
const timeLimitMs = 1e7;
const nap = defineSkill({ name: 'nap', description: 'Sleeps durably', state: { name: 'nap' } });
const echo = defineSkill({ name: 'echo', description: 'Repeats a text' });
const report = defineSkill({ name: 'report', description: 'Sets the valve' });

const defineSleeper = (name: string) =>
  defineAgent({ name, skills: [nap.handle((ms, self) => self.sleep(Number(ms)).then(() => self.name))] });
const defineSensor = () =>
  defineAgent({
    name: 'sensor',
    skills: [report.handle((value, self) => self.graph.set('valve', 'is', String(value)))],
  });

/** Runs code in an agent of that machine, and so with its clock. */
async function runOn<Value>(
  mesh: TestMesh,
  node: number,
  work: (self: Self) => Promise<Value>,
): Promise<Value> {
  const ended = Promise.withResolvers<Value>();
  const onStart = (self: Self) => void self.sleep(3_000).then(() => ended.resolve(work(self)));
  await mesh.startOn(node, defineAgent({ name: 'requester', onStart }));
  return ended.promise;
}

beforeEach(() => void vi.spyOn(console, 'warn').mockReturnValue());

test.each([
  { nodes: 4, node: 0, aheadMs: hourMs },
  { nodes: 4, node: 1, aheadMs: hourMs },
  { nodes: 4, node: 2, aheadMs: hourMs },
  { nodes: 4, node: 2, aheadMs: dayMs },
  { nodes: 2, node: 0, aheadMs: hourMs },
])('durable runs finish while keeper $node of $nodes steps $aheadMs ms ahead', ({ nodes, node, aheadMs }) =>
  testMesh({ nodes, timeLimitMs }, async (mesh) => {
    await mesh.deploy(defineSleeper('sleeper'), { replicas: [nodes - 1] });
    await mesh.sleep(70_000);
    const [user] = await mesh.startOn(nodes - 1, defineAgent({ name: 'caller' }));
    async function run(ms: number): Promise<number> {
      const startedAt = performance.now();
      await user.call(nap, String(ms), { key: String(ms), timeoutMs: 600_000 });
      return Math.floor((performance.now() - startedAt) / 2_000) * 2_000;
    }

    const runs = [run(8_000), run(180_000)];
    await mesh.sleep(2_000);
    await mesh.setClock(node, aheadMs);
    runs.push(run(2_000));
    await mesh.sleep(60_000);
    await mesh.setClock(node, 0);
    expect(await Promise.all(runs)).toEqual([8_000, 180_000, 2_000]);
  }),
);

test('a durable sleep keeps its length while the clock of its only worker steps ahead', () =>
  testMesh({ nodes: 4, timeLimitMs }, async (mesh) => {
    await mesh.deploy(defineSleeper('sleeper'), { replicas: [3] });
    const startedAt = Date.now();
    const runs = [8_000, 180_000].map(async (ms) => {
      await mesh.user.call(nap, String(ms), { key: String(ms), timeoutMs: 600_000 });
      return Math.round((Date.now() - startedAt) / 4_000) * 4_000;
    });

    await mesh.sleep(2_000);
    await mesh.setClock(3, hourMs);
    expect(await Promise.all(runs)).toEqual([8_000, 180_000]);
  }));

test('three keepers with the right time serve on, although four other machines are ahead', () =>
  testMesh({ nodes: 7, timeLimitMs }, async (mesh) => {
    const others = [3, 4, 5, 6];
    for (const node of others) await mesh.crash(node);
    await mesh.startOn(0, defineSleeper('sleeper'));
    await mesh.sleep(60_000);
    await mesh.user.call(nap, '0', { key: 'a' });
    await mesh.sleep(60_000);

    const running = mesh.user.call(nap, '40000', { key: 'a', timeoutMs: 60_000 });
    for (const node of others) await Promise.all([mesh.setClock(node, 40_000), mesh.restart(node)]);
    expect(await running).toBe('sleeper');
    expect(await mesh.user.call(nap, '0', { key: 'b' })).toBe('sleeper');
  }));

test.each([dayMs, -dayMs])(
  'a machine that is %i ms ahead gets work only if no other can take it',
  (aheadMs) =>
    testMesh({ nodes: 4, timeLimitMs }, async (mesh) => {
      const define = (name: string) =>
        defineAgent({ name, skills: [nap.handle(() => name), echo.handle(() => name)] });
      await mesh.startOn(1, define('right'));
      await mesh.setClock(2, Math.min(0, aheadMs));
      await mesh.startOn(2, define('wrong'));
      await mesh.setClock(2, aheadMs);

      const keys = ['a', 'b', 'c', 'd', 'e', 'f'];
      const calls = keys.flatMap((key) => [mesh.user.call(nap, '', { key }), mesh.user.call(echo, '')]);
      expect(new Set(await Promise.all(calls))).toEqual(new Set(['right']));
    }),
);

test.each(['joined before', 'joined under the fast clock', 'has ended'])(
  'a later value stays, if the agent on the fast machine %s',
  (story) =>
    testMesh({ nodes: 3, timeLimitMs }, async (mesh) => {
      const isLate = story === 'joined under the fast clock';
      const { replicas } = await mesh.deploy(defineSensor(), { replicas: [1] });
      await mesh.setClock(1, 600_000);
      if (isLate) await runOn(mesh, 1, (self) => self.graph.set('valve', 'is', 'open'));
      else await mesh.user.call(report, 'open');

      await mesh.sleep(10_000);
      await mesh.user.graph.set('valve', 'is', 'shut');
      if (story === 'has ended') await replicas[0]!.stop();
      await mesh.setClock(1, 0);
      for (const ms of [10_000, 660_000]) {
        await mesh.sleep(ms);
        expect((await mesh.user.graph.get('valve', 'is'))?.value).toBe('shut');
      }
    }),
);

test.each([-45_000, -600_000, -dayMs, -30 * dayMs, 600_000, dayMs, 30 * dayMs])(
  'an agent that joins under a clock %i ms ahead replaces an older value at once',
  (aheadMs) =>
    testMesh({ nodes: 3, timeLimitMs }, async (mesh) => {
      const readRegister = (self: Self) => openMemory(self.agent, 'commons').register<string>('mode');
      await mesh.setClock(1, aheadMs);
      await mesh.user.graph.set('valve', 'is', 'open');
      await readRegister(mesh.user).set('auto');

      await runOn(mesh, 1, async (self) => {
        expect((await self.graph.get('valve', 'is'))?.value).toBe('open');
        await self.graph.set('valve', 'is', 'shut');
        await readRegister(self).set('manual');
      });
      await mesh.sleep(1_000);
      expect((await mesh.user.graph.get('valve', 'is'))?.value).toBe('shut');
      expect(await readRegister(mesh.user).get()).toBe('manual');
    }),
);

test.each([600_000, 2 * dayMs, -600_000, -2 * dayMs])(
  'the agents of a machine that is %i ms ahead still work with each other',
  (aheadMs) =>
    testMesh({ nodes: 3, timeLimitMs }, async (mesh) => {
      await mesh.setClock(1, aheadMs);
      await mesh.sleep(5_000);
      await mesh.startOn(1, defineAgent({ name: 'worker', skills: [echo.handle(String)] }));

      await runOn(mesh, 1, async (self) => {
        expect(await self.call(echo, 'a')).toBe('a');
        expect(await self.call(echo, 'a', { durable: true })).toBe('a');
        const { results } = await self.formCoalition({ goal: 'Echo', parts: { one: echo.with('b') } });
        expect(results.one).toBe('b');
      });
    }),
);

test('while a key has ended by the agreed time, a value that could lose is refused, and a claim is written', () =>
  testMesh({ nodes: 3, timeLimitMs }, async (mesh) => {
    const [gauge] = await mesh.startOn(0, defineAgent({ name: 'gauge' }));
    for (const node of [1, 2]) await mesh.setClock(node, 2 * dayMs);
    await runOn(mesh, 1, (self) => self.graph.set('valve', 'is', 'open'));
    await mesh.sleep(3_000);

    const named = { code: 'AMP-1012', message: expect.stringContaining('2 days behind') };
    await expect(gauge.graph.set('valve', 'is', 'shut')).rejects.toMatchObject(named);
    await gauge.graph.claim('The pump is off', { subject: 'pump', predicate: 'state', value: 'off' });
    expect((await gauge.graph.get('pump', 'state'))?.value).toBe('off');
  }));

test('a machine that is 90 s behind may still claim a value', () =>
  testMesh({ nodes: 3 }, async (mesh) => {
    const [gauge] = await mesh.startOn(0, defineAgent({ name: 'gauge' }));
    for (const node of [1, 2]) await mesh.setClock(node, 90_000);
    await gauge.graph.claim('The pump is off', { subject: 'pump', predicate: 'state', value: 'off' });
    expect((await gauge.graph.get('pump', 'state'))?.value).toBe('off');
    expect(console.warn).toHaveBeenCalledWith(expect.stringContaining('90 seconds behind'));
  }));

test.each([
  { role: 'requester', node: 1, aheadMs: 25_000 },
  { role: 'requester', node: 1, aheadMs: -25_000 },
  { role: 'worker', node: 2, aheadMs: 25_000 },
  { role: 'worker', node: 2, aheadMs: -25_000 },
])('short deadlines hold while the $role is $aheadMs ms ahead', ({ node, aheadMs }) =>
  testMesh({ nodes: 5, timeLimitMs }, async (mesh) => {
    const sense = defineSkill({ name: 'sense', description: 'Reads the lamp and the trace' });
    const onBallot = (_: unknown, self: Self) => self.sleep(500).then(() => 'yes');
    const skills = [
      echo.handle((text, self) => self.sleep(500).then(() => text)),
      sense.handle(async (_, self) => {
        const lamp = await self.graph.get('lamp', 'is');
        const [trace] = await self.traces.sense('spot');
        return `${lamp?.value} ${trace?.amount.toFixed(1)}`;
      }),
    ];
    await mesh.setClock(node, aheadMs);
    for (const at of [0, 2, 3, 4]) {
      await mesh.startOn(at, defineAgent({ name: `v${at}`, onBallot, skills: at === 2 ? skills : [] }));
    }
    await mesh.sleep(30_000);

    await runOn(mesh, 1, async (self) => {
      const vote = {
        question: 'Go?',
        options: ['yes', 'no'],
        voters: ['v0', 'v2', 'v3', 'v4'],
        timeoutMs: 10_000,
      };
      for (const rule of ['unanimity', 'byzantine'] as const) {
        expect((await self.decide({ ...vote, rule })).outcome).toBe('yes');
      }
      expect(await self.call(echo, 'x', { durable: true, timeoutMs: 10_000 })).toBe('x');

      await self.graph.set('lamp', 'is', 'on', { expiresInMs: 15_000 });
      await self.traces.deposit('spot', { halfLifeMs: 10_000 });
      await self.sleep(1_000);
      expect(await self.call(sense, '')).toBe('on 0.9');
      await self.sleep(15_000);
      expect(await self.call(sense, '')).toMatch(/^undefined/);
    });
  }),
);

test.each([
  { node: 1, aheadMs: -600_000, clock: "The clock of this machine is 10 minutes behind its neighbours'." },
  { node: 1, aheadMs: 600_000, clock: "The clock of this machine is 10 minutes ahead of its neighbours'." },
  { node: 1, aheadMs: 2 * dayMs, clock: "The clock of this machine is 2 days ahead of its neighbours'." },
  { node: 2, aheadMs: -600_000, clock: "The clock of the machine n2 is 10 minutes behind this machine's." },
  { node: 2, aheadMs: 600_000, clock: "The clock of the machine n2 is 10 minutes ahead of this machine's." },
])('a result is right, or names the clock: $clock', ({ node, aheadMs, clock }) =>
  testMesh({ nodes: 3, timeLimitMs }, async (mesh) => {
    await mesh.setClock(node, aheadMs);
    await mesh.startOn(2, defineAgent({ name: 'worker', skills: [echo.handle(String)] }));

    await runOn(mesh, 1, async (self) => {
      const named = { facts: { clock }, message: expect.stringContaining(clock) };
      const call = () => self.call(echo, 'hello');
      const parts = { one: echo.with('hello') };
      const coalition = async () => (await self.formCoalition({ goal: 'Echo', parts })).results.one;
      // The others accept an agent that has joined on a fast clock, because its record has the agreed time.
      for (const request of [call, coalition]) {
        if (node === 1 && aheadMs === 600_000) expect(await request()).toBe('hello');
        else await expect(request()).rejects.toMatchObject(named);
      }

      await mesh.setClock(node, 0);
      await self.sleep(10_000);
      expect(await self.call(echo, 'hello')).toBe('hello');
      await expect(self.call(report, '')).rejects.not.toHaveProperty('facts.clock');
    });
  }),
);
