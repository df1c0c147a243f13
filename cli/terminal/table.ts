/** Tables that fit a terminal: the widest columns give way first, and their cells are wrapped. */
import Table from 'cli-table3';
import stringWidth from 'string-width';
import wrapAnsi from 'wrap-ansi';
import { printableLine } from '../../protocol/formatting/printable.ts';

export type Cells = readonly (readonly string[])[];

/** The minimum width of a column. */
const cellCharsMin = 8;
/** A column of single words up to this length, such as ids, is not wrapped while other columns can shrink. */
const wordCharsMax = 36;

/**
 * ASCII text needs neither `stringWidth` nor `wrapAnsi`, and loading them costs as much as starting Node.js.
 */
const isAscii = (text: string) => /^[ -~]*$/.test(text);
const measure = (text: string) => (isAscii(text) ? text.length : stringWidth(text));
const wrap = (text: string, width: number) =>
  isAscii(text) && text.length <= width ? text.trim() : wrapAnsi(text, width, { hard: true });

/** Renders a table. The line breaks in a cell's text are removed. */
export function renderTable(head: readonly string[], rows: Cells, columns?: number): readonly string[] {
  // The line between two columns is the table's own.
  const cells = rows.map((row) => row.map((cell) => printableLine(cell).replaceAll('│', '|')));
  return fitTable(head, cells, columns).split('\n');
}

export function fitTable(
  head: readonly string[],
  rows: Cells,
  columns = Number.POSITIVE_INFINITY,
  aligns: readonly ('left' | 'right' | 'center')[] = [],
): string {
  const all = [head, ...rows];
  const wanted = head.map((_, at) => Math.max(...all.map((row) => measure(row[at] ?? ''))));
  // Each cell has a space on both sides, and a line before it.
  const capacity = columns - 1 - 3 * head.length;
  const isWord = head.map((_, at) =>
    rows.every((row) => !/\s/.test(row[at] ?? '') && (row[at] ?? '').length <= wordCharsMax),
  );
  const widths = fitWidths(wanted, capacity, isWord);
  // Wrapped here: the table itself would cut off a word that is longer than its column.
  const [first = [], ...body] = all.map((row) =>
    row.map((text, at) => wrap(text, Math.max(1, widths[at] ?? 1))),
  );
  const table = new Table({
    head: first,
    colAligns: [...aligns],
    style: { head: [], border: [], compact: true },
  });
  table.push(...body);
  return table.toString();
}

function fitWidths(
  wanted: readonly number[],
  capacity: number,
  isWord: readonly boolean[],
): readonly number[] {
  const sumOf = (widths: readonly number[]) => widths.reduce((all, width) => all + width, 0);
  const others = wanted.filter((_, at) => !isWord[at]);
  const left = capacity - (sumOf(wanted) - sumOf(others));
  if (left < others.length * cellCharsMin) return narrow(wanted, capacity);
  const narrowed = [...narrow(others, left)];
  return wanted.map((width, at) => (isWord[at] ? width : narrowed.shift()!));
}

function narrow(widths: readonly number[], capacity: number): readonly number[] {
  const sum = widths.reduce((all, width) => all + width, 0);
  const widest = Math.max(...widths);
  if (sum <= capacity || widest <= cellCharsMin) return widths;
  // Down to the next widest at once, or by what is missing, shared among the widest.
  const many = widths.filter((width) => width === widest).length;
  const next = Math.max(cellCharsMin, ...widths.filter((width) => width < widest));
  const less = Math.max(1, Math.min(widest - next, Math.ceil((sum - capacity) / many)));
  return narrow(
    widths.map((width) => (width === widest ? width - less : width)),
    capacity,
  );
}
