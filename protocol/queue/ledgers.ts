/**
 * The ledgers that the keepers store, one for each budget that outlives a process. The replicas of an agent lease each LLM
 * call from theirs. A node leases slices for the models that it serves. So does a task, whose ledger lasts as long
 * as any task that has leased from it.
 */

import { type HolderState, leaseIn, newHolder } from '../budget/slices.ts';
import { holdIn, settleIn, type Tally } from '../budget/tally.ts';
import { accept, type Checked, refuse } from '../errors.ts';
import { dayOf } from '../models/usage-report.ts';
import type { LeaderRows } from '../raft/index.ts';
import type { QueueAnswer, QueueCall } from './queue-call.ts';
import type { QueueStateMachine } from './queue-state.ts';
import { type QueueWith, queueLimits } from './requests.ts';
import { bookUsage, hashLabels, listUsage, removeOlder } from './stored-usage.ts';
import { idOfHolder, leaveLedger, readLedger, saveLedger } from './task-ledger-rows.ts';

interface BudgetRow extends Tally {
  readonly period: string;
}

/** The ledgers of a month are removed this long after its end. */
const periodsKeptMs = 2 * 86_400_000;

/** Returns `undefined` for a request that is about a queue. */
export function runAboutSpending(
  rows: LeaderRows,
  call: QueueCall,
  atMs: number,
): Checked<QueueAnswer> | undefined {
  const { request } = call;
  if (request.do === 'spend') return spendBudget(rows, call, request.with, atMs);
  if (request.do !== 'serve' && request.do !== 'book' && request.do !== 'booked') return undefined;
  if (!call.isNodeOperator) return refuse('AMP-1212', `Only a node itself may send "${request.do}".`, 'do');

  if (request.do === 'serve') return leaseForNode(rows, call, request.with, atMs);
  return request.do === 'book'
    ? bookUsage(rows, call, request.with, atMs)
    : listUsage(rows, call, request.with);
}

function spendBudget(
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

/** The shares of one owner that have the same name have one ledger. All trusted machines count as one owner. */
function leaseForNode(
  rows: LeaderRows,
  { node, isPersonal, identify }: QueueCall,
  { server, payer, period, ...request }: QueueWith<'serve'>,
  atMs: number,
): Checked<QueueAnswer> {
  const owner = server !== undefined && isPersonal ? (identify().machineOwner ?? node) : '';
  const key = `b/${period}/${hashLabels([owner, server ?? '', payer])}`;
  const stored = rows.get<Tally>(key);
  const tally = stored ?? { spent: {}, holds: {} };
  const earlier = rows.get<HolderState>(`${key}/${node}`) ?? newHolder;

  const slice = leaseIn(tally, node, earlier, request, atMs);
  if (slice.serial === earlier.serial) return accept({ items: [slice] });

  // Periods sort by their month, and before the words `day` and `ever`.
  if (stored === undefined) removeOlder(rows, 'b/', dayOf(atMs - periodsKeptMs).slice(0, 7));
  rows.set(key, tally);
  rows.set(`${key}/${node}`, { serial: slice.serial, used: slice.used });
  return accept({ items: [slice] });
}

/** Only the attempt that holds the task may lease budget for that task. */
export function leaseForTask(
  book: QueueStateMachine,
  { agent }: QueueCall,
  request: QueueWith<'budget'>,
  atMs: number,
): Checked<QueueAnswer> {
  const task = book.findHeld(request, agent);
  if (task === undefined) return accept({ items: [book.answerLate(request, agent)] });

  const { rows } = book;
  const part = `ledger-${request.ledger}` as const;
  const earlier = rows.readPayload(idOfHolder(task), part).value as HolderState | undefined;
  const ledger = readLedger(rows, task, part);
  const slice = leaseIn(ledger, idOfHolder(task), earlier ?? newHolder, request, atMs);
  if (request.leaves && earlier !== undefined) {
    leaveLedger(rows, task, part);
    task.ledgerCount! -= 1;
    rows.saveOpen(task);
  }
  if (request.leaves || slice.serial === (earlier ?? newHolder).serial) return accept({ items: [slice] });

  if (earlier === undefined) {
    if ((task.ledgerCount ?? 0) >= queueLimits.ledgersMax) {
      return refuse('AMP-2005', `A task has at most ${queueLimits.ledgersMax} budgets.`);
    }
    ledger.holderCount += 1;
    task.ledgerCount = (task.ledgerCount ?? 0) + 1;
  }
  saveLedger(rows, task, part, ledger);
  rows.savePayload(idOfHolder(task), part, { value: { serial: slice.serial, used: slice.used } as never });
  if (earlier === undefined) rows.saveOpen(task);
  else rows.sealIfFull();
  return accept({ items: [slice] });
}
