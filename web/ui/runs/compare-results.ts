/** What can be compared without right answers: the cost and time of batches, and their results. */
import type { ListedRun } from '../../../server/web-api/browser/run-types.ts';
import type { ShownComparison } from '../../../server/web-api/comparison.ts';
import { counted, durationText, numberText } from '../parts/format.ts';
import { useNode } from '../parts/node-data.ts';
import { card, div, loading, pageLink, para, rowsTable } from '../parts/tags.ts';
import { amountText, runPlace, stateBadge, titleOf } from './run-parts.ts';

export const wideTable = (...table: Parameters<typeof rowsTable>) =>
  div({ class: 'scroll', tabIndex: 0 }, rowsTable(...table));

export function drawTotals(batches: readonly ListedRun[]) {
  const rows = batches.map((batch) => [
    pageLink(runPlace(batch.id), titleOf(batch)),
    batch.note,
    batch.endedAt !== undefined && durationText(batch.endedAt - batch.startedAt),
    numberText(batch.spent?.tokens ?? 0),
    amountText({ cost: batch.spent?.cost ?? 0 }) || '–',
  ]);
  return card(
    'Cost and time',
    wideTable(['Batch', 'Inputs', 'From start to end', 'Tokens', 'Paid by this batch'], rows),
  );
}

export function ResultDifferences({ first, second }: Readonly<Record<'first' | 'second', ListedRun>>) {
  const path = `page/comparison?${new URLSearchParams({ first: first.id, second: second.id })}`;
  const { value, error } = useNode<ShownComparison>(path, { pace: 'stream' });
  if (value === undefined) return loading(error);

  const { rows, changedCount, sameCount, unmatchedCount } = value;
  const batches = [first, second];
  const cells = rows.map(({ input, results }) => [
    input,
    ...results.map(({ number, state, text }, at) => [
      state !== 'done' && [stateBadge(state), ' '],
      pageLink(`${runPlace(batches[at]!.id)}?input=${number}`, text || '(empty)'),
    ]),
  ]);

  return card(
    `${counted(changedCount, 'input')} with another result in ${titleOf(second)}`,
    para(
      'quiet',
      `The same result: ${numberText(sameCount)}.`,
      unmatchedCount > 0 && ` In only one batch, or not ended: ${numberText(unmatchedCount)}.`,
    ),
    rows.length > 0 && wideTable(['Input', ...batches.map(titleOf)], cells),
    changedCount > rows.length &&
      para('quiet', `These are the first ${rows.length}. "ampmesh run show --full" lists all.`),
  );
}
