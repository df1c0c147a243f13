/** Prints the history of a run of any kind, for `ampmesh run show` and `ampmesh why`. */
import { adviseOnPlannedSkill } from '../../apps/cluster/planned-skills.ts';
import { readShardFile } from '../../apps/feeder/run-folder.ts';
import { openRuns, type RunShown, type Runs } from '../../apps/runs/index.ts';
import type { CallHistory } from '../../apps/workflows/index.ts';
import { type QueueInit, QueueLink } from '../../client/queue/index.ts';
import type { Agent } from '../../client.ts';
import { AmpError, isErrorNamed } from '../../protocol/errors.ts';
import { printableLine } from '../../protocol/formatting/printable.ts';
import { describeSpent } from '../../protocol/models/thinking.ts';
import { isStateQueue } from '../../protocol/queue/requests.ts';
import type { QueueStats } from '../../protocol/queue/task-record.ts';
import { printJob } from '../commands/jobs.ts';
import { asPerson, type PersonFlags } from '../jobs/as-person.ts';
import { printTask, showMoment } from '../jobs/show-task.ts';
import { listStateKeys } from '../jobs/state-keys.ts';
import { block, command, json, print, table } from '../terminal/screen.ts';
import { describeFlowEntry, flowMargin, printFlow } from '../workflows/show-flow.ts';
import { adviseOnBatch } from './follow-batch.ts';
import { describeBill, printBatch, printFacts } from './show-batch.ts';

type Flags = PersonFlags & { readonly full?: boolean };

const cellLengthMax = 100;

/** Acts with the operator's key. On a personal machine, that opens only its person's runs. */
export function withRuns(
  flags: PersonFlags,
  act: (runs: Runs, agent: Agent, init: QueueInit) => Promise<void>,
): Promise<void> {
  return asPerson({ ...flags, operator: true }, async (agent, init) =>
    act(openRuns(agent, { ...init, stateKeys: await listStateKeys(), readShardFile }), agent, init),
  );
}

/** `ampmesh why ID` for an id that no event names. @throws `unknown` with one more sentence, if the keepers do not have it either */
export function explainRun(id: string, flags: Flags, unknown: AmpError): Promise<void> {
  return withRuns(flags, async (runs, agent, init) => {
    const run = await runs.show(id).catch(unlessMissing);
    if (run !== undefined) {
      if (flags.json !== true) return printRun(runs, run, flags);
      return print(json({ ...detailsOf(run), bill: await runs.bill(run.id) }));
    }

    const queues = /^[\w.:-]{1,128}$/.test(id)
      ? new QueueLink(agent, undefined, init).page<QueueStats>('stats', {})
      : [];
    for await (const { queue } of queues) {
      const task = isStateQueue(queue)
        ? undefined
        : await agent.queue(queue, init).show(id).catch(unlessMissing);
      if (task !== undefined) return printTask(task, flags);
    }
    const what = `${unknown.what} The keepers have no such run or task, or its history has expired.`;
    throw isErrorNamed(unknown, 'unknown-reference')
      ? new AmpError(unknown.code, what, unknown.facts)
      : unknown;
  });
}

function unlessMissing(error: unknown): undefined {
  if (isErrorNamed(error, 'no-such-task', 'no-right')) return undefined;
  throw error;
}

const detailsOf = (run: RunShown) => {
  if (run.kind === 'call') return run.call;
  return run.kind === 'workflow' ? run.workflow : run;
};

export async function printRun(runs: Runs, run: RunShown, flags: Flags): Promise<void> {
  printDetails(run, flags);
  if (run.kind === 'batch' || run.kind === 'schedule') return;

  const bill = await runs.bill(run.id);
  if (bill !== undefined) print('', `Shared models: ${describeSpent(bill)}`, ...describeBill(bill).slice(1));
  if (run.kind === 'call' && run.call.mayRetry) {
    print('', 'To continue it:', command('ampmesh', 'run', 'retry', run.id));
  }
}

function printDetails(run: RunShown, flags: Flags): void {
  switch (run.kind) {
    case 'call':
      return printCall(run.call, flags);
    case 'job':
      return printJob(run.job, flags);
    case 'schedule':
      return printFacts({
        id: run.id,
        schedule: run.what,
        state: run.note,
        'last batch': run.schedule.lastTask,
      });
    case 'workflow': {
      const { entries } = run.workflow;
      printFlow(run.workflow);
      return print('', ...entries.flatMap((entry) => describeFlowEntry(entry, entries)));
    }
    case 'batch':
      printBatch(run);
      if (run.batch.errors.length > 0) {
        print(
          '',
          'To see one input:',
          command('ampmesh', 'run', 'show', run.id, '--input', String(run.batch.errors[0]!.first)),
        );
      }
      if (run.batch.pause?.cause === 'worker') print(...adviseOnPlannedSkill(run.batch.skill));
      if (run.state !== 'done') print('', ...adviseOnBatch(run));
  }
}

function printCall(history: CallHistory, flags: Flags): void {
  const { task, label, state, caller, versions, traceId } = history;
  printFacts({
    id: task.id,
    call: label,
    caller,
    state,
    began: showMoment(task.addedAt),
    ended: task.endedAt && showMoment(task.endedAt),
    version: versions.join(', then '),
    trace: traceId,
  });
  printSteps(history, flags);
}

export function printSteps({ steps, warnings }: CallHistory, flags: Flags): void {
  const rows = steps.map((step) => [
    step.kind,
    printableLine(step.name, cellLengthMax),
    step.state,
    `${step.by.join(', ')}${step.version ? ` v${step.version}` : ''}`,
    printableLine(step.reason ?? step.text, cellLengthMax),
  ]);
  if (rows.length > 0) print('', table(['kind', 'step', 'state', 'by', 'output'], rows));
  for (const { name, text, reason = text } of flags.full === true ? steps : []) {
    if (reason.length > cellLengthMax) print('', name, block(reason, flowMargin));
  }
  if (warnings.length > 0) print('', ...warnings);
}
