/** The name and state of a run in words, for the command line and the web UI. */

import { describeTaskState, showMoment } from '../../client/internal.ts';
import { printableLine } from '../../protocol/formatting/printable.ts';
import type { TaskRecord } from '../../protocol/queue/task-record.ts';
import { outputText } from './definition/placeholders.ts';
import type { FlowShown, Flows } from './open-flows.ts';

/** Returns one row of a list of runs. */
export async function describeListedRun(flows: Flows, { id, label = '', addedAt, reason }: TaskRecord) {
  // The order of a run that its carrier gave up may be unreadable.
  const shown = reason === undefined ? await flows.show(id) : undefined;
  return {
    id,
    addedAt,
    flow: shown ? describeFlowRun(shown) : label,
    state: shown ? describeFlowState(shown) : `failed: ${reason}`,
  };
}

export function describeFlowState({ end, questions, standing, task, entries }: FlowShown): string {
  if (end !== undefined) return end;
  const halted = entries.find((entry) => entry.type === 'halted');
  const waits = questions[0] && `waits for a person: ${printableLine(questions[0].question, 100)}`;
  const isDoneTelling = standing === undefined || standing.current?.isTelling === false;
  if (halted !== undefined && halted.end !== 'complete' && isDoneTelling) {
    return `${halted.end}, and its undo ${waits ?? 'is running'}`;
  }
  if (waits !== undefined) return waits;
  const left = standing?.gaps.filter((gap) => gap.left !== undefined).length ?? 0;
  if (standing === undefined || standing.current !== undefined) return describeTaskState(task);
  const untilSuffix = standing.nextAt ? ` until ${showMoment(standing.nextAt)}` : '';
  const leftSuffix = left > 0 ? `; left to a person: ${left}` : '';
  return `rests${untilSuffix}${leftSuffix}`;
}

/** The workflow's name and the input values that distinguish this run. */
export function describeFlowRun({ task, order }: FlowShown): string {
  const values = Object.entries(order.set ?? {}).map(
    ([name, value]) => `${name}=${printableLine(outputText(value), 30)}`,
  );
  return printableLine([task.label, ...values].join(' '), 100);
}
