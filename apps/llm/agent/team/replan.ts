/** Runs the subtasks of a plan. If some fail, an LLM lead plans once more, and otherwise writes from what it has. */

import type { Subtask, TeamPlan } from '../../../../protocol/job/messages.ts';
import { fenceRule, oneLine } from '../../../../protocol/models/fence.ts';
import { contextOf, findResult, type Member, nameOf, postNote, report, teamOf } from './member.ts';
import { describeRoster, replanForm } from './plan.ts';
import { userWords } from './prompts.ts';
import { runSubtasks } from './subtasks.ts';

/** Resolves with the reason for each subtask that stays undone. */
export async function runPlan(
  member: Member,
  plan: TeamPlan,
  signal: AbortSignal,
): Promise<ReadonlyMap<Subtask, string>> {
  const kind = plan.action === 'split' ? 'split' : 'gather';
  const failures = await runSubtasks(member, kind, plan.tasks, signal);
  const isOutOfBudget = member.job.space.view().gaveUps.some((gaveUp) => gaveUp.isOutOfBudget);
  if (failures.size === 0 || plan.by !== 'model' || isOutOfBudget) return failures;
  const tasks = teamOf(member).replan ?? (await planAgain(member, plan, failures, signal));
  const failedAgain = await runSubtasks(member, kind, tasks, signal);
  const isReplaced = ({ id }: Subtask) => {
    const substitutes = tasks.filter(({ replaces }) => replaces === id);
    return substitutes.length > 0 && substitutes.every((task) => !failedAgain.has(task));
  };
  return new Map([...failures].filter(([task]) => !isReplaced(task)));
}

async function planAgain(
  member: Member,
  plan: TeamPlan,
  failures: ReadonlyMap<Subtask, string>,
  signal: AbortSignal,
): Promise<readonly Subtask[]> {
  const { job, self, loop } = member;
  const done = plan.tasks.filter(({ id }) => findResult(member, id) !== undefined);
  const failed = [...failures].map(
    ([task, reason], at) =>
      `${at + 1}. ${oneLine(task.text, 500)} (${nameOf(member, task.agent)}; ${oneLine(reason, 300)})`,
  );
  const blocks = [
    { label: 'the request', text: userWords(member) },
    describeRoster({ team: teamOf(member), self }),
    ...(done.length === 0
      ? []
      : [{ label: 'done', text: done.map(({ text }) => oneLine(text, 300)).join('\n') }]),
    { label: 'failed', text: failed.join('\n') },
    'Plan again. For each failed task that another member or other words could get done, give a new task with its number in "replaces". Leave out the others: you will then write from what you have.',
  ];
  const thought = { step: 'replan', blocks, system: `You lead a team of agents. ${fenceRule}` };
  const form = replanForm(teamOf(member), [...failures.keys()], done);
  const tasks = await job
    .run(signal, (granted) => loop.fill(form, thought, contextOf(member, granted)))
    .catch((error: unknown) => {
      signal.throwIfAborted();
      job.onProblem(error);
      return [];
    });
  await postNote(member, { replan: [...tasks] });
  await report(
    member,
    tasks.length === 0 ? 'writes from the results that it has' : 'plans the failed tasks again',
  );
  return tasks;
}
