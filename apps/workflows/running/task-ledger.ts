/**
 * A task's grant is the limit of a ledger at the keepers, from which each of its LLM calls leases. So the grant holds if the
 * runner, the worker or both are lost. When the task ends, the journal takes over what the ledger has counted.
 */

import { type AccountLedger, openAccount, readWorkScope } from '../../../client/internal.ts';
import { maxSpending, type Spending } from '../../../protocol/budget/spending.ts';
import type { AccountAddress } from '../../../protocol/calls/index.ts';
import type { Spent } from '../../../protocol/models/thinking.ts';
import type { FlowCost, FlowEntry } from './flow-journal.ts';
import type { StepRun } from './run-context.ts';

export type TaskCost = Pick<FlowCost, 'cost' | 'tokens'>;

/** The account of a task that is awarded to an agent or a team. */
export interface AwardAccount {
  /** Absent if the task has no grant. */
  readonly address?: AccountAddress;
  /** Returns what the task has used. That is more than its worker has stated if an earlier process has spent a part. */
  close(stated: Spending): Promise<TaskCost>;
}

/** Returns `undefined` if no other runner can continue the run. */
export function findTaskLedger(
  { journal, ledgers }: StepRun,
  { key, task }: FlowEntry<'given'>,
  isResumed: boolean,
): AccountLedger | undefined {
  const readRecords = async () => journal.list('noted', `${key}/spent/`).map(({ value }) => value as Spent);
  return ledgers && { id: task, ledgers, isResumed, readRecords };
}

/** Removes a task's ledger, once the journal has stored the task's end. */
export async function leaveTaskLedger({ journal, ledgers }: StepRun, task: string): Promise<void> {
  await journal.kept();
  await ledgers?.leave(task);
}

/** Keeps a task's account open during `awaitEnd`, which adds the task's end to the journal. */
export async function withAwardAccount<End>(
  run: StepRun,
  given: FlowEntry<'given'>,
  isResumed: boolean,
  awaitEnd: (account: AwardAccount) => Promise<End>,
): Promise<End> {
  const { grant, task } = given;
  if (Object.keys(grant).length === 0) return awaitEnd({ close: async (stated) => toTaskCost(stated) });

  const openedAccount = await openAccount(run.agent, {
    budget: grant,
    outer: readWorkScope()?.terms?.account,
    ledger: findTaskLedger(run, given, isResumed),
    signal: run.signal,
    within: undefined,
  });
  let closing: Promise<unknown> | undefined;

  async function close(stated: Spending): Promise<TaskCost> {
    closing ??= openedAccount.close();
    await closing;
    return toTaskCost(maxSpending(stated, openedAccount.account.gone));
  }

  const end = await awaitEnd({ address: await openedAccount.findLastingAddress(), close }).finally(() =>
    close({}),
  );

  const { calls, tokens, cost } = openedAccount.account.gone;
  if (isResumed || calls + tokens + cost > 0) await leaveTaskLedger(run, task);
  return end;
}

export const toTaskCost = ({ cost = 0, tokens = 0 }: Spending): TaskCost => ({
  cost,
  tokens: Math.round(tokens),
});
