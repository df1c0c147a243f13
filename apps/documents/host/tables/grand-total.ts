/**
 * Finds a total whose parts do not add up exactly, because some are absent, rounded or listed twice. Such a row is the
 * largest in every year or column. It follows the sum of the others although their shares change, or it outweighs them.
 * In columns of rates, it has their mean.
 */
import type { Column } from '../../files/table/column.ts';
import { type Amounts, listAmounts, mayHoldSum, spreadOver } from './amounts.ts';
import { listKeys, locatePlaces } from './list-pivots.ts';

export interface GrandTotal {
  readonly row: number;
  /** The total's usual share of a sum that includes it. */
  readonly share: number;
}

/** The values of all places in one column and year. */
interface Slice extends Amounts {
  /** How many rows each value adds up, if that may be more than one. */
  readonly counts?: Int32Array;
  rowOf(place: number): number;
}

/** A slice with its largest place, and the sum, the maximum and the number of the other places' values. */
interface Ranked extends Slice {
  readonly top: number;
  readonly rest: number;
  readonly second: number;
  readonly partCount: number;
}

/** The slices of one column in several years, or of all columns, with a row or a sum of rows for each place. */
interface Series {
  readonly kind: 'years' | 'rows' | 'sums';
  readonly slices: readonly Slice[];
}

/** These bound the time. */
const limits = { years: 30, columns: 60 } as const;
/** The thresholds in this file were set on about 700 public tables. */
const chanceMax = 0.01;
const comparisonsMax = 20;
/**
 * A place outweighs the other places if their sum stays below this multiple of its value. The limit is lower among
 * few places, where one often has half of the total.
 */
const restMax = { ofMany: 1.1, ofFew: 0.5 } as const;
/** The largest row is tested for being the others' mean only if the second largest is at most this share of it. */
const secondMax = 0.7;
/** If the largest row is data, about this share of the others is nearer to their mean. */
const usualNearerShare = 0.65;
/** So many parts or slices count as many. */
const many = 8;

/** The row that is most likely a total, if any. */
export function findGrandTotal(columns: readonly Column[], rowCount: number): GrandTotal | undefined {
  let best: (GrandTotal & { chance: number }) | undefined;
  for (const series of listSeries(columns, rowCount)) {
    const ranked = series.slices.flatMap((slice) => rank(slice) ?? []);
    for (const [top, led] of Map.groupBy(ranked, (slice) => slice.top)) {
      const ledShare = led.length / ranked.filter(({ values }) => values[top]! > 0).length;
      // Columns may hold rates, which a total does not lead. Years are all alike.
      const isSteady = ledShare >= 0.8 && led.length >= Math.max(2, 0.3 * ranked.length);
      if (series.kind === 'years' && !isSteady) continue;
      const { chance: ofAmounts, rest, partCount } = rate(led);
      const chance = ofAmounts * (series.kind === 'rows' ? rateMeans(led, series.slices) : 1);
      const hasManyParts = partCount >= many;
      const restLimit = hasManyParts ? restMax.ofMany : restMax.ofFew;
      const hasEnoughEvidence = led.length >= many || (hasManyParts && series.kind === 'rows');
      const outweighs = ledShare >= 0.9 && rest < restLimit && hasEnoughEvidence;
      if ((chance < chanceMax || outweighs) && chance < (best?.chance ?? Infinity)) {
        best = { row: led[0]!.rowOf(top), share: 1 / (1 + rest), chance };
      }
    }
  }
  return best;
}

function* listSeries(columns: readonly Column[], rowCount: number): Iterable<Series> {
  const amounts = listAmounts(columns, rowCount, limits.columns).filter(mayHoldSum);
  yield { kind: 'rows', slices: amounts.map((column) => ({ ...column, rowOf: (row) => row })) };
  const keys = listKeys(columns, rowCount);
  for (const { groups: places } of keys.filter(({ isName }) => isName)) {
    const placeOf = locatePlaces(places, rowCount);
    function sumUp({ values, unit }: Amounts, rows: readonly number[]): Slice {
      const sums = new Float64Array(places.length);
      const counts = new Int32Array(places.length);
      for (const row of rows) {
        sums[placeOf[row]!]! += values[row]!;
        counts[placeOf[row]!]! += Number(values[row] !== 0);
      }
      return { values: sums, unit, counts, rowOf: (place) => rows.find((row) => placeOf[row] === place)! };
    }
    const all = places.flat();
    yield { kind: 'sums', slices: amounts.map((column) => sumUp(column, all)) };
    for (const { groups } of keys.filter((key) => key.groups !== places)) {
      const years = spreadOver(groups, limits.years);
      for (const column of amounts) yield { kind: 'years', slices: years.map((rows) => sumUp(column, rows)) };
    }
  }
}

/** Nothing if the slice has negative values, or if its largest place just has the most rows. */
function rank(slice: Slice): Ranked | undefined {
  const { values, counts } = slice;
  let top = 0;
  let sum = 0;
  let second = 0;
  let partCount = -1;
  for (let at = 0; at < values.length; at += 1) {
    const value = values[at]!;
    if (value < 0) return undefined;
    if (value === 0) continue;
    sum += value;
    partCount += 1;
    if (at > 0) second = Math.max(second, Math.min(value, values[top]!));
    if (value > values[top]!) top = at;
  }
  const hasMostRows = counts?.every((count, at) => at === top || count < counts[top]!);
  if (partCount < 2 || second === values[top] || hasMostRows) return undefined;
  return { ...slice, top, rest: sum - values[top]!, second, partCount };
}

/** An estimate of the probability that a row of data fits as well. `rest` is the usual sum of the others, in units of that row. */
function rate(led: readonly Ranked[]) {
  const relative = (measure: (slice: Ranked) => number) =>
    median(led.map((slice) => measure(slice) / slice.values[slice.top]!));
  const rest = relative(({ rest }) => rest);
  const second = relative(({ second }) => second);
  const partCount = median(led.map((slice) => slice.partCount));
  const drifts = led.slice(1).flatMap((slice, at) => measureDrift(led[at]!, slice) ?? []);
  // Two parts can vary in only one way.
  const weight = discount(Math.min(drifts.length, partCount - 1));
  const ofDrift = Math.min(1, median(drifts) ?? 1) ** weight;
  // In a few slices, two equal parts may be a repeated amount.
  const gap = Math.abs(rest - 1) + relative(({ unit }) => unit);
  const ofLevel = second < 0.45 || led.length > 4 ? Math.min(1, (2 * gap) / (rest - second)) : 1;
  return { chance: second > 0.95 || rest > 12 ? 1 : ofDrift * ofLevel, rest, partCount };
}

/**
 * How far the largest place moves against the sum of the other places. The result is about 1 or more if all places
 * move independently.
 */
function measureDrift(a: Ranked, b: Ranked): number | undefined {
  let squares = 0;
  for (let at = 0; at < a.values.length; at += 1) {
    if (at !== a.top) squares += (a.values[at]! / a.rest - b.values[at]! / b.rest) ** 2;
  }
  const from = a.values[a.top]!;
  const to = b.values[b.top]!;
  const rounding = a.unit / from + b.unit / to;
  const change = Math.abs(Math.log(from / a.rest / (to / b.rest)));
  return Math.sqrt(squares) > rounding ? (change + rounding / 2) / Math.sqrt(squares) : undefined;
}

/** An estimate of the probability that a row of data is as near to the others' weighted mean, in the columns that it does not lead. */
function rateMeans(led: readonly Ranked[], slices: readonly Slice[]): number {
  const { top, values: weights, second, partCount } = led[0]!;
  if (led.length < 2 || partCount < many || second > secondMax * weights[top]!) return 1;
  const chances = slices
    .filter(({ values }) => values[top] !== 0 && led.every((slice) => slice.values !== values))
    .map(({ values, unit }) => {
      const parts = [...values.keys()].filter((at) => at !== top && values[at] !== 0);
      const weigh = (measure: (value: number) => number) =>
        parts.reduce((sum, at) => sum + weights[at]! * measure(values[at]!), 0);
      const whole = weigh(() => 1);
      const mean = weigh((value) => value) / whole;
      const distance = Math.abs(values[top]! - mean) + unit / 2;
      const nearer = weigh((value) => Number(Math.abs(value - mean) <= distance)) / whole;
      return whole > 0 ? nearer + 1 / parts.length : 1;
    });
  if (chances.length === 0) return 1;
  const mean = chances.reduce((a, b) => a + b) / chances.length;
  return Math.min(1, mean / usualNearerShare) ** discount(chances.length);
}

/** Comparisons within one table are not independent, so they count as fewer. */
const discount = (count: number) => Math.min(count, comparisonsMax) ** 0.75;
const median = (values: readonly number[]) => values.toSorted((a, b) => a - b)[values.length >> 1]!;
