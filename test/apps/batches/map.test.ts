/** `self.map` in a handler, and the histories that durable calls leave. Time is virtual. */
import { expect, onTestFinished, test } from 'vitest';
import * as z from 'zod';
import type { SkillHandler } from '../../../client/define/index.ts';
import {
  createAgentKey,
  defineAgent,
  defineSkill,
  openRuns,
  type RunningAgent,
  startAgents,
} from '../../../client.ts';
import { queueLimits } from '../../../protocol/queue/requests.ts';
import { addressOfPlace } from '../../../sim/programs/virtual-network.ts';
import { inFlowWorld, pass } from '../../harness/flow-mesh.ts';

const invert = defineSkill({
  name: 'invert',
  description: 'Inverts a number',
  input: z.object({ n: z.int() }),
});
const sum = defineSkill({ name: 'sum', description: 'Inverts many numbers', state: { name: 'sums' } });
const inputs = [4, 0, 2, 1, 5, 8].map((n) => ({ n }));

async function openMesh() {
  const stateKey = await createAgentKey();
  const seen = { begun: [] as number[], runningCount: 0, runningMax: 0 };

  async function start(name: string, ...skills: SkillHandler[]): Promise<RunningAgent> {
    const connect = async () => ({
      nodes: [addressOfPlace(0)],
      key: await createAgentKey(),
      reconnectMs: Infinity,
    });
    return (
      await startAgents([defineAgent({ name, skills })], { stateKey, connect, onError: () => undefined })
    )[0]!;
  }

  await start(
    'inverter',
    invert.handle(async ({ n }) => {
      seen.begun.push(n);
      seen.runningMax = Math.max(seen.runningMax, ++seen.runningCount);
      await pass(1_000 * (n + 1));
      seen.runningCount -= 1;
      if (n === 0) throw new RangeError('no inverse');
      return String(1 / n);
    }),
  );
  return { seen, start, user: await start('user') };
}

const describeEnds = (ends: readonly PromiseSettledResult<string>[]) =>
  ends.map((end) => (end.status === 'fulfilled' ? end.value : end.reason.facts.name)).join();
const expected = '0.25,RangeError,0.5,1,0.2,0.125';

test('it settles each input in their order, with at most `concurrency` calls at once', () =>
  inFlowWorld(async () => {
    const { seen, user } = await openMesh();
    expect(describeEnds(await user.map(invert, inputs, { concurrency: 2 }))).toBe(expected);
    expect(seen.runningMax).toBe(2);
    expect(await user.map(invert, [])).toEqual([]);
    await expect(user.map(sum, ['a'])).rejects.toMatchObject({ code: 'AMP-1502' });
  }));

test('a cancelled map throws, and starts no further input', () =>
  inFlowWorld(async () => {
    const { seen, user } = await openMesh();
    const stopped = new AbortController();
    setTimeout(() => stopped.abort(new SyntaxError()), 500);

    await expect(user.map(invert, inputs, { concurrency: 2, signal: stopped.signal })).rejects.toThrow(
      SyntaxError,
    );
    await pass(20_000);
    expect(seen.begun).toEqual([4, 0]);
  }));

test('in a durable run, a crash repeats no finished input', () =>
  inFlowWorld(async () => {
    const { seen, start, user } = await openMesh();
    const handler = sum.handle(async (_, self) => {
      const first = await self.map(invert, inputs.slice(0, 4), { concurrency: 3 });
      await self.sleep(3_000);
      return describeEnds([...first, ...(await self.map(invert, inputs.slice(4)))]);
    });
    const doomed = await start('summer', handler);
    const calling = user.call(sum, '', { key: 'a' });

    while (seen.begun.length < 4 || seen.runningCount > 0) await pass(500);
    await pass(500);
    doomed.agent.close();
    await start('summer', handler);
    expect(await calling).toBe(expected);
    expect(seen.begun).toHaveLength(inputs.length);
  }));

test('beyond their size limit the oldest histories go, and successes before failures', () =>
  inFlowWorld(
    async (world) => {
      const { historyBytesMax } = queueLimits;
      Object.assign(queueLimits, { historyBytesMax: 37_000 });
      onTestFinished(() => void Object.assign(queueLimits, { historyBytesMax }));

      const { start, user } = await openMesh();
      const keep = sum.handle(async (text, self) => {
        await self.step('fill', () => 'x'.repeat(10_000));
        if (text === 'bad') throw new Error(text);
        return text;
      });
      await start('summer', keep);
      const operator = openRuns(await world.join('keeper'));

      async function listAfter(...texts: string[]): Promise<string[]> {
        for (const text of texts) {
          await Promise.allSettled([user.call(sum, text, { key: `${text}-${Date.now()}` }), pass(10)]);
        }
        await pass(1_300_000);
        return (await operator.list(['call'])).map(({ what }) => what.replace(/sum for |-\d+/g, ''));
      }
      expect(await listAfter('bad', 'a', 'b', 'c', 'd')).toEqual(['d', 'c', 'bad']);
      expect(await listAfter('bad', 'bad', 'bad')).toEqual(['bad', 'bad', 'bad']);
    },
    { msMax: 3_600_000 },
  ));
