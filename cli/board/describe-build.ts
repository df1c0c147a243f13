/** A build's plan and report as text. */

import type { Sandbox } from '../../apps/build/sandbox/index.ts';
import {
  type BuildReport,
  type BuildTerms,
  describeProtected,
  listUnguarded,
  makefiles,
  type Plan,
} from '../../apps/build/team/index.ts';
import type { Spending } from '../../apps/jobs/job/index.ts';
import { countOf } from '../../protocol/formatting/count-of.ts';
import { oneLine } from '../../protocol/models/fence.ts';
import { describeAmounts, listBudgetWarnings } from '../ask/budget.ts';
import { block, type Line } from '../terminal/screen.ts';

export const unguardedTitle =
  'Skipped tests go unnoticed in these checks, because no tests were counted at the start';

export const section = (title: string, lines: readonly string[]): Line[] =>
  lines.length === 0 ? [] : ['', title, block(lines.join('\n'), '  ')];

/** The end of a command's output, indented, without stack frames. */
export const lastLines = (log = '') =>
  log
    .split('\n')
    .filter((line) => !/^\s*($|at )/.test(line))
    .slice(-15)
    .map((line) => `\n    ${line}`)
    .join('');

export function describePlan(
  { design, tasks, missing }: Plan,
  { tests, protect, budget, branch, network }: BuildTerms,
  { spent, sandbox }: { readonly spent: Spending; readonly sandbox: Sandbox | undefined },
): Line[] {
  const steps = tasks.map(
    ({ id, text, files, check, after }) =>
      `${id}${after.length > 0 ? ` (after ${after.join(', ')})` : ''}: ${text}\n  files: ${files.join(', ')}\n  check: ${check}`,
  );
  const when = (isGate: boolean) =>
    isGate ? 'must pass on every commit' : 'fails now, and must pass at the end';
  return [
    ...section(
      'Design',
      design.map(({ name, text }) => `${name}: ${text}`),
    ),
    ...section('Tasks', steps),
    ...section('Not planned', missing),
    ...section(
      'Your checks',
      tests.map(({ command, isGate }) => `${command} (${when(isGate)})`),
    ),
    ...section(unguardedTitle, listUnguarded(tests)),
    ...section('Toolchains from your PATH', sandbox?.toolchains ?? []),
    ...section('No worker may change', protect.length === 0 ? [] : [describeProtected(protect)]),
    ...section('Warnings', [
      ...(protect.some((path) => makefiles.includes(path))
        ? ['The makefile is protected. If the build must edit it, name only your tests with --protect.']
        : []),
      ...listBudgetWarnings(budget),
    ]),
    '',
    `Budget: ${describeAmounts(budget)}.${spent.calls ? ` Planning used ${describeAmounts(spent)}.` : ''}`,
    sandbox !== undefined
      ? `Commands run in a sandbox (network: ${network}).`
      : 'Commands run WITHOUT a sandbox, with your permissions.',
    `The result goes to the branch ${branch}. The history of this repository is copied into the mesh, where its members can read it.`,
  ];
}

export function describeReport(report: BuildReport): Line[] {
  const { tasks, checks, branch, commit, changedTests } = report;
  const landedCount = tasks.filter(({ state }) => state === 'landed').length;
  const warning =
    changedTests.length > 0 ? ` It has ${countOf(changedTests.length, 'change')} that may weaken tests.` : '';
  return [
    `The build is ${report.isComplete ? 'complete' : 'NOT complete'}: ${landedCount} of ${countOf(tasks.length, 'task')} landed on the branch ${branch}.${warning}`,
    ...section(
      'Tasks',
      tasks.map(
        (task) =>
          `${task.id} ${task.state}${task.commit ? ` as ${task.commit.slice(0, 12)}` : ''}: ${oneLine(task.reason ?? task.title, 300)}`,
      ),
    ),
    ...section(
      `Checks on ${commit.slice(0, 12)}${checks.some(({ isUsers }) => isUsers) ? '' : ' (all written by agents)'}`,
      checks.map(
        ({ command, failure, log, isUsers, counts }) =>
          `${failure ? `FAILED ${failure}` : `passed ${command}`}${isUsers ? ' (yours)' : ''}${counts.skipped > 0 ? `, with ${counts.skipped} SKIPPED` : ''}${lastLines(log)}`,
      ),
    ),
    ...section(
      'The workers add',
      tasks.flatMap(({ id, caveat }) => (caveat ? `${id}: ${caveat}` : [])),
    ),
    ...section(unguardedTitle, report.unguarded ?? []),
    ...section('Read these changes, which may weaken tests', changedTests),
    ...section(
      'Disputed design',
      report.design.filter(({ disputes }) => disputes > 0).map(({ name }) => name),
    ),
    ...section('Missing', report.missing),
    '',
    `${countOf(report.planCount, 'plan')}, ${describeAmounts(report.spent) || 'no LLM call'}.`,
    ...(landedCount > 0 && report.isComplete ? [`To get the result, run: git merge ${branch}`] : []),
  ];
}
