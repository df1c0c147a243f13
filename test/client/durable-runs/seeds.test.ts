/** Keyed counters on simulated nodes, while nodes and replicas crash and the network splits. */
import { testMesh } from 'ampmesh/testing';
import { expect, test, vi } from 'vitest';
import { defineAgent, type RunningAgent } from '../../../client.ts';
import { isLong, readFirstSeed } from '../../tiers.ts';
import {
  checkHistory,
  defineCounter,
  findViolations,
  increment,
  type Operation,
  runLoad,
} from './history.ts';

const nodes = [0, 1, 2, 3, 4];
const dayMs = 86_400_000;
const pick = (count: number) => Math.floor(Math.random() * count);

function runSeed(seed: number, size: { keyCount: number; callCount: number; atOnce: number }) {
  vi.spyOn(console, 'warn').mockReturnValue();
  return testMesh({ nodes: nodes.length, seed, timeLimitMs: 3_600_000 }, async (mesh) => {
    let replicaCount = 0;
    const startReplica = async () => {
      const counter = defineCounter(`counter-${replicaCount++}`, () => (pick(50) === 0 ? 8_000 : pick(40)));
      return (await mesh.start(counter))[0];
    };
    const replicas: RunningAgent[] = [await startReplica(), await startReplica(), await startReplica()];
    const callers = await mesh.start(...nodes.map((at) => defineAgent({ name: `caller-${at}` })));
    const faults = [
      async () => {
        const node = pick(nodes.length);
        await mesh.kill(node);
        await mesh.sleep(pick(8_000));
        await mesh.restart(node);
      },
      async () => {
        const apart = [pick(nodes.length), pick(nodes.length)];
        await mesh.split(
          [...new Set(apart)],
          nodes.filter((node) => !apart.includes(node)),
        );
        await mesh.sleep(pick(15_000));
        await mesh.heal();
      },
      async () => {
        // It reports nothing more, as after `kill -9`.
        replicas.shift()!.agent.close();
        replicas.push(await startReplica());
      },
    ];
    let isOver = false;
    let faultCount = 0;
    const load = runLoad(callers, { ...size, timeoutMs: 12_000, pauseMs: 1_000, random: Math.random });
    void load.then(() => (isOver = true));
    await mesh.sleep(2_000);
    while (!isOver) await faults[(seed + faultCount++) % faults.length]!();
    const history = await load;
    const confirmedCount = history.filter(({ result }) => typeof result === 'number').length;
    return { violations: await checkHistory(mesh.user, history), confirmedCount, faultCount };
  });
}

const seeds = Array.from(
  { length: Number(process.env.AMPMESH_TEST_SEEDS ?? (isLong ? 100 : 3)) },
  (_, at) => readFirstSeed(1) + at,
);

test.each(seeds)('the history of seed %i is linearizable', async (seed) => {
  const { violations, confirmedCount, faultCount } = await runSeed(seed, {
    keyCount: 8,
    callCount: 200,
    atOnce: 10,
  });
  expect(violations).toEqual([]);
  expect(confirmedCount).toBeGreaterThan(100);
  expect(faultCount).toBeGreaterThanOrEqual(2);
});

/** No call may fail here, so the faults are only those of the clocks. */
test.each(seeds)('with two wrong clocks of five, seed %i confirms every call', (seed) => {
  vi.spyOn(console, 'warn').mockReturnValue();
  return testMesh({ nodes: nodes.length, seed, timeLimitMs: 3_600_000 }, async (mesh) => {
    const right = nodes.slice(1);
    const wrong = [0, 1].flatMap(() => right.splice(pick(right.length), 1));
    for (const node of wrong) await mesh.setClock(node, -[0, 25_000, 3_600_000, dayMs][pick(4)]!);
    for (const node of right) {
      await mesh.startOn(
        node,
        defineCounter(`counter-${node}`, () => pick(2_000)),
      );
    }
    const callers = await mesh.startOn(right[0]!, defineAgent({ name: 'caller' }));
    await mesh.user.call(increment, { id: 0 }, { key: 'first' });

    const size = { keyCount: 8, callCount: 100, atOnce: 10 };
    const load = runLoad(callers, { ...size, timeoutMs: 60_000, pauseMs: 500, random: Math.random });
    for (const aheadMs of [25_000, 3_600_000, dayMs]) {
      for (const node of wrong) await mesh.setClock(node, aheadMs);
    }

    const history = await load;
    expect(history.filter(({ result }) => typeof result !== 'number')).toEqual([]);
    expect(await checkHistory(mesh.user, history)).toEqual([]);
  });
});

test.runIf(isLong)('so is that of 20,000 calls to 1,000 counters', async () => {
  const found = await runSeed(readFirstSeed(1), { keyCount: 1_000, callCount: 20_000, atOnce: 100 });
  console.log(found);
  expect(found.violations).toEqual([]);
  expect(found.confirmedCount).toBeGreaterThan(15_000);
});

test('the check finds a lost, a repeated, a failed and a reordered update, and a stale read', () => {
  const call = (id: number, result: Operation['result'], isRead = false) =>
    ({ id, key: 'k', isRead, start: 2 * id, end: 2 * id + 1, result }) satisfies Operation;
  const check = (ids: number[], ...operations: Operation[]) => findViolations(operations, ids).join();
  expect(check([2, 1], call(1, 'unknown'), call(2, 1), call(3, 2, true), call(4, 'unknown'))).toBe('');
  expect(check([2], call(1, 1), call(2, 1))).toContain('was lost');
  expect(check([1, 1], call(1, 'unknown'))).toContain('twice');
  expect(check([1], call(1, 'failed'))).toContain('but was applied');
  expect(check([2, 1], call(1, 2), call(2, 1))).toContain('out of order');
  expect(check([1], call(1, 1), call(2, 0, true))).toContain('out of order');
});
