/** Formats workflow runs for the terminal. */
import {
  describeFlowRun,
  describeFlowState,
  type FlowCost,
  type FlowEntry,
  type FlowShown,
  outputText,
} from '../../apps/workflows/index.ts';
import { AmpError } from '../../protocol/errors.ts';
import { printableLine } from '../../protocol/formatting/printable.ts';
import { suggest } from '../../protocol/formatting/suggest.ts';
import { isDid } from '../../protocol/identity/did.ts';
import { showMoment } from '../jobs/show-task.ts';
import { block, command, json, type Line, print, table } from '../terminal/screen.ts';

/** The prefix of each line that an agent wrote. */
export const flowMargin = '  │ ';
const lineLength = 140;

export function describeFlowCost({ tasks, tokens, cost }: FlowCost): string {
  const parts = [
    `${tasks} ${tasks === 1 ? 'task' : 'tasks'}`,
    tokens > 0 && `${tokens.toLocaleString('en')} tokens`,
    cost > 0 && `cost ${Number(cost.toFixed(6))}`,
  ];
  return parts.filter(Boolean).join(', ');
}

/** A line of the timeline; none for bookkeeping. */
export function describeFlowEntry(entry: FlowEntry, all: readonly FlowEntry[]): readonly string[] {
  const given = all.find((flowEntry) => flowEntry.type === 'given' && flowEntry.key === entry.key);
  const words = wordsOfEntry(entry, given?.type === 'given' ? given.name : '');
  return words === undefined
    ? []
    : [
        `${showMoment(entry.at).slice(11)}  ${entry.key.split('/')[0]!.padEnd(12)} ${printableLine(words, 600)}`,
      ];
}

function wordsOfEntry(entry: FlowEntry, name: string): string | undefined {
  switch (entry.type) {
    case 'given':
      return `${entry.key.includes('/undo/') ? 'undo ' : ''}→ ${name}: ${printableLine(entry.text, lineLength)}`;
    case 'answered':
      return `← ${name}: ${printableLine(outputText(entry.output), lineLength)}`;
    case 'failed':
      return `← ${name} ${entry.reason}`;
    case 'decided':
      return `${entry.isApproved ? 'approved' : 'denied'}${entry.by && ` by ${nameDecider(entry)}`}${entry.text && `: ${entry.text}`}`;
    case 'said':
      return entry.text;
    case 'step':
      return entry.reason === undefined ? entry.state : `${entry.state}: ${entry.reason}`;
    case 'undone':
      return entry.problem === undefined ? 'undone' : `NOT undone: ${entry.problem}`;
    default:
      return undefined;
  }
}

/** Formats an open approval request, with the value to be approved and the commands to approve or deny it. */
export function describeFlowQuestion(
  { id, steps }: FlowShown,
  asked: FlowShown['questions'][number],
): readonly Line[] {
  const [name, value] =
    Object.entries(steps.find((step) => step.name === asked.step)?.input ?? {}).findLast(
      ([, input]) => input !== null && input !== 'approved',
    ) ?? [];
  const text = outputText(value);
  const more = text.length > 2_000 ? `\n… all of it: ampmesh flow show ${id} ${asked.step}` : '';
  const approve = (...option: string[]) =>
    command(
      'ampmesh',
      'flow',
      'approve',
      id,
      asked.id,
      ...option,
      ...(asked.needsOperator ? ['--operator'] : []),
    );
  return [
    ...(name === undefined ? [] : ['', `${name}:`, block(`${text.slice(0, 2_000)}${more}`, flowMargin)]),
    `${asked.step} waits for a person:`,
    block(asked.question, flowMargin),
    ...(asked.options?.map((option) => approve('--option', option)) ?? [approve()]),
    ...(asked.options === undefined ? [] : ['Every option except "no" counts as an approval. To refuse:']),
    command('ampmesh', 'flow', 'deny', id, asked.id),
  ];
}

export function tableOfSteps({ steps }: FlowShown) {
  const rows = steps.map((step) => [
    step.name,
    step.state,
    step.by.join(', '),
    step.spent.tasks > 0 ? describeFlowCost(step.spent) : '',
    printableLine(step.reason ?? outputText(step.output), 60),
  ]);
  return table(['step', 'state', 'by', 'spent', 'output'], rows);
}

export function printFlow(shown: FlowShown): void {
  const { id, task, standing, reason, spent } = shown;
  const carriers = [...task.attempts, ...(task.lease ? [task.lease] : [])].map(({ name }) => name);
  const facts = {
    id,
    flow: describeFlowRun(shown),
    state: describeFlowState(shown),
    reason,
    began: showMoment(task.addedAt),
    'carried by': [...new Set(carriers)].join(', '),
    trouble: task.attempts.at(-1)?.end === 'failed' && task.attempts.at(-1)!.error,
    spent: standing
      ? `today ${describeFlowCost(standing.today.spent)}; rounds: ${standing.today.rounds}`
      : describeFlowCost(spent),
  };
  for (const [name, value] of Object.entries(facts)) if (value) print(`${name.padEnd(11)}${value}`);
  if (shown.order.flow.loop === undefined) print('', tableOfSteps(shown));
  const gaps =
    standing?.gaps.map((gap) => [
      gap.what,
      gap.action,
      `${gap.tries}`,
      gap.left ?? (gap.question ? 'waits for a person' : 'open'),
    ]) ?? [];
  if (gaps.length > 0) print('', table(['gap', 'action', 'tries', 'state'], gaps));
  for (const report of standing?.reports ?? []) print('', block(report, flowMargin));
  if (standing?.today.lines.length) print('', 'today', block(standing.today.lines.join('\n'), flowMargin));
  for (const asked of shown.questions) print(...describeFlowQuestion(shown, asked));
}

export function printFlowStep({ steps, entries }: FlowShown, name: string, isJson: boolean): void {
  const step = steps.find((report) => report.name === name);
  if (step === undefined) {
    throw new AmpError(
      'AMP-1502',
      `The workflow has no step "${name}".${suggest(
        name,
        steps.map((report) => report.name),
      )}`,
    );
  }
  if (isJson) return print(json(step));
  print(`${name} is ${step.state}; ${describeFlowCost(step.spent)}`);
  for (const [what, value] of Object.entries(step.input)) {
    print(`input ${what}`, block(outputText(value), flowMargin));
  }
  for (const entry of entries.filter(({ key }) => key.split('/')[0] === name)) {
    for (const line of describeFlowEntry(entry, entries)) print(line);
    let text = '';
    if (entry.type === 'answered') text = outputText(entry.output);
    else if (entry.type === 'given') text = entry.text;

    if (text.length > lineLength) print(block(text, flowMargin));
  }
  if (step.output !== undefined) print('output', block(outputText(step.output), flowMargin));
}

/** In a call's history, `by` is the name of a token instead of a key. */
function nameDecider({ name, by }: { readonly name?: string | undefined; readonly by: string }): string {
  return isDid(by) ? `${name ?? 'the key'} …${by.slice(-8)}` : (name ?? by);
}
