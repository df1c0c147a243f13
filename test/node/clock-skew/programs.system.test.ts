/** Programs on machines whose clocks are wrong, or jump. */
import { expect, test } from 'vitest';
import {
  type AgentDefinition,
  createAgentKey,
  defineAgent,
  defineSkill,
  type RunningAgent,
  startAgents,
} from '../../../index.ts';
import { addressOfPlace } from '../../../sim/programs/virtual-network.ts';
import { testMesh } from '../../../testing/index.ts';
import { runVirtually } from '../../../testing/virtual-world.ts';
import { allowJumps } from '../../crdt/long-histories/jumping-clock.ts';

const hourMs = 3_600_000;
const sleep = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));

interface Machines {
  start(node: number, agent: AgentDefinition): Promise<RunningAgent>;
  /** Moves all clocks ahead, as when the machines sleep. */
  jump(ms: number): void;
}

/** Each node's clock is off by its skew. */
function withClocks(skewsMs: readonly number[], play: (machines: Machines) => Promise<void>): Promise<void> {
  const init = { nodes: skewsMs.length, seed: 1, timeLimitMs: 100 * hourMs, peers: { skewsMs } };

  return runVirtually(init, async ({ world }) => {
    const jump = allowJumps(world.kernel);
    for (const { index } of world.places) world.boot(index);
    const stateKey = await createAgentKey();
    await sleep(30_000);

    async function start(node: number, agent: AgentDefinition): Promise<RunningAgent> {
      const connect = async () => ({ nodes: [addressOfPlace(node)], key: await createAgentKey() });
      const [started] = await startAgents([agent], { connect, stateKey, onWarning: () => undefined });
      await sleep(3_000);
      return started!;
    }
    await play({ start, jump });
  });
}

const named = (name: string) => defineAgent({ name });
const remind = defineSkill({ name: 'remind', description: 'Sends a reminder', state: { name: 'reminder' } });
const serve = defineSkill({ name: 'serve', description: 'Names its worker' });

test.each([1, 2, 3])(
  'a durable sleep that fell due while all %i machines slept ends when they wake',
  (count) =>
    withClocks(Array(count).fill(0), async ({ start, jump }) => {
      const reminded: string[] = [];
      const handler = remind.handle(async (text, self) => {
        await self.sleep(8 * hourMs);
        reminded.push(text);
        return text;
      });
      const agent = await start(0, defineAgent({ name: 'butler', skills: [handler] }));
      await agent.submit(remind, 'Get up', { key: 'ada', timeoutMs: 48 * hourMs });
      await sleep(60_000);

      jump(9 * hourMs);
      await sleep(90_000);
      expect(reminded).toEqual(['Get up']);
    }),
);

test.each([1, 3])('a delayed call whose deadline passed while all %i machines slept does not run', (count) =>
  withClocks(Array(count).fill(0), async ({ start, jump }) => {
    const reminded: string[] = [];
    const handler = remind.handle((text) => String(reminded.push(text)));
    const agent = await start(0, defineAgent({ name: 'butler', skills: [handler] }));
    await agent.submit(remind, 'Stale', { key: 'ada', delayMs: 20_000, timeoutMs: 60_000 });
    await sleep(5_000);

    jump(9 * hourMs);
    await sleep(90_000);
    await agent.call(remind, 'Fresh', { key: 'ada' });
    expect(reminded).toEqual(['Fresh']);
  }),
);

test('a call with a key succeeds right after all machines have slept', () =>
  withClocks([0, 0, 0], async ({ start, jump }) => {
    const handler = remind.handle((text) => text);
    const agent = await start(0, defineAgent({ name: 'butler', skills: [handler] }));
    await agent.call(remind, 'Evening', { key: 'ada' });

    jump(9 * hourMs);
    expect(await agent.call(remind, 'Morning', { key: 'ada' })).toBe('Morning');
  }));

const wrongNeighbours = [
  ['one that is 25 s fast', [0, 25_000]],
  ['one that is an hour slow', [0, -hourMs]],
  ['one that is an hour fast', [0, hourMs]],
  ['two that are an hour slow', [0, -hourMs, -hourMs]],
  ['two that are an hour fast', [0, hourMs, hourMs]],
] as const;

test.each(wrongNeighbours)('beside %s, values and traces of a right clock fade on time', (_, skewsMs) =>
  withClocks(skewsMs, async ({ start }) => {
    const { graph, traces } = await start(0, named('sensor'));
    await graph.set('door', 'state', 'open', { expiresInMs: 20_000 });
    await traces.deposit('rooms/hall', { halfLifeMs: 10_000 });

    await sleep(10_000);
    expect((await graph.get('door', 'state'))?.value).toBe('open');
    expect((await traces.sense('rooms/'))[0]?.amount).toBeCloseTo(0.5, 1);

    await sleep(20_000);
    expect(await graph.get('door', 'state')).toBeUndefined();
  }),
);

test.each([
  ['one that is 25 s fast', [0, 25_000]],
  ['one that is 25 s slow', [0, -25_000]],
  ['one that is an hour fast', [0, hourMs]],
  ['one that is an hour slow', [0, -hourMs]],
] as const)('beside %s, a call with a key keeps its delay', (_, skewsMs) =>
  withClocks(skewsMs, async ({ start }) => {
    const agent = await start(0, defineAgent({ name: 'butler', skills: [remind.handle((text) => text)] }));
    await agent.call(remind, 'First', { key: 'ada' });

    const startedAt = Date.now();
    await agent.call(remind, 'Later', { key: 'ada', delayMs: 40_000, timeoutMs: 120_000 });
    expect(Date.now() - startedAt).toBeGreaterThanOrEqual(39_000);
    expect(Date.now() - startedAt).toBeLessThan(45_000);
  }),
);

test.each([-20_000, 20_000])('an agent whose node is %i ms off reads each of its own writes', (skewMs) =>
  withClocks([skewMs, 0, 0], async ({ start }) => {
    const { graph } = await start(0, named('sensor'));
    const reader = await start(1, named('reader'));

    for (const value of [1, 2, 3, 2, 1]) {
      await graph.set('tank', 'level', value);
      expect((await graph.get('tank', 'level'))?.value).toBe(value);
    }
    await sleep(3_000);
    expect(await reader.graph.get('tank', 'level')).toMatchObject({ value: 1, rivals: [] });
  }),
);

test('a replica whose node is 25 s off takes its share of the calls', () =>
  withClocks([0, 0, 25_000], async ({ start }) => {
    for (const node of [1, 2]) {
      const handler = serve.handle((_, self) => self.sleep(1_000).then(() => self.name), { concurrency: 1 });
      await start(node, defineAgent({ name: `worker-${node}`, skills: [handler] }));
    }
    const caller = await start(0, named('caller'));

    const workers = await Promise.all(Array.from({ length: 10 }, () => caller.call(serve, '')));
    expect(workers.filter((name) => name === 'worker-2').length).toBeGreaterThanOrEqual(4);
  }));

test.each([0, -25_000])(
  'a durable call that has timed out does not start later, at an offset of %i ms',
  (skewMs) =>
    withClocks([0, skewMs, 0], async ({ start }) => {
      const started: string[] = [];
      const handler = serve.handle(
        async (text) => {
          started.push(text);
          await sleep(10_000);
          return text;
        },
        { concurrency: 1 },
      );
      await start(1, defineAgent({ name: 'worker', skills: [handler] }));
      const caller = await start(0, named('caller'));

      const first = caller.call(serve, 'first', { durable: true });
      await sleep(1_000);
      await expect(caller.call(serve, 'second', { durable: true, timeoutMs: 3_000 })).rejects.toThrow();
      await first;
      await sleep(30_000);
      expect(started).toEqual(['first']);
    }),
);

test('a machine that was frozen for two minutes is not taken for one with a wrong clock', () =>
  testMesh(async (mesh) => {
    for (const node of [1, 2]) {
      const handler = serve.handle((_, self) => self.sleep(1_000).then(() => self.name), { concurrency: 1 });
      await mesh.startOn(node, defineAgent({ name: `worker-${node}`, skills: [handler] }));
    }
    await mesh.freeze(2);
    await mesh.sleep(120_000);
    await mesh.thaw(2);
    await mesh.sleep(10_000);

    const workers = await Promise.all(Array.from({ length: 10 }, () => mesh.user.call(serve, '')));
    expect(workers.filter((name) => name === 'worker-2').length).toBeGreaterThanOrEqual(4);
  }));
