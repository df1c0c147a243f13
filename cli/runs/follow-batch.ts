/** Follows a batch in the terminal, writes its results, and says what is left to do. */

import {
  type BatchInput,
  type RunShown,
  type Runs,
  type ShownBatch,
  withoutNulls,
} from '../../apps/runs/index.ts';
import { printableLine } from '../../protocol/formatting/printable.ts';
import { describeSpent } from '../../protocol/models/thinking.ts';
import { showSpan } from '../jobs/as-person.ts';
import { exitCodes } from '../terminal/exit.ts';
import { command, flushOutput, json, note, print, progress } from '../terminal/screen.ts';
import { describeErrors, describeFolder, describeForfeit } from './show-batch.ts';

const barWidth = 20;
/** Without a terminal, the progress is a line in a log. */
const logMs = 60_000;

/** @param deliver writes the results, before the summary */
export async function followBatch(runs: Runs, id: string, deliver: () => Promise<unknown>): Promise<void> {
  let loggedAt = Date.now();
  let wasFull = false;

  function onProgress(run: RunShown): void {
    const line = describeProgress(run as ShownBatch);
    const isFull = (run as ShownBatch).batch.pause?.cause === 'store';
    if (isFull && !wasFull) note(run.note, ...adviseOnBatch(run as ShownBatch));
    wasFull = isFull;

    progress(line);
    if (process.stderr.isTTY || Date.now() - loggedAt < logMs) return;
    loggedAt = Date.now();
    note(line);
  }

  const run = (await runs.follow(id, { onProgress })) as ShownBatch;
  progress('');
  await deliver();
  if (run.batch.shards !== undefined) {
    note(`The results are in the folder ${describeFolder(run.batch.shards)}.`);
  }
  concludeBatch(run);
}

export function describeProgress({ batch }: Pick<ShownBatch, 'batch'>): string {
  const { counts, count, perSecond, bill, leftMs, pause, shards } = batch;
  const failedCount = counts.failed + counts.unknown;
  const endedCount = counts.done + failedCount;
  const bar = '#'.repeat(Math.floor((barWidth * endedCount) / Math.max(1, count))).padEnd(barWidth);
  const head =
    shards?.isRead === false ? `${endedCount} ended, more to read` : `[${bar}] ${endedCount}/${count}`;
  const facts = [
    failedCount > 0 && `${failedCount} failed`,
    perSecond !== undefined && `${Number(perSecond.toPrecision(2))}/s`,
    bill &&
      (bill.cost > 0
        ? `cost ${Number(bill.cost.toPrecision(3))}`
        : `${bill.tokens.toLocaleString('en')} tokens`),
    leftMs !== undefined && `${showSpan(Math.max(1_000, leftMs))} left`,
    pause &&
      (pause.cause === 'worker'
        ? 'no agent takes its calls'
        : `waiting: ${printableLine(pause.reason, 120)}`),
  ];
  return [head, ...facts.filter(Boolean)].join(', ');
}

/** Prints the summary, and sets the exit code. */
export function concludeBatch(run: ShownBatch): void {
  const { bill, budget, forfeited, pause, errors } = run.batch;
  note([run.note, bill && describeSpent(bill)].filter(Boolean).join('; '));
  if (budget.cost !== undefined && bill !== undefined && bill.calls > 0 && bill.cost === 0) {
    note(
      'Its LLM calls have no price, so its budget of cost has limited nothing. Limit calls or tokens instead.',
    );
  }
  if (run.state === 'done') return;

  const isSpent = pause?.cause === 'budget' || pause?.cause === 'model';
  process.exitCode = isSpent ? exitCodes.needsInput : exitCodes.failure;
  if (pause?.cause === 'budget' && forfeited !== undefined) {
    note(`The budget also counts ${describeForfeit(forfeited)}.`);
  }
  if (errors.length > 0) note(describeErrors(run.batch));
  note(...adviseOnBatch(run));
}

export function adviseOnBatch({ id, state, batch }: ShownBatch) {
  const retry = ['ampmesh', 'run', 'retry', id];
  const unknown =
    batch.counts.unknown > 0
      ? [
          'An input whose outcome is unknown may have acted. If its skill has effects, only a retry with --force repeats it.',
        ]
      : [];
  const limits = Object.keys(batch.budget).map((kind) => `${kind}=TOTAL`);

  if (state === 'done') return [];
  if (state === 'running' || state === 'waiting' || batch.pause?.cause === 'feeder') {
    return ['To follow it:', command('ampmesh', 'run', 'follow', id)];
  }
  if (batch.pause?.cause === 'budget') {
    return [...unknown, 'To continue with a larger budget:', command(...retry, '--budget', limits.join())];
  }
  if (batch.pause?.cause === 'restore') {
    return ['To run them although they may act twice:', command(...retry, '--force')];
  }
  if (batch.pause?.cause === 'store') {
    return ['It continues when there is room. To delete a batch:', command('ampmesh', 'run', 'delete', 'ID')];
  }
  if (state === 'paused') {
    return [
      ...unknown,
      'To continue now, or to stop:',
      command(...retry),
      command('ampmesh', 'run', 'cancel', id),
    ];
  }
  return [...unknown, 'To run the inputs that are not done:', command(...retry)];
}

/** The readers and writers of tables load only where a file needs them. */
export const loadDatasets = () => import('../../apps/datasets/index.ts');

/** Writes the results to a file, or prints them if no path is given. */
export async function deliverResults(
  all: AsyncIterable<BatchInput>,
  { out, skipNull }: { readonly out?: string | undefined; readonly skipNull?: boolean | undefined },
): Promise<void> {
  const inputs = skipNull ? withoutNulls(all) : all;
  if (out !== undefined) {
    await (await loadDatasets()).writeResults(out, inputs);
    return note(`The results are in ${out}.`);
  }

  let count = 0;
  for await (const input of inputs) {
    print(json(input));
    if (++count % 1_000 === 0) await flushOutput();
  }
}
