/** Finds the header of a table that people edit, and lists the rows below it. */
import { isNumber } from '../../analysis/tables/dialect.ts';
import { isTotalLabel } from '../documents/files/table/totals.ts';
import { type DataRow, type DatasetInit, findColumns, isBlank, refuse } from './dataset.ts';

type Cells = readonly unknown[];

export interface Header {
  readonly at: number;
  readonly columns: readonly string[];
  /** The header has all wanted columns. */
  readonly fits: boolean;
}

/** A title and a few remarks may stand above the header. */
export const headerRowsMax = 20;

/** The first row that has all wanted columns, or else the first that is not empty. */
export function findHeader(records: readonly Cells[], wanted: readonly string[] = []): Header {
  const names = records.slice(0, headerRowsMax).map((cells) => cells.map((cell) => String(cell ?? '')));
  const isFilled = (row: readonly string[]) => !row.every(isBlank);
  const fitting = names.findIndex(
    (row) => isFilled(row) && wanted.every((name) => findColumns(row, name).length > 0),
  );
  const at = fitting >= 0 ? fitting : Math.max(0, names.findIndex(isFilled));
  return { at, columns: names[at] ?? [], fits: fitting >= 0 };
}

/** Leaves out empty rows, and with a note those above the header and a last row that is labelled as the total. */
export async function* listTableRows(
  name: string,
  records: AsyncIterable<Cells> | Iterable<Cells>,
  { at, columns }: Header,
  { onNote }: DatasetInit,
): AsyncGenerator<DataRow> {
  let number = 0;
  let held: { readonly number: number; readonly value: Cells } | undefined;
  let count = 0;

  for await (const cells of records) {
    number += 1;
    if (number === at + 1 || cells.every(isBlank)) continue;
    if (number <= at) {
      onNote(`Row ${number} of ${name} stands above the header, and is left out.`);
      continue;
    }
    if (!cells.slice(columns.length).every(isBlank)) {
      refuse(
        `Row ${number} of ${name} has more cells than the header.`,
        'Put quotes around a text that has the separator.',
      );
    }

    if (held !== undefined) yield held;
    held = { number, value: cells };
    count += 1;
  }

  if (held === undefined) return;
  if (count > 2 && isTotal(held.value)) onNote(`Row ${held.number} of ${name} is a total, and is left out.`);
  else yield held;
}

/** Whether a row's first value says nothing but "Total", and all others are numbers. */
function isTotal(cells: Cells): boolean {
  const [label, ...amounts] = cells.filter((cell) => !isBlank(cell)).map(String);
  return isTotalLabel(label!, true) && amounts.length > 0 && amounts.every(isNumber);
}
