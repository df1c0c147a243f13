/**
 * Divides a run's budget among its tasks, so that together they stay within the rules. A grant is part of the task's entry in the
 * journal, and `task-ledger.ts` enforces it.
 */

import { sleep } from '../../../client/internal.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { flowLimits } from '../definition/flow-fields.ts';
import type { BindingRules } from '../definition/flow-rules.ts';
import type { FlowCost, FlowEntry } from './flow-journal.ts';
import type { StepRun } from './run-context.ts';

type Award = Omit<FlowEntry<'given'>, 'type' | 'key' | 'at' | 'grant'>;

/**
 * Journals a task with its budget grant. It waits while other tasks hold all the remaining budget. @throws AmpError
 * AMP-2603
 */
export async function bookTask(run: StepRun, key: string, award: Award): Promise<FlowEntry<'given'>> {
  for (; ; await sleep(Infinity, run.signal, (wake) => run.journal.onEntry(wake))) {
    const rules = await run.rules();
    run.signal.throwIfAborted();
    const grant = run.isBeyondBudget ? {} : findGrant(run, rules);
    if (grant === undefined) continue;
    run.seeking.delete(key);
    return run.journal.add('given', key, { ...award, grant });
  }
}

function findGrant(
  { journal, seeking, spentToday }: StepRun,
  rules: readonly BindingRules[],
): Partial<FlowCost> | undefined {
  const spent = journal.spent();
  const atWork = journal
    .list('given')
    .filter(({ key }) => !(journal.find('answered', key) ?? journal.find('failed', key)));
  const grant: { cost?: number; tokens?: number } = {};
  if (spent.tasks >= flowLimits.tasksMax) {
    throw new AmpError('AMP-2603', `A run has at most ${flowLimits.tasksMax} tasks.`);
  }
  for (const kind of ['tasks', 'tokens', 'cost'] as const) {
    const limits = rules.flatMap(({ budget, daily }) => [
      budget?.[kind] ?? Infinity,
      (daily?.[kind] ?? Infinity) - (spentToday?.[kind] ?? 0),
    ]);
    const unit = kind === 'cost' ? 1e6 : 1;
    const left = Math.round((Math.min(...limits) - spent[kind]) * unit);
    if (left <= 0) throw new AmpError('AMP-2603', `The budget for ${kind} is used up.`, { isBudget: true });
    if (kind === 'tasks' || left === Infinity) continue;
    const free = left - atWork.reduce((sum, work) => sum + Math.round((work.grant[kind] ?? 0) * unit), 0);
    if (free <= 0) return undefined;
    grant[kind] = Math.ceil(free / Math.max(1, seeking.size)) / unit;
  }
  return grant;
}
