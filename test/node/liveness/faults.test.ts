import { beforeEach, expect, test, vi } from 'vitest';
import { defineAgent, defineSkill } from '../../../client.ts';
import { testMesh } from '../../../testing/index.ts';

const echo = defineSkill({ name: 'echo', description: 'Repeats a text' });

function defineTicker(ticks: number[]) {
  return defineAgent({
    name: 'ticker',
    skills: [echo.handle((text) => text)],
    onStart: () => void setInterval(() => ticks.push(Date.now()), 1_000),
  });
}

beforeEach(() => void vi.spyOn(console, 'warn').mockImplementation(() => undefined));

test('a crash ends the agents of a machine, and a restart starts them again', () =>
  testMesh({ nodes: 2 }, async (mesh) => {
    const ticks: number[] = [];
    await mesh.startOn(1, defineTicker(ticks));

    await mesh.crash(1);
    await expect(mesh.user.call(echo, 'a', { timeoutMs: 8_000 })).rejects.toThrow();
    expect(ticks).toEqual([]);

    await mesh.restart(1);
    expect(await mesh.user.call(echo, 'b')).toBe('b');
    await mesh.sleep(3_000);
    expect(ticks).toHaveLength(3);
  }));

test.each(['freeze', 'cut', 'one-way cut'])(
  'after a %s, the connection stays open for 15 s and a call survives',
  (fault) =>
    testMesh({ nodes: 2 }, async (mesh) => {
      const ticks: number[] = [];
      await mesh.startOn(1, defineTicker(ticks));

      await (fault === 'freeze' ? mesh.freeze(1) : mesh.cut([1], [0], { oneWay: fault !== 'cut' }));
      const call = mesh.user.call(echo, 'a').then(() => Date.now());
      await mesh.sleep(11_000);
      expect(await mesh.user.agent.listPeers()).toHaveLength(1);
      await mesh.sleep(2_000);
      expect(await mesh.user.agent.listPeers()).toHaveLength(0);
      expect(ticks).toHaveLength(fault === 'freeze' ? 0 : 16);

      const endedAt = Date.now();
      await Promise.all([mesh.thaw(1), mesh.heal()]);
      expect(await call).toBeGreaterThan(endedAt);
    }),
);

test('a slow disk delays what its node acknowledges', () =>
  testMesh({ nodes: 1 }, async (mesh) => {
    await mesh.slowDisk(0, 700);
    const startedAt = Date.now();
    await mesh.user.graph.claim('The pump leaks');
    expect(Date.now() - startedAt).toBeGreaterThanOrEqual(700);
  }));

test('a clock is set for the node and agents of one machine, and their timers keep their pace', () =>
  testMesh({ nodes: 2 }, async (mesh) => {
    const ticks: number[] = [];
    await mesh.startOn(1, defineTicker(ticks));

    for (const aheadMs of [20_000, -20_000, 0]) {
      ticks.length = 0;
      await mesh.setClock(1, aheadMs);
      expect(ticks.at(-1)! - ticks.at(-2)!).toBe(1_000);
      expect(Math.abs(ticks.at(-1)! - aheadMs - Date.now())).toBeLessThanOrEqual(1_000);
      expect(await mesh.user.call(echo, 'hello')).toBe('hello');
    }
    expect(() => mesh.setClock(1, Number.NaN)).toThrow(/whole milliseconds/);
  }));
