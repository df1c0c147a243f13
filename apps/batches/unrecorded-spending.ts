/** The ledgers of shared models also know the calls of lost workers, and what cancelled calls have used. */
import type { Agent } from '../../client/connection/index.ts';
import { readRunBill, sleep } from '../../client/internal.ts';
import { findExcess, maxSpending } from '../../protocol/budget/spending.ts';
import { addBills, type Bill } from '../../protocol/models/bill.ts';
import { nothingSpent, type Spent } from '../../protocol/models/thinking.ts';

interface BilledRun {
  readonly id: string;
  readonly startedAt: number;
  readonly bill: Bill;
  /** What an earlier look has found. */
  readonly unrecorded: Spent | undefined;
}

/** The time for a cancellation to reach the node that serves the model. */
const bookingMs = 1_000;

/** Resolves with what the ledgers have beyond the run's bill, or with `undefined` if they cannot be read. */
export async function readUnrecorded(
  agent: Agent,
  { id, startedAt, bill, unrecorded = nothingSpent }: BilledRun,
  signal: AbortSignal,
): Promise<Spent | undefined> {
  await sleep(bookingMs, signal);

  // Without the ledgers, the bill keeps its note about whose spending it may lack.
  const [booked] = await Promise.allSettled([readRunBill(agent, id, startedAt)]);
  if (booked.status === 'rejected' || booked.value === undefined) return undefined;

  return maxSpending(findExcess(booked.value, bill), unrecorded) as Spent;
}

export function addUnrecorded(bill: Bill | undefined, unrecorded: Spent | undefined): Bill | undefined {
  if (unrecorded === undefined || unrecorded.calls + unrecorded.tokens === 0) return bill;
  return addBills(bill, { ...unrecorded, byAgent: { '(interrupted calls)': unrecorded } });
}
