/** A watcher adds each failure to one trace. Stray failures fade, and a fault on fifty hosts is one strong alarm. */
import { defineAgent } from 'ampmesh';
import type { Runbook } from './contracts.ts';

const halfLifeMs = 10_000;
/** So that the alarm of a flood fades within a minute. */
const amountMax = 20;

export function defineWatcher(name: string, { service, on, watchers }: Runbook) {
  return defineAgent({
    name,
    onRecord: {
      failures: {
        on,
        ...watchers[name],
        async handle({ records }, self) {
          const amount = Math.min(records.length, amountMax);
          if (amount > 0) await self.traces.deposit(`alarm/${service}/`, { amount, halfLifeMs });
        },
      },
    },
  });
}
