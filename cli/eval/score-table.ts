/** The table of accuracies that `run show`, `trial` and `eval` print. */
import type { Accuracy } from '../../apps/scores/index.ts';
import { printableLine } from '../../protocol/formatting/printable.ts';
import { describeAccuracy, describeDifference } from '../../protocol/formatting/scores.ts';
import { table } from '../terminal/screen.ts';

/** `more` returns the further cells of a row, by their headings. */
export function tabulateScores<Row extends Accuracy & { readonly name: string }>(
  kind: string,
  rows: readonly Row[],
  more: (row: Row) => Readonly<Record<string, string | number>>,
) {
  const cells = rows.map((row) => ({
    [kind]: printableLine(row.name),
    cases: row.count,
    'right (95 % interval)': describeAccuracy(row),
    ...(rows.length > 1 && { [`difference from ${printableLine(rows[0]!.name)}`]: describeDifference(row) }),
    ...more(row),
  }));
  return table(
    Object.keys(cells[0]!),
    cells.map((row) => Object.values(row).map(String)),
  );
}
