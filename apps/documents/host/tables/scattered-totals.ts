/**
 * Finds a total that does not stand beside its parts, such as a continent in an alphabetical list of countries. Totals
 * are among a table's largest rows, so it tries the sums of a few of those, and the sum of all other rows.
 */
import type { Column } from '../../files/table/column.ts';
import { type Amounts, greatestDivisor, listAmounts, mayHoldSum, spreadOver } from './amounts.ts';
import { listPivots } from './list-pivots.ts';

/** The positions of a total and of its parts, largest first. */
export interface Sum {
  readonly total: number;
  readonly parts: readonly number[];
  /** How many times the parts add up to the total: once for each level of totals among them. */
  readonly levels: number;
}

interface Candidate extends Sum {
  /** How many sums that fit as well a table without totals is expected to have. */
  readonly chance: number;
}

/**
 * Pairs of a number of parts, and the number of largest rows among which these parts are sought. The limits bound
 * the search time.
 */
const pools = [
  [2, 64],
  [3, 32],
  [4, 24],
  [5, 28],
  [6, 18],
] as const;
/** These bound the time. */
const limits = {
  leads: 4,
  rated: 20,
  levels: 4,
  omitted: 12,
  multiples: 200,
  components: 8,
} as const;
/** Published totals include estimates for missing parts. A column that is further off does not add up, like a rate. */
const gapMax = 0.03;
/** The accepted probability of a false result. */
const chanceMax = 0.01;

/** The first sum that chance does not explain. */
export function findScatteredTotal(columns: readonly Column[], rowCount: number): Sum | undefined {
  const amounts = listAmounts(columns, rowCount).filter(mayHoldSum);
  const views = [{ amounts, rowOf: (at: number) => at }, ...listPivots(columns, amounts, rowCount)];
  for (const { amounts: own, rowOf } of views) {
    const leads = chooseLeads(own);
    for (const lead of own) {
      const ordered = [lead, ...own.filter((column) => column !== lead)];
      const [best] = [
        ...listSumsOfRest(ordered),
        ...(leads.includes(lead) ? listSumsOfFew(ordered, leads.length * views.length) : []),
      ].sort((a, b) => a.chance - b.chance);
      if (best !== undefined && best.chance < chanceMax) {
        return { total: rowOf(best.total), parts: best.parts.map(rowOf), levels: best.levels };
      }
    }
  }
  return undefined;
}

/** The columns in which parts are sought. Totals tower over most rows in a column of amounts, but not in one of rates. */
function chooseLeads(amounts: readonly Amounts[]): readonly Amounts[] {
  const skews = new Map(
    amounts.map((column) => {
      const sorted = column.values.filter((value) => value > 0).sort();
      return [column, sorted.at(-1)! / sorted[sorted.length >> 1]! || 0];
    }),
  );
  const ranked = amounts.toSorted((a, b) => skews.get(b)! - skews.get(a)!);
  return spreadOver(ranked.slice(0, Math.max(limits.leads, amounts.length / 2)), limits.leads);
}

const sortRows = (values: Float64Array) => [...values.keys()].sort((a, b) => values[b]! - values[a]!);

/** The largest row of the first column as the sum of all others, or of all but one, such as a union of countries. */
function listSumsOfRest(columns: readonly Amounts[]): readonly Candidate[] {
  const { values } = columns[0]!;
  const all = values.reduce((a, b) => a + b, 0);
  const largest = values.reduce((a, b) => Math.max(a, b), 0);
  const isPlausible = all > 0 && all < (limits.levels + 2) * largest;
  if (values.length < 3 || !isPlausible) return [];
  const [total, ...rest] = sortRows(values) as [number, ...number[]];
  return [undefined, ...rest.slice(0, limits.omitted)].flatMap((omitted) => {
    const omittedValue = omitted === undefined ? 0 : values[omitted]!;
    const ratio = (all - largest - omittedValue) / largest;
    const levels = Math.round(ratio);
    if (levels < 1 || Math.abs(ratio / levels - 1) > gapMax) return [];
    const sum = { total, parts: rest.filter((row) => row !== omitted), levels };
    const omissionCount = omitted === undefined ? 1 : limits.omitted;
    const levelCount = levels === 1 ? 1 : limits.levels;
    const triedCount = omissionCount * levelCount;
    return { ...sum, chance: triedCount * estimateChance(columns, sum) };
  });
}

/** The sums of a few large rows that fit in the first column. `searchCount` such searches run for the table. */
function listSumsOfFew(columns: readonly Amounts[], searchCount: number): readonly Candidate[] {
  const { values } = columns[0]!;
  const order = sortRows(values).filter((row) => values[row]! > 0);
  const probes = spreadOver(columns, limits.leads + 1);
  const misfitOf = (sum: Sum) =>
    probes.reduce((all, column) => all * Math.min(gapMax, gapOf(column.values, sum) + 1e-12), 1);
  return pools.flatMap(([partCount, size]) =>
    searchPool(values, order, partCount, size).flatMap(({ close, triedCount }) =>
      close
        .map((sum) => ({ sum, misfit: misfitOf(sum) }))
        .sort((a, b) => a.misfit - b.misfit)
        .slice(0, limits.rated)
        .map(({ sum }) => ({ ...sum, chance: searchCount * triedCount * estimateChance(columns, sum) })),
    ),
  );
}

/** Sums of `partCount` of the first `size` rows of `order`. Those for the first row may also have one smaller part. */
function searchPool(values: Float64Array, order: readonly number[], partCount: number, size: number) {
  const plain = [] as Sum[];
  const completed = [] as Sum[];
  const poolSize = Math.min(size, order.length);
  const parts: number[] = [];
  function extend(total: number, from: number, missing: number): void {
    const gap = gapMax * values[total]!;
    if (missing < -gap) return;
    if (parts.length < partCount) {
      for (let at = from; at < poolSize; at += 1) {
        const value = values[order[at]!]!;
        if ((partCount - parts.length + 1) * value < missing - gap) return;
        parts.push(order[at]!);
        extend(total, at + 1, missing - value);
        parts.pop();
      }
      return;
    }
    if (missing <= gap) plain.push({ total, parts: [...parts], levels: 1 });
    if (total !== order[0] || missing <= 0 || from === order.length) return;
    const last = findNearest(values, order, from, missing);
    if (Math.abs(missing - values[last]!) <= gap) {
      completed.push({ total, parts: [...parts, last], levels: 1 });
    }
  }
  for (let at = 0; at < poolSize; at += 1) extend(order[at]!, at + 1, values[order[at]!]!);
  return [
    { close: plain, triedCount: countChoices(poolSize, partCount + 1) },
    { close: completed, triedCount: countChoices(poolSize - 1, partCount) * (order.length - partCount) },
  ];
}

const countChoices = (size: number, count: number): number =>
  count === 0 ? 1 : (countChoices(size - 1, count - 1) * size) / count;

/** The row whose value is nearest to `wanted`, among those from the position `from` in the descending `order`. */
function findNearest(values: Float64Array, order: readonly number[], from: number, wanted: number): number {
  let low = from;
  let high = order.length - 1;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (values[order[middle]!]! + values[order[middle + 1]!]! > 2 * wanted) low = middle + 1;
    else high = middle;
  }
  return order[low]!;
}

function gapOf(values: Float64Array, { total, parts, levels }: Sum): number {
  const sum = parts.reduce((all, part) => all + values[part]!, 0);
  const relativeGap = Math.abs(sum / levels / values[total]! - 1);
  return relativeGap || (values[total] === 0 ? Infinity : 0);
}

/**
 * The probability that rows of data fit as well. One year's values nearly repeat those of the year before, so a column
 * counts only with the part that the earlier columns do not explain (Gram-Schmidt).
 */
function estimateChance(columns: readonly Amounts[], sum: Sum): number {
  const rows = [sum.total, ...sum.parts];
  const earlier: { vector: number[]; noise: number }[] = [];
  let chance = 1;
  const fitting = columns.filter(({ values }) => gapOf(values, sum) <= gapMax);
  for (const column of fitting) {
    if (earlier.length >= Math.min(sum.parts.length, limits.components)) break;
    let vector = rows.map((row) => column.values[row]!);
    let noise = findStep(vector, column.unit);
    for (const other of earlier) {
      const share = dot(vector, other.vector) / dot(other.vector, other.vector);
      vector = vector.map((component, at) => component - share * other.vector[at]!);
      noise += Math.abs(share) * other.noise;
    }
    const error = Math.abs(
      vector.reduce((all, component, at) => all + (at === 0 ? -sum.levels * component : component), 0),
    );
    // The largest part may just repeat the total.
    const spread = Math.sqrt(dot(vector.slice(2), vector.slice(2)));
    if (spread <= 3 * noise) continue;
    // Of many columns, some fit by chance. An ordinary fit counts against the sum.
    const choices = earlier.length === 0 ? 1 : columns.length / fitting.length;
    chance *= 3 * Math.min(1, (choices * (error + noise)) / spread);
    earlier.push({ vector, noise });
  }
  return chance;
}

const dot = (a: readonly number[], b: readonly number[]) =>
  a.reduce((all, component, at) => all + component * b[at]!, 0);

/** The amount that all values are multiples of, within rounding. Multiples of one price add up far more often. */
function findStep(values: readonly number[], unit: number): number {
  const exact =
    unit * values.reduce((all, value) => greatestDivisor(all, Math.round(Math.abs(value) / unit)), 0);
  for (let count = 1; count <= limits.multiples; count += 1) {
    const step = Math.abs(values[0]!) / count;
    if (step <= Math.max(exact, 10 * unit)) break;
    if (values.every((value) => Math.abs(value - step * Math.round(value / step)) <= unit)) return step;
  }
  return Math.max(exact, unit);
}
