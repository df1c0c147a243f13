/** Compares sequential and simultaneous task auctions with the optimal allocation. */
import { allocateTasks } from '../../../protocol/contract-net/index.ts';
import { RunDigest } from '../../../sim/clock/digest.ts';
import { RandomStream } from '../../../sim/clock/random.ts';
import type { RunResult, ScenarioModel } from '../../../sim/scenario/model.ts';
import { integer, optional, required, share } from '../../../sim/scenario/shape.ts';

type AllocationScenario = {
  readonly agents: number;
  readonly tasks: number;
  readonly method: 'auction' | 'one-by-one' | 'random';
  /** The share of agents that overstate their value. */
  readonly boasterShare?: number;
};

export const allocationModel: ScenarioModel = {
  name: 'allocation',
  about:
    'task allocation by one joint auction, by one auction per task, or at random, compared with the optimum',
  keys: {
    agents: { ...required(integer(1, 500)), note: 'the number of agents; each agent takes at most one task' },
    tasks: required(integer(1, 500)),
    method: required({ type: 'text', oneOf: ['auction', 'one-by-one', 'random'] }),
    boasterShare: {
      ...optional(share),
      note: 'the share of agents that bid near the maximum for every task, whatever their true value',
    },
  },
  metrics: {
    ofOptimum: 'true value of the allocation ÷ value of the optimal allocation, 0 to 1',
    awarded: 'share of tasks that were awarded to an agent, 0 to 1',
  },
  run: (settings: AllocationScenario, seed) => runAllocation(settings, seed),
};

function runAllocation(scenario: AllocationScenario, seed: number): RunResult {
  const random = RandomStream.fromSeed(seed).split('allocation');
  const { agents, tasks, boasterShare = 0 } = scenario;
  const values = Array.from({ length: tasks }, () => Array.from({ length: agents }, () => random.unit()));
  const boasters = Math.round(agents * boasterShare);
  const bids = values.map((row) => row.map((value, agent) => (agent < boasters ? 0.9 + value / 10 : value)));
  const awards = award(scenario.method, bids, random.split('lot'));
  const value = awards.reduce<number>(
    (sum, agent, task) => sum + (agent === undefined ? 0 : values[task]![agent]!),
    0,
  );
  const digest = new RunDigest();
  awards.forEach((agent, task) => {
    digest.add(task, agent ?? -1, agents);
  });
  return {
    metrics: {
      // By weak duality, `valueMax` is an upper bound on the value of any allocation.
      ofOptimum: value / allocateTasks(values).valueMax,
      awarded: awards.filter((agent) => agent !== undefined).length / tasks,
    },
    digest: digest.toString(),
    eventCount: tasks * agents,
  };
}

function award(
  method: AllocationScenario['method'],
  bids: readonly (readonly number[])[],
  random: RandomStream,
): readonly (number | undefined)[] {
  if (method === 'auction') return allocateTasks(bids).agents;
  const free = new Set(bids[0]!.map((_, agent) => agent));
  return bids.map((row) => {
    const left = [...free];
    if (left.length === 0) return undefined;
    const agent =
      method === 'random'
        ? left[random.below(left.length)]!
        : left.reduce((best, candidate) => (row[candidate]! > row[best]! ? candidate : best));
    free.delete(agent);
    return agent;
  });
}
