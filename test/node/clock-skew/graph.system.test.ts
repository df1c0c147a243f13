/**
 * Agents on five machines set values in turn, while two clocks are wrong and change. Readers on the other machines never
 * get a value back that a later one has replaced, and no write is refused.
 * The long tier, or `AMPMESH_TEST_SEEDS=100`, plays that many seeds.
 */
import { testMesh } from 'ampmesh/testing';
import { expect, test, vi } from 'vitest';
import { defineAgent, defineSkill } from '../../../client.ts';
import { isLong, readFirstSeed } from '../../tiers.ts';

const length = Number(process.env.AMPMESH_TEST_SEEDS ?? (isLong ? 100 : 3));
const seeds = Array.from({ length }, (_, at) => readFirstSeed(1) + at);
const pick = <Item>(items: readonly Item[]) => items[Math.floor(Math.random() * items.length)]!;

const valves = ['inlet', 'outlet', 'drain'];
const dayMs = 86_400_000;
const offsetsMs = [0, 5_000, 25_000, 45_000, 600_000, 3_600_000, dayMs];
const idle = defineSkill({ name: 'idle', description: 'Does nothing' });

/** By value: the message of its write's error, or `undefined` after a success. */
type Outcomes = Map<string, string | undefined>;

/** It writes from a timer of its own, and so with its machine's clock. */
function defineSensor(node: number, orders: Map<number, readonly [string, string]>, outcomes: Outcomes) {
  return defineAgent({
    name: `sensor-${node}`,
    skills: [idle.handle(String)],
    onStart(self) {
      const timer = setInterval(() => {
        const [valve, value] = orders.get(node) ?? [];
        if (!orders.delete(node)) return;
        self.graph.set(valve!, 'is', value!).then(
          () => outcomes.set(value!, undefined),
          (error: Error) => outcomes.set(value!, error.message),
        );
      }, 100);
      self.signal.addEventListener('abort', () => clearInterval(timer));
    },
  });
}

test.each(seeds)('the latest value stays: seed %i', (seed) => {
  vi.spyOn(console, 'warn').mockReturnValue();
  return testMesh({ nodes: 5, seed, timeLimitMs: 1e8 }, async (mesh) => {
    const nodes = [0, 1, 2, 3, 4];
    const wrong = [pick([1, 2]), pick([3, 4])];
    const aheadMs = new Map<number, number>();
    const orders = new Map<number, readonly [string, string]>();
    const outcomes: Outcomes = new Map();
    const latest = new Map<string, string>();
    for (const node of nodes) await mesh.startOn(node, defineSensor(node, orders, outcomes));

    async function write(node: number, value: string): Promise<void> {
      const valve = pick(valves);
      orders.set(node, [valve, value]);
      await mesh.until(() => outcomes.has(value));
      expect(outcomes.get(value)).toBeUndefined();
      latest.set(valve, value);
    }

    async function check(): Promise<void> {
      for (const valve of valves) {
        expect((await mesh.user.graph.get(valve, 'is'))?.value).toBe(latest.get(valve));
      }
    }

    for (let turn = 0; turn < 30; turn++) {
      const node = pick([...nodes, ...wrong]);
      if (wrong.includes(node) && Math.random() < 0.5) {
        const beforeMs = aheadMs.get(node) ?? 0;
        const isBack = Math.random() < 0.4;
        const nextMs = isBack ? beforeMs - pick(offsetsMs) : Math.max(beforeMs, pick(offsetsMs));
        aheadMs.set(node, nextMs);
        // After a step ahead, the write comes before the neighbours have measured it.
        await Promise.all([mesh.setClock(node, nextMs), isBack || write(node, `step ${turn}`)]);
      }
      await write(node, `turn ${turn}`);
      await mesh.sleep(3_000);
      await check();
    }

    for (const node of wrong) await mesh.setClock(node, 0);
    await mesh.sleep(700_000);
    await check();
  });
});
