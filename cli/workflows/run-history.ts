/** A run's events, and its state after any of them. */
import { reportFlow } from '../../apps/workflows/flow-report.ts';
import { checkFlow, type FlowShown } from '../../apps/workflows/index.ts';
import { FlowJournal } from '../../apps/workflows/running/flow-journal.ts';
import { AmpError } from '../../protocol/errors.ts';
import { showMoment } from '../jobs/show-task.ts';
import { json, print } from '../terminal/screen.ts';
import { describeFlowEntry, printFlow, printFlowStep, tableOfSteps } from './show-flow.ts';

export interface ShowFlags {
  readonly at?: string;
  readonly events?: boolean;
  readonly json?: boolean;
}

/** `ampmesh flow show`. */
export function showRun(
  run: FlowShown,
  step: string | undefined,
  { at, events, json: isJson = false }: ShowFlags,
): void {
  const shown = at === undefined ? run : rewindRun(run, Number(at));

  if (events === true) printEvents(shown, step, isJson);
  else if (step !== undefined) printFlowStep(shown, step, isJson);
  else if (isJson) print(json(shown));
  else if (at === undefined) printFlow(shown);
  else print(`After event ${at} of ${run.entries.length}:`, '', tableOfSteps(shown));
}

/** Replays the first `count` events. `task` stays the present one. @throws AmpError AMP-1502 */
export function rewindRun({ id, order, task, entries }: FlowShown, count: number): FlowShown {
  if (!Number.isInteger(count) || count < 0 || count > entries.length) {
    throw new AmpError(
      'AMP-1502',
      `--at takes the number of an event, from 0 to ${entries.length}. --events lists them.`,
    );
  }

  const journal = new FlowJournal({ entries: entries.slice(0, count) });
  return { id, order, task, ...reportFlow(checkFlow(order.flow, { ...order, isStored: true }), journal) };
}

function printEvents({ entries }: FlowShown, step: string | undefined, isJson: boolean): void {
  for (const [at, entry] of entries.entries()) {
    const [name = ''] = entry.key.split('/');
    if (step !== undefined && name !== step) continue;

    const [line = `${showMoment(entry.at).slice(11)}  ${name.padEnd(12)} (${entry.type})`] =
      describeFlowEntry(entry, entries);
    print(isJson ? json({ number: at + 1, ...entry }) : `${String(at + 1).padStart(4)}  ${line}`);
  }
}
