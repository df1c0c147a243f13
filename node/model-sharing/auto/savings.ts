/** What the router's calls have cost, beside what the best model would have cost for the same tokens. */

import type { RouterSavings } from '../../../protocol/models/shared-models.ts';
import type { Store } from '../../../protocol/ports.ts';

const bucket = 'router-savings-1';
const key = 'total';
const flushMs = 5_000;

export type Savings = ReturnType<typeof openSavings>;

export function openSavings(store: Pick<Store, 'get' | 'commit'>, onFatal: (error: unknown) => void) {
  let total: RouterSavings = JSON.parse(
    String(store.get(bucket, key) ?? '{"requests":0,"cost":0,"bestCost":0}'),
  );
  let timer: NodeJS.Timeout | undefined;

  function flush(): void {
    if (timer === undefined) return;
    clearTimeout(timer);
    timer = undefined;
    try {
      store.commit([{ bucket, key, value: JSON.stringify(total) }]);
    } catch (error) {
      onFatal(error);
    }
  }

  return {
    flush,
    read: () => total,
    add({ requests = 0, cost = 0, bestCost = 0 }: Partial<RouterSavings>): void {
      total = {
        requests: total.requests + requests,
        cost: total.cost + cost,
        bestCost: total.bestCost + bestCost,
      };
      timer ??= setTimeout(flush, flushMs).unref();
    },
  };
}
