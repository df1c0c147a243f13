/** A delimiter in a value without quotation marks, as in 1,450.00, splits that value and moves all later cells. */

import { isMissing } from '../../../../analysis/tables/values.ts';
import { hasQuantity, rowNamesNote, type TableFrame } from './frame.ts';

type Row = readonly string[];

/** The rows from which a table's width is chosen. */
const sampleRecords = 5_000;

/** Whether the cells of a record that is longer than `width` may stand in the wrong columns. */
export function mayBeShifted(record: Row, width: number, { kinds }: TableFrame, delimiter: string): boolean {
  const isTyped = (at: number) => kinds[at] === 'number' || kinds[at] === 'date';
  const isMisplaced = (cell: string, at: number) =>
    isTyped(at) && !isMissing(cell) && !hasQuantity([cell], [kinds[at]!]);
  if (record.some(isMisplaced)) return true;
  const surplus = record.slice(width);
  if (surplus.every(isMissing)) return delimiter === ',' && hasSplitNumber(record);
  // Words cannot have come from a last column of numbers or dates, so they are a remark.
  return !isTyped(width - 1) || /\d/.test(surplus.join(''));
}

/** Split numbers in most rows look like a further column. Returns the frame without it, if they explain every long row. */
export function narrowFrame(records: readonly Row[], frame: TableFrame): TableFrame | undefined {
  const header = records[frame.start]!;
  if (frame.first === frame.start || frame.kinds.length <= header.length) return undefined;
  const long = records.slice(frame.first, sampleRecords).filter(({ length }) => length > header.length);
  const isNumbered = long.length > 2 && long.every(([cell], at) => Number(cell) === Number(long[0]![0]) + at);
  const isSplit = long.every((row) => hasSplitNumber(isNumbered ? row.slice(1) : row));
  return isSplit && long.some((row) => row.at(-1) !== '')
    ? {
        ...frame,
        header,
        kinds: frame.kinds.slice(0, header.length),
        notes: frame.notes.filter((note) => note !== rowNamesNote),
      }
    : undefined;
}

function hasSplitNumber(record: Row): boolean {
  return record.some(
    (cell, at) =>
      /^(?:[A-Z]{3} )?[^\p{L}\d]*\d{1,3}$/u.test(cell) && /^\d{3}(?:\.\d+)?\D*$/.test(record[at + 1] ?? ''),
  );
}
