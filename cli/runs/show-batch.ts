/** Prints a batch, one of its inputs, and the differences between two batches. */

import type { BatchComparison, BatchInput, BatchShown, ShownBatch } from '../../apps/runs/index.ts';
import { batchLimitTexts } from '../../apps/runs/summarize-run.ts';
import { outputText } from '../../apps/workflows/index.ts';
import { printableLine } from '../../protocol/formatting/printable.ts';
import type { Bill } from '../../protocol/models/bill.ts';
import { describeSpent, nothingSpent } from '../../protocol/models/thinking.ts';
import { describeAmounts } from '../ask/budget.ts';
import { showSpan } from '../jobs/as-person.ts';
import { showMoment } from '../jobs/show-task.ts';
import { block, type Line, print, table } from '../terminal/screen.ts';

const cellLengthMax = 100;
const changesShown = 20;

/** Leaves out the empty ones. */
export function printFacts(facts: Readonly<Record<string, string | number | false | undefined>>): void {
  for (const [name, value] of Object.entries(facts)) if (value) print(`${name.padEnd(11)}${value}`);
}

export function describeBill(bill: Bill | undefined): readonly Line[] {
  if (bill === undefined) return [];

  const rows = Object.entries(bill.byAgent).map(([name, { calls, tokens, cost }]) => [
    name,
    ...[calls, tokens, Number(cost.toFixed(6))].map(String),
  ]);
  const unknown = bill.unknown ? [`The bill may lack the share of ${bill.unknown.join(', ')}.`] : [];
  return [
    '',
    ...(rows.length > 0 ? [table(['agent', 'LLM calls', 'tokens', 'cost'], rows)] : []),
    ...unknown,
  ];
}

export function describeErrors({ errors, counts }: BatchShown): Line {
  const rows = errors.map(({ count, first, error }) => [String(count), String(first), printableLine(error)]);
  const otherCount = errors.reduce((left, { count }) => left - count, counts.failed + counts.unknown);
  const others = otherCount > 0 ? [[String(otherCount), '', 'other errors']] : [];
  return table(['inputs', 'first', 'error'], [...rows, ...others]);
}

export const describeForfeit = (forfeited: NonNullable<BatchShown['forfeited']>) =>
  `${describeAmounts(forfeited)}, which was reserved for calls that have not said what they used`;

export const describeFolder = ({ folder, machine }: NonNullable<BatchShown['shards']>) =>
  printableLine(`${folder} on ${machine}`, 1_000);

export function printBatch({ id, what, note, startedAt, endedAt, batch }: ShownBatch): void {
  const { bill, budget, forfeited, leftMs, errors, shards } = batch;
  printFacts({
    id,
    batch: what,
    state: note,
    began: showMoment(startedAt),
    ended: endedAt && showMoment(endedAt),
    'time left': leftMs !== undefined && showSpan(Math.max(1_000, leftMs)),
    'at once': batch.limit && batch.window,
    'limited by': batch.limit && batchLimitTexts[batch.limit],
    shards: shards && `${shards.count - shards.openCount} closed, ${shards.openCount} open`,
    results: shards && describeFolder(shards),
    reused: batch.reusedCount,
    budget: describeAmounts(budget),
    bill: bill && describeSpent(bill),
    forfeited: forfeited && describeForfeit(forfeited),
  });
  if (bill !== undefined) print(...describeBill(bill));
  if (errors.length > 0) print('', describeErrors(batch));
}

export function printInput({
  number,
  input,
  key,
  state,
  output,
  error,
  tries,
  ms,
  traceId,
  call,
  bill,
  reused,
}: BatchInput): void {
  printFacts({
    number,
    state,
    key,
    tries: tries > 1 && tries,
    time: ms !== undefined && showSpan(ms),
    trace: traceId,
    call,
    'taken from': reused?.from,
    bill: bill && describeSpent(bill),
  });
  for (const [name, value] of Object.entries({ input, output, error })) {
    if (value !== undefined) {
      print('', name, block(typeof value === 'string' ? value : JSON.stringify(value, null, 2), '  '));
    }
  }
  if (bill !== undefined) print(...describeBill(bill));
}

export function printComparison(
  both: readonly [ShownBatch, ShownBatch],
  comparison: BatchComparison,
  isFull: boolean,
): void {
  const { sameCount, changed, unmatchedCount } = comparison;
  const bills = both.map(({ id, what, note, batch }) => [
    id,
    what,
    note,
    describeSpent(batch.bill ?? nothingSpent),
  ]);
  print(table(['batch', 'what', 'state', 'bill'], bills), '');

  const unmatched = unmatchedCount > 0 ? ` ${unmatchedCount} are in only one batch, or have not ended.` : '';
  print(
    `${changed.length} ${changed.length === 1 ? 'input has' : 'inputs have'} another result, and ${sameCount} the same.${unmatched}`,
  );
  if (changed.length === 0) return;

  const cut = (text: string) => printableLine(text, isFull ? Infinity : cellLengthMax);
  const describe = ({ state, output, error }: BatchInput) =>
    cut(state === 'done' ? outputText(output) : `${state}: ${error}`);
  const shown = isFull ? changed : changed.slice(0, changesShown);
  const rows = shown.map(({ first, second }) => [
    String(first.number),
    cut(outputText(first.input)),
    describe(first),
    describe(second),
  ]);
  print('', table(['number', 'input', ...both.map(({ id, name = id }) => name)], rows));
  if (shown.length < changed.length) print(`${changed.length - shown.length} more: add --full, or --json.`);
}
