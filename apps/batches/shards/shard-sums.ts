/** Adds up the counts, bills and errors of shards. */
import { addSpending } from '../../../protocol/budget/spending.ts';
import { addBills, shortenBill } from '../../../protocol/models/bill.ts';
import { groupsMax, kindOfError } from '../batch-tally.ts';
import { type ErrorGroup, inputStates } from '../stored-batch.ts';
import type { ShardSums } from './stored-shards.ts';

export function addSums(a: ShardSums, b: ShardSums): ShardSums {
  const bill = addBills(a.bill, b.bill);
  return {
    ...combine(a, b, 1),
    bill: bill && shortenBill(bill),
    forfeited: (a.forfeited ?? b.forfeited) && addSpending(a.forfeited ?? {}, b.forfeited ?? {}),
  };
}

/** Subtracts the inputs that run again. Their cost stays in the sums. */
export function removeInputs(sums: ShardSums, inputs: ShardSums): ShardSums {
  return { ...sums, ...combine(sums, inputs, -1) };
}

/** Only the most frequent errors are kept, so a group's count can be too low, but never too high. */
function combine(a: ShardSums, b: ShardSums, sign: 1 | -1): Pick<ShardSums, 'counts' | 'errors'> {
  const counts = { ...a.counts };
  for (const state of inputStates) counts[state] += sign * b.counts[state];

  const groups = new Map<string, ErrorGroup>(a.errors.map((group) => [kindOfError(group.error), group]));
  for (const group of b.errors) {
    const kind = kindOfError(group.error);
    const known = groups.get(kind);
    const earliest = known !== undefined && known.first < group.first ? known : group;
    groups.set(kind, { ...earliest, count: (known?.count ?? 0) + sign * group.count });
  }

  const errors = [...groups.values()].filter(({ count }) => count > 0);
  return {
    counts,
    errors: errors.sort((x, y) => y.count - x.count || x.first - y.first).slice(0, groupsMax),
  };
}
