/** An invented day of 250 servers on 32 machines, for the layout of the page Models. One is down, and one has restarted. */
import {
  addPoolSums,
  findPeriodStart,
  type NodePools,
  noPoolSums,
  poolPeriods,
  sumPools,
} from '../../protocol/models/pool-report.ts';

const slots = 48;

export function makeLargePool() {
  const { stepMs, stepCount } = poolPeriods.day;
  const sinceMs = findPeriodStart('day', Date.now());

  const replies = Array.from({ length: 250 }, (_, at): [string, NodePools] => {
    const steps = Array.from({ length: stepCount - 1 }, (_, step): NodePools[number]['steps'][number] => {
      const use = Math.min(1, 0.7 + 0.5 * Math.sin(step / 9));
      const sums = {
        slotMs: slots * stepMs,
        busyMs: use * slots * stepMs,
        waitingMs: use === 1 ? 5 * stepMs : 0,
        calls: Math.round(use * 3_000),
        inputTokens: use * 6e6,
        outputTokens: use * 9e5,
        cacheQueries: use * 6e6,
        cacheHits: use * 4e6,
        refusals: at === 40 && step === 50 ? 31 : 0,
        restarts: Number(at === 40 && step === 51),
      };
      return [sinceMs + step * stepMs, sums];
    });

    const load =
      at === 97
        ? ({ state: 'down', slots: 0, running: 0 } as const)
        : ({ state: 'up', slots, running: slots - ((at * at) % 31) } as const);
    const sums = steps.reduce((total, [, step]) => addPoolSums(total, step), noPoolSums);
    const servers = [{ name: `vllm-${at % 8}`, ...load, waiting: 0, sums }];
    return [`node-${Math.floor(at / 8) + 1}`, [{ models: ['qwen3-32b'], servers, steps }]];
  });
  return sumPools(replies, 'day', sinceMs + (stepCount - 1) * stepMs + 1);
}
