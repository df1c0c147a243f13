/** A stored batch, whose owner retries and cancels it. The oracles are the logs of its handlers and of the provider. */
import { openRuns } from 'ampmesh';
import { sleep } from '../../../client/connection/index.ts';
import { isErrorNamed } from '../../../protocol/errors.ts';
import type { BatchPlan } from '../plans/plan.ts';
import { isGentle } from '../plans/severity.ts';
import { afterMerge, listGroups, type Simulation, type Workload } from '../simulation.ts';
import { BatchWorkers } from './batch-workers.ts';
import { BatchChecks, type SettledBatch } from './check-batch.ts';

const ampleBudget = { calls: 10_000, tokens: 50_000_000 };

export async function startBatch(simulation: Simulation, plan: BatchPlan): Promise<Workload> {
  const runs = openRuns(simulation.owner, { timeoutMs: Infinity });
  const workers = new BatchWorkers(simulation, plan);
  const limit = plan.budget && { ...plan.budget };
  const checks = new BatchChecks(simulation, plan, workers);
  let id = '';

  const retry = (terms: Parameters<typeof runs.retry>[1] = {}) =>
    runs.retry(id, { ...terms, onUnknown: () => undefined });

  /** It names one limit, so the other must stay. */
  function raise(kind: 'calls' | 'tokens', amount: number): Promise<unknown> {
    if (limit === undefined) return retry();
    limit[kind] += amount;
    return retry({ budget: { [kind]: limit[kind] } });
  }

  const operations: Record<BatchPlan['operations'][number]['kind'], () => Promise<unknown>> = {
    retry: () => retry(),
    resize: () => retry({ concurrency: 3 }),
    raiseCalls: () => raise('calls', 3),
    raiseTokens: () => raise('tokens', 200),
    cancel: () => runs.cancel(id),
    follow: () => runs.follow(id),
  };

  async function settle(): Promise<SettledBatch> {
    const shown = (await runs.follow(id)) as SettledBatch['shown'];
    const inputs = await Array.fromAsync(runs.results(id));
    const ends = inputs.map(({ state, error }) => `${state} ${error ?? ''}`);
    simulation.note(`batch is ${shown.state} ${JSON.stringify(shown.batch)} ${JSON.stringify(ends)}`);

    checks.checkLimit(limit);
    checks.checkResults({ shown, inputs });
    return { shown, inputs };
  }

  /** A batch is refused while no agent has its skill. */
  async function store(): Promise<string> {
    const { budget, concurrency, timeoutMs } = plan;
    const inputs = plan.inputs.map((_, at) => String(at + 1));

    for (;;) {
      try {
        return await runs.startBatch(workers.skill, inputs, {
          name: 'night',
          budget,
          concurrency,
          timeoutMs,
        });
      } catch (error) {
        if (!isErrorNamed(error, 'nobody-offered') || isGentle(simulation.plan)) throw error;
        await sleep(1_000);
      }
    }
  }

  await workers.start();
  return {
    async run() {
      await sleep(plan.atMs);
      id = await store();
      simulation.runIds.push(id);
      const groups = listGroups(simulation);

      for (const { afterMs, kind } of plan.operations) {
        await sleep(afterMs);
        checks.checkLimit(limit);
        simulation.note(`owner: ${kind}`);
        await afterMerge(simulation, groups, operations[kind]);
      }
      await afterMerge(simulation, groups, operations.follow);
    },

    async check() {
      checks.checkFirstEnd(await settle(), limit);

      workers.isRepaired = true;
      await retry({ budget: limit && Object.assign(limit, ampleBudget), concurrency: 16 });
      const retried = await settle();
      checks.checkRetriedEnd(retried);
      if (retried.shown.state === 'done') return;

      workers.isForced = true;
      await retry({ force: true });
      const { state, note } = (await settle()).shown;
      if (state !== 'done') simulation.breach('a forced retry does not finish a batch', `${state}: ${note}`);
    },
  };
}
