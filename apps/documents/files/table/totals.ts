/**
 * Detects summary rows (totals, subtotals, averages) that would be counted twice. It uses arithmetic, so it works in
 * any language: such a row equals the sum of the rows above it or, in a pivot table, below it.
 */
import type { Column } from './column.ts';

/** Labels that identify a total row even if its value is not the column's sum (rounded, or from a longer table). */
const totalWord =
  /^(?:(?:grand |sub-?)?totals?|sum|summe|gesamt|insgesamt|totaux|totale)(?:\s+\d{4})?\s*:?$/i;

interface Sums {
  readonly sums: Float64Array;
  count: number;
}

/** A number column, and what all its whole numbers are multiples of. */
interface Counted {
  readonly values: Float64Array;
  readonly step: number;
}

/**
 * Returns the greatest common divisor of a column's values. Prices in steps of 50 add up by coincidence far more often.
 */
function stepOf(values: Float64Array): number {
  let step = 0;
  for (const value of values) {
    if (Number.isNaN(value)) continue;
    let a = step;
    let b = Math.abs(value);
    while (b > 0) {
      const rest = a % b;
      a = b;
      b = rest;
    }
    step = a;
    if (step <= 1) return 1;
  }
  return step || 1;
}

function digitsOf(value: number, step: number): number {
  return `${Math.abs(value) / step}`.replace(/\D/g, '').length;
}

/** Matches a word for "total" anywhere in a label, as in `North total`. It counts only if the sum is right too. */
const totalWordInside =
  /(?:^|\W)(?:(?:sub)?totals?|sum|(?:zwischen)?summe|gesamt|insgesamt|totaux|totale)(?:$|\W)/i;

/** How many rows a sum must be of, and of how many digits: small numbers add up by chance. */
interface Proof {
  readonly rows: number;
  readonly digits: number;
}
const proofs = { named: { rows: 1, digits: 1 }, blank: { rows: 2, digits: 3 }, none: { rows: 3, digits: 3 } };

/** Indexes of the rows that sum up others, ascending. */
export function findTotals(columns: readonly Column[]): readonly number[] {
  const numbers = columns.flatMap(({ type, values }) =>
    type === 'number' && values !== null ? [{ values, step: stepOf(values) }] : [],
  );
  const labels = columns.filter((column) => column.type !== 'number');
  const allCount = columns[0]?.cells.length ?? 0;
  if (numbers.length === 0 || allCount < 3) return [];
  const rowCount = summaryStart(numbers, allCount);
  const summary = Array.from({ length: allCount - rowCount }, (_, at) => rowCount + at);
  const filledOf = (row: number): number => labels.filter((column) => column.cells[row] !== '').length;
  const usual = labels.filter((column) => column.missingCount < rowCount / 2).length;
  // `Total` in row after row is a group like others.
  const isCalled = (row: number, word: RegExp): boolean =>
    labels.some(({ cells }) => word.test(cells[row]!.trim()) && cells[row] !== cells[row - 1]);
  const totalRows: { row: number; isSure: boolean }[] = [];
  const grandSums: Sums = { sums: new Float64Array(numbers.length), count: 0 };
  const part: Sums = { sums: new Float64Array(numbers.length), count: 0 };
  for (let row = 0; row < rowCount; row += 1) {
    const isNamed = isCalled(row, totalWordInside);
    const unnamedProof = filledOf(row) < usual ? proofs.blank : proofs.none;
    const proof = isNamed ? proofs.named : unnamedProof;
    const isLast = row === rowCount - 1;
    const isSum = holds(numbers, row, part, proof) || holds(numbers, row, grandSums, proof);
    // A total that is not the sum, because of rounding or hidden rows, still lacks the other labels of a row.
    const isLikeEarlier = isNamed && filledOf(row) < usual && totalRows.some(({ isSure }) => isSure);
    const looksLikeTotal = () => isCalled(row, totalWord) && (isLast || filledOf(row) < usual);
    if (isSum || isLikeEarlier || looksLikeTotal()) {
      totalRows.push({ row, isSure: isNamed || isLast });
      part.sums.fill(0);
      part.count = 0;
    } else for (const each of [part, grandSums]) addRow(each, numbers, row);
  }
  const headings = findHeadings(numbers, rowCount - 1);
  if (headings.length > 0) return [...headings, rowCount - 1, ...summary];
  if (totalRows.length === 0 && isTotalOfRest(numbers, grandSums)) return [0, ...summary];
  // A single matching sum in the middle of a table may be a coincidence. Several, or one at the end, are not.
  const isLikely =
    totalRows.every((total) => total.isSure) || (totalRows.length > 1 && totalRows.length <= rowCount / 3);
  const likely = totalRows.filter((total) => isLikely || total.isSure).map((total) => total.row);
  const proven =
    summary.length === 0 && contradictsTotal(columns, likely) ? reconcile(numbers, rowCount - 1) : undefined;
  return [...(proven ?? likely), ...summary];
}

/** Whether the last row is called a total, and is the sum neither of the rows outside `totals` nor of their last group. */
export function contradictsTotal(columns: readonly Column[], totals: readonly number[]): boolean {
  const last = (columns[0]?.cells.length ?? 0) - 1;
  if (last < 2 || !columns.some(({ cells }) => isTotalLabel(cells[last]!))) return false;
  const others = totals.filter((row) => row !== last);
  const left = new Set(others);
  const sumFrom = (values: Float64Array, first: number) =>
    values.reduce(
      (sum, value, row) => (row < first || row === last || left.has(row) ? sum : sum + (value || 0)),
      0,
    );
  const stated = columns.flatMap(({ type, values }) => (type === 'number' && values?.[last] ? [values] : []));
  const agrees = (values: Float64Array) =>
    [0, others.at(-1) ?? 0].some((first) => isNear(values[last]!, sumFrom(values, first), last));
  return stated.length > 0 && !stated.some(agrees);
}

/** Subtotals with ordinary labels, at any depth, and the total. They count only if the other rows then add up to that total. */
function reconcile(numbers: readonly Counted[], last: number): readonly number[] | undefined {
  // A row that equals the one above may be the subtotal of a single row, but is more often a repeated amount.
  for (const rows of last > outlineRowsMax ? [] : [2, 1]) {
    const open: number[] = [];
    const totals: number[] = [];
    for (let row = 0; row <= last; row += 1) {
      const part = { sums: new Float64Array(numbers.length), count: 0 };
      const first = open.findLastIndex((above) => {
        addRow(part, numbers, above);
        return holds(numbers, row, part, { rows, digits: 1 });
      });
      if (row === last && first === 0 && open.length > 1) return [...totals, last];
      if (first >= 0) totals.push(row);
      open.splice(first < 0 ? open.length : first, open.length, row);
    }
  }
  return undefined;
}

/** Whether a cell has a word for "total". With `isAlone`, it must have nothing else. */
export const isTotalLabel = (cell: string, isAlone = false) =>
  (isAlone ? totalWord : totalWordInside).test(cell.trim());

/**
 * Finds the totals of a table that is read as a stream. The returned function gets the numbers of each row in turn,
 * and says whether they are the sums of all rows before it, or of the rows since the last total.
 */
export function watchTotals(
  columnCount: number,
): (values: readonly number[], mayBeTotal: () => boolean) => boolean {
  const [all, part] = [0, 1].map((): Sums => ({ sums: new Float64Array(columnCount), count: 0 })) as [
    Sums,
    Sums,
  ];
  const numbers = Array.from({ length: columnCount }, () => ({ values: new Float64Array(1), step: 1 }));
  return (values, mayBeTotal) => {
    let isNearSum = false;
    for (const [at, value] of values.entries()) {
      numbers[at]!.values[0] = value;
      isNearSum ||= isNear(value, part.sums[at]!, part.count) || isNear(value, all.sums[at]!, all.count);
    }
    const isTotal =
      isNearSum && [part, all].some((sums) => holds(numbers, 0, sums, proofs.named)) && mayBeTotal();
    if (isTotal) {
      part.count = 0;
      part.sums.fill(0);
    } else {
      for (const each of [part, all]) addRow(each, numbers, 0);
    }
    return isTotal;
  };
}

function addRow(to: Sums, numbers: readonly Counted[], row: number): void {
  numbers.forEach((column, at) => {
    to.sums[at]! += column.values[row]! || 0;
  });
  to.count += 1;
}

/** The maximum number of rows searched for a pivot table's outline, which bounds the time. */
const outlineRowsMax = 2_000;

/**
 * Finds the subtotal rows of a pivot table, where each sum precedes its parts at any depth and the last row is the
 * grand total.
 */
function findHeadings(numbers: readonly Counted[], last: number): readonly number[] {
  if (last > outlineRowsMax) return [];
  const rows = { sums: new Float64Array(numbers.length), count: 0 };
  for (let row = 0; row < last; row += 1) addRow(rows, numbers, row);
  // Each level of the outline adds up to the grand total.
  const levels = numbers.map((column, at) => rows.sums[at]! / column.values[last]!);
  if (!levels.some((level) => level > 1.5 && Math.abs(level - Math.round(level)) < 0.001)) return [];
  const headings: number[] = [];
  /** Rows that no heading has taken yet, the nearest one last. */
  const open: number[] = [];
  const partsOf = (row: number): number => {
    const part = { sums: new Float64Array(numbers.length), count: 0 };
    for (const below of open.toReversed()) {
      addRow(part, numbers, below);
      const isSum = ({ values }: Counted, at: number): boolean =>
        isNear(values[row]! || 0, part.sums[at]!, part.count);
      if (numbers.every(isSum)) return part.count;
    }
    return 0;
  };
  for (let row = last - 1; row >= 0; row -= 1) {
    const count = partsOf(row);
    if (count > 0) headings.unshift(row);
    open.length -= count;
    open.push(row);
  }
  // Equal numbers below each other would be sums as well, all of one group.
  return headings.length > 1 && open.length > 1 && partsOf(last) === open.length ? headings : [];
}

/** The aggregates that a summary row may hold. The sum and the mean may be rounded. */
const figures: readonly ((of: Spread) => number)[] = [
  ({ sum }) => sum,
  ({ sum, count }) => sum / count,
  ({ least }) => least,
  ({ most }) => most,
  ({ count }) => count,
];

/** How far a figure may be from its value when it was rounded to the digits that are written. */
function roundingOf(value: number): number {
  const decimals = `${value}`.split('.')[1]?.length ?? 0;
  return Math.min(0.006, 0.51 * 10 ** -decimals);
}

interface Spread {
  sum: number;
  count: number;
  least: number;
  most: number;
  areWhole: boolean;
}

const summaryRowsMax = 8;

/** Where `Mean`, `Max`, `Count` and their like begin; the number of rows when there are none. */
function summaryStart(numbers: readonly Counted[], rowCount: number): number {
  const spreads = numbers.map(() => ({ sum: 0, count: 0, least: Infinity, most: -Infinity, areWhole: true }));
  for (let row = 0; row < rowCount; row += 1) {
    const isNear = row >= 3 && row >= rowCount - summaryRowsMax;
    if (isNear && isSummary(numbers, spreads, { first: row, rowCount })) return row;
    numbers.forEach((column, at) => {
      const value = column.values[row]!;
      if (Number.isNaN(value)) return;
      const spread = spreads[at]!;
      spread.sum += value;
      spread.count += 1;
      spread.least = Math.min(spread.least, value);
      spread.most = Math.max(spread.most, value);
      spread.areWhole &&= Number.isInteger(value);
    });
  }
  return rowCount;
}

/**
 * Whether trailing rows are summary statistics: a mean such as `113.33` below whole numbers, or two matching aggregates
 * in at least half of the rows.
 */
function isSummary(
  numbers: readonly Counted[],
  spreads: readonly Spread[],
  { first, rowCount }: { first: number; rowCount: number },
): boolean {
  const matchedKinds = new Set<number>();
  let other = 0;
  for (let row = first; row < rowCount; row += 1) {
    const cells = numbers.flatMap((column, at) =>
      Number.isNaN(column.values[row])
        ? []
        : [{ value: column.values[row]!, step: column.step, of: spreads[at]! }],
    );
    const kind = figures.findIndex((figure, at) =>
      cells.every(({ value, of }) => Math.abs(value - figure(of)) <= (at < 2 ? roundingOf(value) : 1e-9)),
    );
    if (cells.length === 0 || kind < 0) {
      if (row === first) return false;
      other += 1;
      continue;
    }
    if (kind === 1 && cells.some(({ value, of }) => of.areWhole && !Number.isInteger(value))) return true;
    if (kind > 1 || cells.some(({ value, step }) => digitsOf(value, step) > 2)) matchedKinds.add(kind);
  }
  const hasSumOrMean = matchedKinds.has(0) || matchedKinds.has(1);
  return matchedKinds.size > 1 && hasSumOrMean && other <= (rowCount - first) / 2;
}

/** Whether a row is a summary row: at least one of its numbers, and nearly all of them, equal these sums. */
function holds(numbers: readonly Counted[], row: number, { sums, count }: Sums, proof: Proof): boolean {
  if (count < proof.rows) return false;
  let same = 0;
  let other = 0;
  let digits = 0;
  numbers.forEach((column, at) => {
    const value = column.values[row]!;
    if (Number.isNaN(value) || (value === 0 && sums[at] === 0)) return;
    if (isNear(value, sums[at]!, count)) {
      same += 1;
      digits = Math.max(digits, digitsOf(value, column.step));
    } else other += 1;
  });
  return same > 0 && same >= other && digits >= proof.digits;
}

/** Printed numbers are rounded, each by half a cent at most. */
export function isNear(value: number, sum: number, count: number): boolean {
  const rounded =
    Number.isInteger(value) && Number.isInteger(sum) ? 0 : Math.min(0.005 * count, Math.abs(sum) / 1e4);
  return Math.abs(value - sum) <= rounded + Math.abs(sum) * 1e-9;
}

/** Whether the first row is the total of all the others. */
function isTotalOfRest(numbers: readonly Counted[], all: Sums): boolean {
  const rest = all.sums.map((sum, at) => sum - (numbers[at]!.values[0]! || 0));
  return holds(numbers, 0, { sums: rest, count: all.count - 1 }, proofs.none);
}
