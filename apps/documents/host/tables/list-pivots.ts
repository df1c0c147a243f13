/** Turns a table with a row for each place and year into tables with one row for each place. Any two keys play these roles. */
import type { Column } from '../../files/table/column.ts';
import { type Amounts, amountsMax, spreadOver } from './amounts.ts';

export interface Pivot {
  readonly amounts: readonly Amounts[];
  /** The place's first row in the table. */
  rowOf(place: number): number;
}

type Groups = readonly (readonly number[])[];

/** These bound the time. */
const limits = { columns: 6, keys: 4, groups: 5_000 } as const;

export function listPivots(
  columns: readonly Column[],
  amounts: readonly Amounts[],
  rowCount: number,
): readonly Pivot[] {
  const keys = listKeys(columns, rowCount);
  return keys.flatMap(({ isName, groups: places }) => {
    if (!isName) return [];
    const placeOf = locatePlaces(places, rowCount);
    function pivot(years: Groups): Pivot {
      const filled = amounts.flatMap((column) =>
        years
          .filter((rows) => rows.some((row) => column.values[row] !== column.values[rows[0]!]))
          .map((rows) => ({ column, rows })),
      );
      const pivoted = spreadOver(filled, amountsMax).map(({ column, rows }) => {
        const values = new Float64Array(places.length);
        for (const row of rows) values[placeOf[row]!]! += column.values[row]!;
        return { values, unit: column.unit };
      });
      return { amounts: pivoted, rowOf: (place) => places[place]![0]! };
    }
    const grids = keys.filter(({ groups }) => groups !== places && isGrid(placeOf, places.length, groups));
    return grids.map(({ groups }) => pivot(groups));
  });
}

/** The place of each row. */
export function locatePlaces(places: Groups, rowCount: number): Int32Array {
  const placeOf = new Int32Array(rowCount);
  for (const [place, rows] of places.entries()) for (const row of rows) placeOf[row] = place;
  return placeOf;
}

/** The first columns whose values recur, each with the rows of every value. */
export function listKeys(columns: readonly Column[], rowCount: number) {
  const keys = columns
    .filter(
      ({ distinctCount }) => distinctCount > 1 && distinctCount <= Math.min(rowCount / 2, limits.groups),
    )
    .slice(0, limits.columns)
    .map(({ cells, type }) => ({
      isName: type === 'category' || type === 'text',
      groups: [...Map.groupBy(Array(rowCount).keys(), (row) => cells[row]).values()],
    }))
    .sort((a, b) => Number(b.isName) - Number(a.isName));
  // A name and its code are one key.
  const same = Map.groupBy(keys, ({ groups }) => groups.map(([first]) => first).join());
  return [...same.values()].map(([key]) => key!).slice(0, limits.keys);
}

/** Whether many pairs of a place and a year have rows, and most of those equally many. A list of events is no grid. */
function isGrid(placeOf: Int32Array, placeCount: number, years: Groups): boolean {
  const cells = years.flatMap((rows) => [...Map.groupBy(rows, (row) => placeOf[row]).values()]);
  const usual = Math.max(
    ...[...Map.groupBy(cells, ({ length }) => length).values()].map(({ length }) => length),
  );
  return cells.length >= 0.2 * placeCount * years.length && usual >= 0.6 * cells.length;
}
