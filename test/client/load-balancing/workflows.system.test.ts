/** Workflow steps move to idle workers, and runs that wait for a person block nothing. Time is virtual. */
import { expect, test } from 'vitest';
import { carryFlows, connectAgent, createAgentKey, defineAgent, startAgents } from '../../../client.ts';
import { addressOfPlace } from '../../../sim/programs/virtual-network.ts';
import { type FlowWorld, inFlowWorld, pass } from '../../harness/flow-mesh.ts';
import { range, report, Scene } from './scene.ts';

const waitingCount = process.env.AMPMESH_TEST_TIER === 'long' ? 1_000 : 150;
const nodes = [addressOfPlace(0)];
const quick = { steps: { done: { end: 'done' } } };
const refund = (at: number | string, more = {}) => ({
  steps: { allow: { person: `Refund order ${at}?`, ...more }, pay: { end: 'paid', after: 'allow' } },
});

async function startWaiting({ flows, nextQuestion }: FlowWorld, count: number): Promise<string[]> {
  const ids: string[] = [];
  for (let at = 0; at < count; at++) ids.push(await flows.start(refund(at)));
  await nextQuestion(ids.at(-1)!);
  return ids;
}

async function countConnected({ owner }: FlowWorld): Promise<number> {
  await pass(3_000);
  return (await owner.listAgents()).filter(({ name, isOnline }) => name === 'asker' && isOnline).length;
}

test(`${waitingCount} waiting runs block nothing, also after their runner has restarted`, () =>
  inFlowWorld(async (world) => {
    const { flows, nextQuestion, run } = world;
    const ids = await startWaiting(world, waitingCount);

    async function expectAllToWork(): Promise<void> {
      expect(await run(quick)).toMatchObject({ end: 'complete' });
      expect(await countConnected(world)).toBe(128);

      const answered = ids.pop()!;
      const cancelled = ids.pop()!;
      await flows.answer(answered, (await nextQuestion(answered)).id, 'approve');
      await flows.cancel(cancelled);
      const timedOut = await flows.start(refund('late', { timeout: '3s' }));
      const ends = await Promise.all([answered, cancelled, timedOut].map((id) => flows.result(id)));
      expect(ends.map(({ end }) => end)).toEqual(['complete', 'cancelled', 'failed']);
    }

    await expectAllToWork();
    world.kill(0);
    await world.boot(0);
    await pass(60_000);
    await expectAllToWork();

    // A parked run gets the slot of each run that ends.
    for (const id of ids.splice(0, 10)) await flows.cancel(id);
    expect(await countConnected(world)).toBe(128);
  }));

test('runs that wait for the approval of a rule hold no place either', () =>
  inFlowWorld(async (world) => {
    const { flows, hire, nextQuestion, run } = world;
    const clerk = await hire('Pays invoices');
    const flow = {
      rules: { person: ['pay'] },
      steps: { pay: { ask: 'pay it', who: 'Pays invoices', does: 'pay' } },
    };
    const ids = await Array.fromAsync(range(135, Number), () => flows.start(flow));
    const question = await nextQuestion(ids.at(-1)!);

    expect(await run(quick)).toMatchObject({ end: 'complete' });
    expect(await countConnected(world)).toBe(128);
    await flows.answer(ids.at(-1)!, question.id, 'approve');
    expect(await flows.result(ids.at(-1)!)).toMatchObject({ end: 'complete' });
    expect(clerk.asked).toHaveLength(1);
  }));

test('an explicit concurrency counts the runs that wait for a person', () =>
  inFlowWorld(
    async (world) => {
      const { flows, nextQuestion, join } = world;
      carryFlows(await join('keeper'), {
        concurrency: 2,
        connect: (key) => connectAgent({ nodes, name: 'asker', key }),
      });
      const [first] = await startWaiting(world, 2);
      const id = await flows.start(quick);
      await pass(10_000);
      expect((await flows.show(id)).end).toBeUndefined();

      await flows.answer(first!, (await nextQuestion(first!)).id, 'approve');
      expect(await flows.result(id)).toMatchObject({ end: 'complete' });
    },
    // Only the test's own runners take the runs.
    { peers: { 0: { onDetachedWork: undefined } } },
  ));

test.each([
  ['ask', { ask: '10000', who: report.description, with: [], tries: 1 }],
  ['call', { call: 'report', input: '10000' }],
])('added workers take waiting %s steps, which uses no try', (_, step) =>
  inFlowWorld(async ({ run }) => {
    const scene = new Scene(undefined as never);
    const connect = async () => ({ key: await createAgentKey(), nodes });
    const hire = (name: string) =>
      startAgents([defineAgent({ name, concurrency: 1, skills: [report.handle(scene.work())] })], {
        connect,
      });

    await hire('first');
    const running = Promise.all(range(9, () => run({ steps: { step } })));
    await pass(3_000);
    await Promise.all([hire('second'), hire('third')]);
    expect((await running).map(({ end }) => end)).toEqual(range(9, () => 'complete'));
    expect(Object.values(scene.counts)).toEqual([3, 3, 3]);
  }),
);

test('twelve runs that call a pool of four use each worker three times', () =>
  inFlowWorld(async ({ run }) => {
    const scene = new Scene(undefined as never);
    const connect = async () => ({ key: await createAgentKey(), nodes });
    await startAgents(
      range(4, (at) => scene.worker(`w${at}`)),
      { connect },
    );
    await pass(3_000);

    const runs = await Promise.all(
      range(12, () => run({ steps: { step: { call: 'report', input: '120000' } } })),
    );
    expect(runs.map(({ end }) => end)).toEqual(range(12, () => 'complete'));
    expect(Object.values(scene.counts)).toEqual([3, 3, 3, 3]);
  }));
