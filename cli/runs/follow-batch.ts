/** Follows a batch in the terminal, writes its results, and says what is left to do. */
import { accessSync, constants, createWriteStream, statSync } from 'node:fs';
import { rename, rm } from 'node:fs/promises';
import { dirname } from 'node:path';
import { pipeline } from 'node:stream/promises';
import {
  type BatchInput,
  type RunShown,
  type Runs,
  toResultLine,
  toResultsCsv,
} from '../../apps/runs/index.ts';
import { AmpError } from '../../protocol/errors.ts';
import { describeSpent } from '../../protocol/models/thinking.ts';
import { showSpan } from '../jobs/as-person.ts';
import { exitCodes } from '../terminal/exit.ts';
import { command, flushOutput, json, note, print, progress } from '../terminal/screen.ts';
import { describeErrors, describeForfeit } from './show-batch.ts';

export type ShownBatch = RunShown & { readonly kind: 'batch' };

const barWidth = 20;
/** Without a terminal, the progress is a line in a log. */
const logMs = 60_000;

/** @param deliver writes the results, before the summary */
export async function followBatch(runs: Runs, id: string, deliver: () => Promise<void>): Promise<void> {
  let loggedAt = Date.now();

  function onProgress(run: RunShown): void {
    const line = describeProgress(run as ShownBatch);
    progress(line);
    if (process.stderr.isTTY || Date.now() - loggedAt < logMs) return;
    loggedAt = Date.now();
    note(line);
  }

  const run = (await runs.follow(id, { onProgress })) as ShownBatch;
  progress('');
  await deliver();
  concludeBatch(run);
}

export function describeProgress({ batch }: Pick<ShownBatch, 'batch'>): string {
  const { counts, count, perSecond, bill, leftMs, pause } = batch;
  const failedCount = counts.failed + counts.unknown;
  const endedCount = counts.done + failedCount;
  const bar = '#'.repeat(Math.floor((barWidth * endedCount) / count)).padEnd(barWidth);
  const facts = [
    failedCount > 0 && `${failedCount} failed`,
    perSecond !== undefined && `${Number(perSecond.toPrecision(2))}/s`,
    bill &&
      (bill.cost > 0
        ? `cost ${Number(bill.cost.toPrecision(3))}`
        : `${bill.tokens.toLocaleString('en')} tokens`),
    leftMs !== undefined && `${showSpan(Math.max(1_000, leftMs))} left`,
    pause && 'no agent takes its calls',
  ];
  return [`[${bar}] ${endedCount}/${count}`, ...facts.filter(Boolean)].join(', ');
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
      ? ['An input whose outcome is unknown may have acted, and a retry repeats it.']
      : [];
  const limits = Object.keys(batch.budget).map((kind) => `${kind}=TOTAL`);

  if (state === 'done') return [];
  if (state === 'running' || state === 'waiting') {
    return ['To follow it:', command('ampmesh', 'run', 'follow', id)];
  }
  if (batch.pause?.cause === 'budget') {
    return [...unknown, 'To continue with a larger budget:', command(...retry, '--budget', limits.join())];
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

/** Call it before the batch starts. @throws AmpError AMP-1502 */
export function checkOutFile(path: string): void {
  if (!/\.(csv|jsonl|ndjson)$/i.test(path)) {
    throw new AmpError('AMP-1502', '--out takes a file that ends with .csv or .jsonl.');
  }
  if (statSync(path, { throwIfNoEntry: false })?.isDirectory()) {
    throw new AmpError('AMP-1502', `${path} is a folder.`);
  }
  try {
    accessSync(dirname(path), constants.W_OK);
  } catch (cause) {
    throw new AmpError(
      'AMP-1502',
      `${path} cannot be written: its folder is missing or read-only.`,
      {},
      cause,
    );
  }
}

/** A file is replaced only once it is whole. */
export async function writeResults(
  inputs: AsyncIterable<BatchInput>,
  path: string | undefined,
): Promise<void> {
  if (path === undefined) {
    for await (const input of inputs) {
      print(json(input));
      if (input.number % 1_000 === 0) await flushOutput();
    }
    return;
  }

  async function* listTexts(isCsv: boolean) {
    if (isCsv) yield toResultsCsv(await Array.fromAsync(inputs));
    else for await (const input of inputs) yield toResultLine(input);
  }
  const draft = `${path}.${process.pid}.tmp`;
  try {
    await pipeline(listTexts(/\.csv$/i.test(path)), createWriteStream(draft));
    await rename(draft, path);
  } finally {
    await rm(draft, { force: true });
  }
  note(`The results are in ${path}.`);
}
