/** Stores what a thin agent has spent of its own budget. It keeps two sums, so that an agent cannot fill its node's disk. */
import type { Did } from '../../protocol/brand.ts';
import { addSpending, type Spending } from '../../protocol/budget/spending.ts';
import type { ThinHost } from '../../protocol/connections/thin.ts';
import type { UsageLog } from '../models/index.ts';

interface Sums {
  /** The UTC day of `today`. */
  readonly day: string;
  readonly today: Spending;
  readonly ever: Spending;
}

export function openUsageSums(host: ThinHost, agent: Did): UsageLog {
  const stored = host.loadUsage(agent);
  let sums: Sums = stored === undefined ? { day: '', today: {}, ever: {} } : JSON.parse(stored);
  const sumOf = (day: string) => (day === sums.day ? sums.today : {});

  return {
    exists: () => sums.day !== '',

    append({ at, outcome, tokens = 0, cost }) {
      if (outcome === 'failed') return;
      const day = new Date(at).toISOString().slice(0, 10);
      const spent = { calls: 1, tokens, cost };

      // A call that began before midnight may end after one of the next day.
      const daily = day < sums.day ? sums : { day, today: addSpending(sumOf(day), spent) };
      sums = { ...daily, ever: addSpending(sums.ever, spent) };
      host.saveUsage(agent, JSON.stringify(sums));
    },

    read(day) {
      const { calls = 0, tokens = 0, cost = 0 } = day === undefined ? sums.ever : sumOf(day);
      return [{ at: 0, name: '', work: '', asker: agent, outcome: 'done', tookMs: 0, calls, tokens, cost }];
    },
  };
}
