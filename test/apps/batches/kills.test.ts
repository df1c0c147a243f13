/**
 * Under kills of the runner, the workers and a keeper, each input of a batch ends with one result, and the budget is never
 * exceeded. The oracle is the log of the handlers and of the provider. Time is virtual.
 */
import { expect, test } from 'vitest';
import { pass } from '../../harness/flow-mesh.ts';
import { listSeeds } from '../../tiers.ts';
import { type BatchWorld, callTokens, inBatchWorld, type SkillKind, skillKinds } from './batch-world.ts';

const nodeCount = 3;

test.each(skillKinds.flatMap((kind) => listSeeds(1, 1).map((seed) => [kind, seed] as const)))(
  'a batch of a %s skill survives kills (seed %i)',
  (kind, seed) => inBatchWorld(kind, (world) => play(world, kind), { seed, nodeCount }),
);

async function play(world: BatchWorld, kind: SkillKind): Promise<void> {
  const random = world.world.random.split('kills');
  const count = 30 + random.below(30);
  const concurrency = 1 + random.below(8);
  const broken = new Set(Array.from({ length: 4 }, () => 2 + random.below(count - 1)));
  const limit = (['calls', 'tokens', 'cost'] as const)[random.below(3)]!;
  const toBudget = (calls: number) => ({
    [limit]: calls * { calls: 1, tokens: callTokens, cost: 0.01 }[limit],
  });
  let allowedCalls = 10 + random.below(count);

  world.behave = async (id, self) => {
    for (let call = 0; call <= id % 2; call += 1) await self.llm(`${id}`);
    await pass(random.below(1_500));
    if (broken.has(id)) throw new Error('the input is broken');
  };
  const workers = [await world.startWorker(), await world.startWorker()];
  const id = await world.start(count, { concurrency, budget: toBudget(allowedCalls) });

  /** Kills a worker, or a node. Every node is a keeper, and the one that runs the batch is chosen most often. */
  async function kill(): Promise<void> {
    await pass(random.below(4_000));
    if (random.below(3) === 0) {
      workers.shift()!.agent.close();
      return void workers.push(await world.startWorker());
    }
    const runner = await findRunner(world, id);
    const place = runner === undefined || random.below(4) === 0 ? random.below(nodeCount) : runner;
    world.kill(place);
    await pass(random.below(20_000));
    await world.boot(place);
  }

  for (let round = 0; ; round += 1) {
    expect(round).toBeLessThan(12);
    const before = round === 0 ? [] : await world.results(id);
    const begunBefore = world.begun.length;
    if (round > 0) await world.runs.retry(id, { budget: toBudget(allowedCalls), force: true });

    for (let kills = round < 2 ? 2 : 0; kills > 0; kills -= 1) await kill();
    const run = await world.follow(id);
    const inputs = await world.results(id);
    const begun = world.begun.slice(begunBefore);

    expect(world.prompts.length).toBeLessThanOrEqual(allowedCalls);
    expect(inputs.map(({ number, input }) => [number, input])).toEqual(
      inputs.map((_, at) => [at + 1, { id: at + 1 }]),
    );
    expect(run.batch.counts).toEqual({
      waiting: 0,
      running: 0,
      done: 0,
      failed: 0,
      unknown: 0,
      ...countStates(inputs),
    });
    expect(inputs).toHaveLength(count);

    // A forced retry runs only what is not done, and an unsafe skill runs at most once for each time that it is asked.
    for (const earlier of before.filter(({ state }) => state === 'done')) {
      expect(begun).not.toContain(earlier.number);
      expect(inputs[earlier.number - 1]).toEqual(earlier);
    }
    if (kind === 'unsafe') expect(begun).toEqual([...new Set(begun)]);
    if (kind === 'unsafe') {
      expect(inputs.filter(({ number, state }) => state === 'waiting' && begun.includes(number))).toEqual([]);
    }

    for (const { number, output } of inputs.filter(({ state }) => state === 'done')) {
      expect(output).toEqual({ twice: 2 * number, ...(kind === 'stateful' && { commits: 1 }) });
    }
    expect(inputs.filter(({ number, state }) => state === 'done' && broken.has(number))).toEqual([]);
    expect(run.batch.bill?.calls ?? 0).toBeLessThanOrEqual(world.prompts.length);
    if (run.state === 'done') return;

    if (run.state === 'paused') expect(run.batch.pause?.cause).toBe('budget');
    allowedCalls += count;
    if (round > 0) broken.clear();
  }
}

const countStates = (inputs: readonly { readonly state: string }[]) =>
  Object.fromEntries(
    Map.groupBy(inputs, ({ state }) => state)
      .entries()
      .map(([state, some]) => [state, some.length]),
  );

async function findRunner({ owner, world }: BatchWorld, id: string): Promise<number | undefined> {
  const { lease } = await owner.queue('@flows', { timeoutMs: Infinity }).show(id);
  const [runner] = lease === undefined ? [] : await owner.listAgents([lease.worker as never]);
  return world.places.find(({ peer }) => peer?.self === runner?.node)?.index;
}
