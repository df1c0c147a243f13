/** The replicas of an agent share its budget: the leader keeps one tally for their identity, and each LLM call asks it. */
import { holdIn, settleIn, type Tally } from '../budget/tally.ts';
import { accept, type Checked, refuse } from '../errors.ts';
import type { LeaderRows } from '../raft/index.ts';
import type { QueueAnswer, QueueCall } from './queue-call.ts';
import type { QueueWith } from './requests.ts';

interface BudgetRow extends Tally {
  readonly period: string;
}

export function spendBudget(
  rows: LeaderRows,
  { identity }: QueueCall,
  { id, period, limit = {}, wants, known = {}, used }: QueueWith<'spend'>,
  atMs: number,
): Checked<QueueAnswer> {
  // A replica's proof may still be on its way, and its client repeats the request after this code.
  if (identity === undefined) return refuse('AMP-1505', 'The keepers know no identity of this replica.');

  const key = `b/${period === 'ever' ? 'ever' : 'day'}/${identity}`;
  const stored = rows.get<BudgetRow>(key);
  // Around midnight, a replica whose clock is behind counts for the new day.
  const isCurrent = stored !== undefined && stored.period >= period;
  const row = isCurrent ? { ...stored, holds: { ...stored.holds } } : { period, spent: known, holds: {} };

  if (used !== undefined) settleIn(row, id, used);
  const answer = used === undefined ? holdIn(row, { id, limit, wants }, atMs) : undefined;
  if (answer === undefined || answer.state === 'open') rows.set(key, row);
  return accept({ items: answer === undefined ? [] : [answer] });
}
