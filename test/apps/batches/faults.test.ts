/** Neither an input that ends its workers nor a runner's lost connection stops a batch. Time is virtual. */
import { expect, test } from 'vitest';
import { carryBatches } from '../../../apps/batches/carry-batch.ts';
import { type AgentKey, connectAgent } from '../../../client.ts';
import { addressOfPlace } from '../../../sim/programs/simulated-tokens.ts';
import { pass } from '../../harness/flow-mesh.ts';
import { inBatchWorld } from './batch-world.ts';

test('an input that ends its workers fails, and the others are done', () =>
  inBatchWorld('safe', async (world) => {
    let worker = await world.startWorker();
    world.behave = async (id) => {
      await pass(id === 4 ? 300 : 800);
      if (id !== 4) return;

      worker.agent.close();
      void pass(20_000).then(async () => (worker = await world.startWorker()));
    };

    const id = await world.start(40);
    await pass(600_000);
    expect((await world.show(id)).counts).toMatchObject({ done: 39, failed: 1 });
    expect((await world.results(id))[3]).toMatchObject({ state: 'failed' });
  }));

test('a runner that loses its connection while no call runs does not end the batch', () =>
  inBatchWorld('safe', async (world) => {
    let isLost = false;

    async function connect(key: AgentKey, name = 'asker') {
      const agent = await connectAgent({ nodes: [addressOfPlace(0)], name, key });
      const get = agent.blobs.get.bind(agent.blobs);
      agent.blobs.get = async (...given) => {
        const inputs = await get(...given);
        if (!isLost) agent.close();
        isLost = true;
        return inputs;
      };
      return agent;
    }

    // It asks for work before the node's own runner does.
    const runner = carryBatches(await world.join('keeper'), connect);
    await world.startWorker();
    const id = await world.start(30);

    expect(await world.follow(id)).toMatchObject({ state: 'done', counts: { done: 30 } });
    expect(isLost).toBe(true);
    await runner.stop();
  }));

test.each(['safe', 'stateful'] as const)(
  'a worker of a %s skill that is lost during the first LLM call forfeits a hundredth of the budget',
  (kind) =>
    inBatchWorld(kind, async (world) => {
      const worker = await world.startWorker();
      world.behave = (id, self) => self.llm(`Double ${id}`);

      const id = await world.start(10, { budget: { tokens: 5_000_000, cost: 100 } });
      while (world.prompts.length === 0) await pass(50);
      worker.agent.close();
      await world.startWorker();

      const { state, batch } = await world.follow(id);
      expect(state).toBe('done');
      expect(batch.forfeited?.tokens).toBeLessThanOrEqual(50_000);
      expect(batch.forfeited?.cost).toBeCloseTo(1);
    }),
);
