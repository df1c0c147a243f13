/** Reads what earlier runners have stored of a batch, and what they have spent. */

import { createAgentKey } from '../../client/connection/index.ts';
import type { QueueLink } from '../../client/internal.ts';
import { TaskLedgers } from '../../client/internal.ts';
import type { QueuedTask } from '../../client/queue/index.ts';
import {
  addSpending,
  costRounding,
  findExcess,
  maxSpending,
  type Spending,
} from '../../protocol/budget/spending.ts';
import { addBills, shortenBill } from '../../protocol/models/bill.ts';
import { nothingSpent } from '../../protocol/models/thinking.ts';
import type { TaskPayload } from '../../protocol/queue/requests.ts';
import { BatchBudget } from './batch-budget.ts';
import type { BatchTally } from './batch-tally.ts';
import {
  applyRound,
  type BatchCheckpoint,
  type BatchOrder,
  type BatchProgress,
  type BatchWish,
  type InputRecord,
  packRecord,
  readRecords,
  stepOf,
} from './stored-batch.ts';
import { addUnrecorded } from './unrecorded-spending.ts';

export type BatchTask = QueuedTask<BatchOrder, BatchCheckpoint> & {
  record(step: string, payload: TaskPayload): Promise<void>;
};

export async function storeRecord(
  link: QueueLink,
  task: BatchTask,
  number: number,
  record: InputRecord,
  output?: string,
): Promise<void> {
  await task.record(stepOf(number), await packRecord(link, record, output));
}

/** Afterwards, each unfinished input of the tally has a worker that keeps its call. */
export async function loadBatch(link: QueueLink, task: BatchTask, tally: BatchTally, wish: BatchWish) {
  let dearest: Spending | undefined;
  for await (const { number, record } of readRecords(link, { id: task.id, isBrief: true })) {
    tally.load(number, applyRound(record, wish));
    const wasCalled = record.state === 'done' && record.tries > 0;
    if (wasCalled) dearest = maxSpending(dearest ?? {}, record.bill ?? {});
  }

  const orphans = tally.listUnfinished().filter(([, { open }]) => open?.keeper === undefined);
  // Only the lost runner knew what those calls have spent.
  const unseen = { ...nothingSpent, byAgent: {}, unknown: [task.value.skill] };
  await Promise.all(
    orphans.map(async ([number, record]) => {
      const ended = endOrphan({ ...record, bill: addBills(record.bill, unseen) }, wish.round);
      await storeRecord(link, task, number, ended);
      tally.set(number, ended);
      tally.addBill(unseen);
    }),
  );

  const saved = await readCheckpoint(task, tally);
  const unbilled = maxSpending(addSpending(tally.forfeited, saved.forfeited ?? {}), saved.unrecorded ?? {});
  const { ledger } = task.value;
  const budget = await BatchBudget.adopt({
    limit: wish.budget,
    gone: addSpending(tally.bill ?? {}, unbilled),
    send: new TaskLedgers(link, task).connect(ledger ?? task.id),
    isShared: ledger !== undefined,
  });
  if (dearest !== undefined) budget.noteInput(dearest);
  return { saved, budget };
}

/** The call has ended with its runner, or goes on unseen, as a stored call does. */
function endOrphan({ open, ...record }: InputRecord, round: number): InputRecord {
  const unreported = findExcess(open?.ceiling ?? {}, open?.bill ?? {});
  const ended = {
    ...record,
    round,
    serial: record.serial + 1,
    forfeited: addSpending(record.forfeited ?? {}, unreported),
  };
  if (record.state !== 'running') return ended;

  return { ...ended, state: 'unknown', error: 'Its runner was lost while it ran.', tries: record.tries + 1 };
}

async function readCheckpoint(task: BatchTask, tally: BatchTally): Promise<BatchCheckpoint> {
  const { state } = task;
  if (state !== undefined && Object.values(state.ceiling).every((amount) => amount === 0)) return state;

  const forfeited = findExcess(state?.ceiling ?? {}, tally.bill ?? {});
  const key = task.value.shard?.key ?? (await (await createAgentKey()).export());
  const first = state ?? { key, startedAt: Date.now() };
  const saved = {
    ...first,
    ceiling: nothingSpent,
    forfeited: maxSpending(forfeited, state?.forfeited ?? {}),
  };
  await task.checkpoint(saved);
  return saved;
}

export function describeSpending(
  tally: BatchTally,
  { forfeited = {}, unrecorded }: BatchCheckpoint,
  limit: Spending,
): Pick<BatchProgress, 'bill' | 'forfeited'> {
  const bill = addUnrecorded(tally.bill, unrecorded);

  const excess = Object.entries(findExcess(addSpending(tally.forfeited, forfeited), unrecorded ?? {}));
  const limited = excess.filter(([kind, amount]) => kind in limit && amount > costRounding);
  return {
    bill: bill && shortenBill(bill),
    forfeited: limited.length > 0 ? Object.fromEntries(limited) : undefined,
  };
}
