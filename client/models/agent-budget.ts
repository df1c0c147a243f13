/** An agent's own spending limit. Usage is persisted, so a restart does not reset it. */

import { addSpending, costRounding, type Spending } from '../../protocol/budget/spending.ts';
import type { FailureCause } from '../../protocol/calls/index.ts';
import { AmpError } from '../../protocol/errors.ts';

/** The job or task for which a call is made, with its requester's budget. */
interface CallContext {
  readonly id: string;
  left?(): Spending;
  spend?(used: Spending): void;
}

interface Rows {
  load(key: string): Spending | undefined;
  save(key: string, spent: Spending): void;
}

export interface AgentBudget {
  readonly tokens?: number | undefined;
  readonly cost?: number | undefined;
  readonly calls?: number | undefined;
  /** When the budget resets: at midnight UTC, for each job or task, or never. @default 'day' */
  readonly per?: 'day' | 'job' | 'ever';
  /** Calls to models at a time. @default 1 */
  readonly callsAtOnce?: number;
  /** Calls to a model for one answer. @default 25 */
  readonly steps?: number;
}

/** A chain is counted like a job, under the id that its caller gives. */
export type BudgetPeriod = NonNullable<AgentBudget['per']> | 'chain';

export interface BudgetAccount {
  /**
   * Reserves budget for a call, so that concurrent calls cannot overspend.
   * @throws AmpError AMP-2102 if the agent's or the requester's budget is too small
   */
  reserve(callContext: CallContext, needed: Spending): Reservation;
}

interface Reservation {
  /** The budget that remains beyond this reservation. */
  readonly spare: { readonly tokens: number; readonly cost: number };
  /** Replaces the reservation with the actual usage, in the agent's budget and the requester's. Call it once. */
  settle(used?: Spending): void;
}

/** A budget for each job stops only that job, so the input is at fault. */
export function causeOfBudget(per: BudgetPeriod, reason: string): FailureCause | undefined {
  if (per === 'ever') return { fault: 'account', reason };
  return per === 'day'
    ? { fault: 'account', reason, resetsAt: new Date().setUTCHours(24, 0, 0, 0) }
    : undefined;
}

export function openBudgetAccount(budget: AgentBudget, kept: { usage: Rows; journal: Rows }): BudgetAccount {
  const { per = 'day' } = budget;
  const rows = per === 'job' ? kept.journal : kept.usage;
  const reserved = new Set<{ readonly key: string; readonly needed: Spending }>();

  return {
    reserve(callContext, needed) {
      const key = `spent ${{ day: new Date().toISOString().slice(0, 10), job: callContext.id, ever: 'ever' }[per]}`;
      const spent = (): Spending => rows.load(key) ?? {};
      const gone = [...reserved]
        .filter((reservation) => reservation.key === key)
        .map((reservation) => reservation.needed)
        .reduce(addSpending, spent());
      const spareOf = (kind: keyof Spending): number => {
        const own = (budget[kind] ?? Infinity) - (gone[kind] ?? 0);
        const askers = callContext.left?.()[kind] ?? Infinity;
        const left = Math.max(0, Math.min(own, askers));
        const need = needed[kind] ?? 0;
        if (need <= left + costRounding) return left - need;
        const whose =
          own <= askers
            ? `The agent’s budget${per === 'ever' ? '' : ` for the ${per}`}`
            : 'The asker’s budget';
        const figures = `${kind}: ${Number(left.toFixed(6))} left, ${Number(need.toFixed(6))} needed`;
        const what = `${whose} is used up (${figures}).`;
        throw new AmpError('AMP-2102', what, {
          isFinal: true,
          figures,
          isAskers: askers < own,
          ...(askers < own ? { origin: 'budget' } : { cause: causeOfBudget(per, what) }),
        });
      };
      spareOf('calls');
      const spare = { tokens: spareOf('tokens'), cost: spareOf('cost') };
      const reservation = { key, needed };
      reserved.add(reservation);
      return {
        spare,
        settle(used) {
          reserved.delete(reservation);
          if (used === undefined) return;
          const hasLimit = (budget.tokens ?? budget.cost ?? budget.calls) !== undefined;
          if (hasLimit) {
            rows.save(key, addSpending(spent(), used));
          }
          callContext.spend?.(used);
        },
      };
    },
  };
}
