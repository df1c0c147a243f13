/**
 * Finds totals that the table reader has kept as data, at any depth and with any label: rows that equal the sum of their
 * neighbours or of other rows, more often or more exactly than chance explains.
 */
import { oneLine } from '../../../../protocol/models/fence.ts';
import type { Layout } from '../../files/table/table.ts';
import { type Amounts, greatestDivisor, listAmounts } from './amounts.ts';
import { findGrandTotal } from './grand-total.ts';
import { findScatteredTotal } from './scattered-totals.ts';

interface Counted extends Amounts {
  readonly counts: ReadonlyMap<number, number>;
}

interface Match {
  readonly row: number;
  /** The probability that a row of data fits its neighbours as well. */
  readonly chance: number;
}

/** These bound the time. A table's totals already show in its first rows. */
const limits = { rows: 4_000, keys: 8, parts: 300 } as const;
/** The accepted probability of a false notice, for each order of the rows. */
const falseNoticeMax = 0.002;
/** A likelier match is no evidence, and its parts remain available to other rows. */
const matchChanceMax = 0.1;
/** Fewer totals do not show that their label marks totals. */
const namesakesMin = 3;
const namedMax = 3;
/** The cause comes before the evidence, because an answer shows only the start of a long notice. */
const cause =
  'Some rows seem to be totals. If so, a sum over all rows counts values several times; select the rows of one level.';

/** One notice, if the table seems to have such rows. `rowCount` limits the search to the first rows. */
export function describeHiddenTotals(
  layout: Layout,
  rowCount = layout.rows.records.length,
): readonly string[] {
  const { columns, rows } = layout;
  const allRows = Array.from({ length: Math.min(rowCount, limits.rows) }, (_, row) => row);
  const typed = columns.map(({ column }) => column);
  const amounts = listAmounts(typed, allRows.length).map(countValues);
  const nameRows = (some: readonly number[]) =>
    some
      .slice(0, namedMax)
      .map((row) => {
        const label = rows.records[row]!.filter((cell) => /\p{L}/u.test(cell))
          .slice(0, 3)
          .join(', ');
        return `row ${rows.numbers[row]}${label && ` (“${oneLine(label, 60)}”)`}`;
      })
      .join(', ');
  // In a table with one row for each place and year, the neighbours of a total are the rows of the same year.
  const keys = typed.filter(
    ({ distinctCount }) => distinctCount > 1 && distinctCount <= rows.records.length / 3,
  );
  const orders = [
    [allRows],
    ...keys.slice(0, limits.keys).map(({ cells }) => [...Map.groupBy(allRows, (row) => cells[row]).values()]),
  ];
  for (const groups of amounts.length === 0 ? [] : orders) {
    const found = [groups, groups.map((group) => group.toReversed())]
      .flatMap((directed) =>
        keepSignificant(
          directed.flatMap((group) => findMatches(amounts, group)),
          allRows.length,
        ),
      )
      .map(({ row }) => row);
    if (found.length === 0) continue;
    const named = nameRows([...new Set(found)].sort((a, b) => a - b));
    return [`${cause} They equal the sum of their neighbours, such as ${named}.`];
  }
  const sum = findScatteredTotal(typed, rows.records.length);
  if (sum !== undefined) {
    const more = sum.parts.length > namedMax ? ' and others' : '';
    const times = sum.levels > 1 ? `, taken ${sum.levels} times,` : '';
    return [
      `${cause} The value of ${nameRows([sum.total])}${times} is about the sum of ${nameRows(sum.parts)}${more}.`,
    ];
  }
  const namesakes = findNamesakes(layout);
  if (namesakes.length > 0) {
    return [`${cause} They have the label of totals that were left out, such as ${nameRows(namesakes)}.`];
  }
  const grand = findGrandTotal(typed, rows.records.length);
  if (grand === undefined) return [];
  return [
    `${cause} Rows such as ${nameRows([grand.row])} are the largest, and make up about ${Math.round(100 * grand.share)} % of a sum.`,
  ];
}

/** The rows with a label whose other rows, the majority, were left out as totals. Small or wrong totals escape the reader. */
function findNamesakes({ columns, totals }: Layout): readonly number[] {
  return columns.flatMap(({ at, column: { cells, values } }) => {
    if (values !== null || totals.records.length < namesakesMin) return [];
    const left = Map.groupBy(totals.records, (record) => record[at]?.trim() ?? '');
    return [...Map.groupBy(cells.keys(), (row) => cells[row]!)].flatMap(([label, kept]) =>
      label !== '' && (left.get(label)?.length ?? 0) >= Math.max(namesakesMin, kept.length + 1) ? kept : [],
    );
  });
}

function countValues(amounts: Amounts): Counted {
  const counts = new Map<number, number>();
  for (const value of amounts.values) counts.set(value, (counts.get(value) ?? 0) + 1);
  return { ...amounts, counts };
}

/** Compares each row with the rows before it. A total replaces its parts, so that the next level can be found. */
function findMatches(amounts: readonly Counted[], order: readonly number[]): readonly Match[] {
  const open: number[] = [];
  const matches: Match[] = [];
  for (const row of order) {
    const fits = amounts.flatMap((column) => fitParts(column, row, open) ?? []);
    const [best] = [...Map.groupBy(fits, ({ count }) => count)]
      .map(([count, same]) => ({
        count,
        chance: combineChances(
          same.map(({ chance }) => chance),
          amounts.length,
        ),
      }))
      .sort((a, b) => a.chance - b.chance);
    if (best !== undefined && best.chance < matchChanceMax) {
      matches.push({ row, chance: best.chance });
      open.length -= best.count;
    }
    open.push(row);
  }
  return matches;
}

/** The number of the last `open` rows that add up to `row` in one column, within rounding. */
function fitParts({ values, unit, counts }: Counted, row: number, open: readonly number[]) {
  const total = values[row]!;
  let sum = 0;
  let size = 0;
  let largest = 0;
  let filled = 0;
  let step = Math.round(Math.abs(total) / unit);
  let best: { count: number; chance: number } | undefined;
  for (
    let count = 1;
    count <= Math.min(open.length, limits.parts) && size <= 3 * Math.abs(total);
    count += 1
  ) {
    const part = values[open[open.length - count]!]!;
    if (part === 0) continue;
    sum += part;
    size += Math.abs(part);
    largest = Math.max(largest, Math.abs(part));
    filled += 1;
    step = greatestDivisor(step, Math.round(Math.abs(part) / unit));
    const error = Math.abs(total - sum);
    if (filled < 2 || error > unit * Math.sqrt(filled)) continue;
    // Sums are about one part apart, and round numbers meet more often. The largest part may just repeat `total`.
    const chance = (2 * error + Math.max(1, step) * unit) / ((size - largest) / (filled - 1));
    if (chance < (best?.chance ?? 1)) best = { count, chance };
  }
  // A price that recurs is data, even if two other prices happen to add up to it. A total recurs once if it has a
  // single part.
  return best && { ...best, chance: Math.max(best.chance, (counts.get(total)! - 2) / values.length) };
}

/** The chance that some of `columnCount` columns fit as well. Columns are seldom independent, so further ones count half. */
function combineChances(chances: readonly number[], columnCount: number): number {
  const factors = chances
    .toSorted((a, b) => a - b)
    .map((chance, at) => (chance * (columnCount - at)) / (at + 1));
  return factors.reduce((all, factor) => all * Math.min(1, Math.sqrt(factor)));
}

/** The best matches, if so many would be unlikely among `rowCount` rows of data. It bounds the Poisson tail. */
function keepSignificant(matches: readonly Match[], rowCount: number): readonly Match[] {
  const sorted = matches.toSorted((a, b) => a.chance - b.chance);
  let logFactorial = 0;
  const isSignificant = sorted.map(({ chance }, at) => {
    logFactorial += Math.log(at + 1);
    return (at + 1) * Math.log(chance * rowCount) - logFactorial < Math.log(falseNoticeMax);
  });
  return sorted.slice(0, isSignificant.lastIndexOf(true) + 1);
}
