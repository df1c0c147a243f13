/** The rows of the ledgers from which tasks lease: one for each ledger, and one for each of its holders. */
import { settleIn, type Tally } from '../budget/tally.ts';
import type { TaskPayload } from './requests.ts';
import type { TaskRecord } from './task-record.ts';

type LedgerPart = `ledger-${string}`;

interface TaskLedger extends Tally {
  holderCount: number;
}

/** The part of a queue's rows that ledgers use. */
interface PayloadRows {
  readPayload(id: string, part: LedgerPart): TaskPayload;
  savePayload(id: string, part: LedgerPart, payload: TaskPayload): void;
  removePayload(id: string, part: LedgerPart): void;
  scanPayloads(prefix: string, after: undefined, limit: number): readonly { readonly rest: string }[];
  sealIfFull(): void;
}

const idOfLedgers = ({ owner }: TaskRecord) => `ledgers@${owner}`;
export const idOfHolder = ({ id, addedAt }: TaskRecord) => `holder@${id}@${addedAt}`;

export function readLedger(rows: PayloadRows, task: TaskRecord, part: LedgerPart): TaskLedger {
  const { value } = rows.readPayload(idOfLedgers(task), part);
  return (value as TaskLedger | undefined) ?? { spent: {}, holds: {}, holderCount: 0 };
}

/** A ledger without holders is removed. */
export function saveLedger(rows: PayloadRows, task: TaskRecord, part: LedgerPart, ledger: TaskLedger): void {
  if (ledger.holderCount > 0) rows.savePayload(idOfLedgers(task), part, { value: ledger as never });
  else rows.removePayload(idOfLedgers(task), part);
}

/** Takes a task out of its ledgers. Call this when the task is removed. */
export function leaveLedgers(rows: PayloadRows, task: TaskRecord): void {
  if (!task.ledgerCount) return;

  for (const { rest } of rows.scanPayloads(`${idOfHolder(task)}/ledger-`, undefined, task.ledgerCount)) {
    leaveLedger(rows, task, `ledger-${rest}`);
    rows.sealIfFull();
  }
}

/** What the task has spent or still holds stays spent for the other holders. */
export function leaveLedger(rows: PayloadRows, task: TaskRecord, part: LedgerPart): void {
  const holder = idOfHolder(task);
  const ledger = readLedger(rows, task, part);
  settleIn(ledger, holder, ledger.holds[holder]?.amount ?? {});
  ledger.holderCount -= 1;

  rows.removePayload(holder, part);
  saveLedger(rows, task, part, ledger);
}
