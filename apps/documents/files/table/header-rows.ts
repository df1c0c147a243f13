/** Gives each column of a sheet all the names above it, as in "2025 Q1". */
import type { Range } from '@e965/xlsx';
import { isQuantity } from '../../../../analysis/tables/dialect.ts';
import { countFilled } from './frame.ts';

/** Headers are looked for in this many rows. */
const topRows = 20;

/** Moves the names of a row with merged cells into the row of names below it. */
export function joinHeaderRows(records: string[][], merges: readonly Range[]): void {
  const isValue = (cell: string) => !/^(?:19|20)\d\d$/.test(cell) && isQuantity(cell);
  const firstOf = (record: readonly string[]) => record.findIndex((cell) => cell.trim() !== '');
  for (const [row, record] of records.slice(0, topRows).entries()) {
    const below = records[row + 1] ?? [];
    if (record.filter(isValue).length > Math.max(1, record.length / 2)) return;
    const spans = merges.filter(({ s, e }) => s.r === row && e.r === row && e.c > s.c && record[s.c]);
    // A title is alone in its row, and begins where the table does.
    const isGroupRow = spans.length > 0 && (countFilled(record) > 1 || firstOf(record) > firstOf(below));
    const isDivided = spans.some(
      ({ s, e }) =>
        countFilled(below.slice(s.c, e.c + 1)) > 1 ||
        merges.some((merge) => merge.s.r === row + 1 && merge.s.c === s.c && merge.e.c < e.c),
    );
    if (
      !isGroupRow ||
      !isDivided ||
      below.some(isValue) ||
      records.slice(0, row).some((above) => countFilled(above) > 2 && above.some(isValue))
    ) {
      continue;
    }
    for (const [column, name] of below.entries()) {
      const group = record[spans.find(({ s, e }) => s.c <= column && column <= e.c)?.s.c ?? column]!.trim();
      const isCovered = merges.some(({ s, e }) => s.r === row + 1 && s.c < column && column <= e.c);
      if (!isCovered) below[column] = group.endsWith(name.trim()) ? group : `${group} ${name}`.trim();
    }
    record.fill('');
  }
}
