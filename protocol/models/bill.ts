/** What a stored run has spent on LLM calls, by agent. */
import { addSpending, findExcess } from '../budget/spending.ts';
import { nothingSpent, type Spent } from './thinking.ts';

/** With names of 64 characters, these take half of the 8 KiB of a task's progress. */
const agentsMax = 24;
const unknownMax = 8;

export interface Bill extends Spent {
  readonly byAgent: Readonly<Record<string, Spent>>;
  /** The agents, or the machines that serve models, whose share may be missing. */
  readonly unknown?: readonly string[] | undefined;
}

export function addBills(a: Bill | undefined, b: Bill | undefined): Bill | undefined {
  if (a === undefined || b === undefined) return a ?? b;

  const byAgent = new Map(Object.entries(a.byAgent));
  for (const [name, spent] of Object.entries(b.byAgent)) {
    byAgent.set(name, addSpending(byAgent.get(name) ?? {}, spent) as Spent);
  }

  const unknown = [...new Set([...(a.unknown ?? []), ...(b.unknown ?? [])])];
  return {
    ...(addSpending(a, b) as Spent),
    byAgent: Object.fromEntries(byAgent),
    ...(unknown.length > 0 && { unknown }),
  };
}

/** What `later` has beyond an earlier state of the same bill. */
export function findAddedBill(later: Bill, earlier: Bill | undefined): Bill {
  const findAdded = (now: Spent, before: Spent = nothingSpent) => ({
    ...nothingSpent,
    ...findExcess(now, before),
  });
  const before = new Map(Object.entries(earlier?.byAgent ?? {}));
  const byAgent = Object.entries(later.byAgent).map(([name, spent]) => [
    name,
    findAdded(spent, before.get(name)),
  ]);

  return { ...later, ...findAdded(later, earlier), byAgent: Object.fromEntries(byAgent) };
}

/** Keeps the agents with the most calls, so that a bill fits into a record. The totals stay. */
export function shortenBill(bill: Bill): Bill {
  const sorted = Object.entries(bill.byAgent).sort(([, a], [, b]) => b.calls - a.calls);
  const unknown = bill.unknown && { unknown: bill.unknown.slice(0, unknownMax) };
  if (sorted.length <= agentsMax) return { ...bill, ...unknown };

  const rest = sorted
    .slice(agentsMax)
    .reduce((sum, [, spent]) => addSpending(sum, spent) as Spent, nothingSpent);
  const byAgent = Object.fromEntries([...sorted.slice(0, agentsMax), ['(other agents)', rest]]);
  return { ...bill, byAgent, ...unknown };
}
