/** Compares the numeric columns of a table in a window with their values before it. */
import type { SourceRecord } from '../../../../protocol/sources/index.ts';
import { type Entry, toRecord } from '../scan.ts';

const valuesMax = 2_000;
const seriesMax = 1_000;
const pastCountMin = 5;
/** A quartile must be this many spreads away from the earlier median. */
const distanceMin = 2;
/** A constant column has no spread, so a share of its level stands in. */
const spreadShareMin = 0.02;
/** Brings a distance to the scale of a log's G statistic, which grows with its square. */
const scoreFactor = 2;

/** Keeps an even sample of any number of values. */
class Sample {
  values: number[] = [];
  count = 0;
  #stride = 1;

  add(value: number): void {
    if (this.count % this.#stride === 0) this.values.push(value);
    this.count += 1;
    if (this.values.length <= valuesMax) return;
    this.values = this.values.filter((_, at) => at % 2 === 0);
    this.#stride *= 2;
  }

  quantile(share: number): number {
    return this.values.toSorted((a, b) => a - b)[Math.round(share * (this.values.length - 1))]!;
  }

  /** An id or a counter is higher in every later window. A few resets are allowed. */
  get isCounter(): boolean {
    const riseCount = this.values.filter((value, at) => value > this.values[at - 1]!).length;
    return riseCount >= 0.95 * (this.values.length - 1);
  }
}

interface Series {
  readonly column: string;
  readonly labels: string;
  readonly before: Sample;
  readonly inside: Sample;
  first?: Entry;
}

/** Each column is compared as a whole, and for each combination of the row's labels, such as its host. */
export class ValueComparison {
  readonly #series = new Map<string, Series>();

  add(entry: Entry, period: 'before' | 'inside'): void {
    for (const labels of new Set(['', entry.labels ?? ''])) {
      for (const [column, value] of entry.values ?? []) {
        const key = `${column}\n${labels}`;
        if (!this.#series.has(key) && (labels === '' || this.#series.size < seriesMax)) {
          this.#series.set(key, { column, labels, before: new Sample(), inside: new Sample() });
        }

        const series = this.#series.get(key);
        series?.[period].add(value);
        if (series !== undefined && period === 'inside') series.first ??= entry;
      }
    }
  }

  /** The largest change of each column. */
  listChanges(): SourceRecord[] {
    const byColumn = Map.groupBy(this.#series.values(), ({ column }) => column);
    return [...byColumn.values()].flatMap((all) =>
      all
        .flatMap((series) => judgeSeries(series) ?? [])
        .sort((a, b) => b.score! - a.score!)
        .slice(0, 1),
    );
  }
}

function judgeSeries({ column, labels, before, inside, first }: Series): SourceRecord | undefined {
  if (first === undefined || before.count < pastCountMin || before.isCounter) return undefined;
  const median = before.quantile(0.5);
  const high = inside.quantile(0.75);
  const low = inside.quantile(0.25);
  const now = high - median >= median - low ? high : low;
  const level = Math.max(Math.abs(median), Math.abs(now));
  const spread = Math.max(before.quantile(0.95) - before.quantile(0.05), spreadShareMin * level);
  const distance = Math.abs(now - median) / spread;
  const isFar = distance >= distanceMin;
  if (!isFar) return undefined;

  // Both values stand beside the column's name, so that they are masked if that is a credential's.
  const show = (value: number) => `${column}=${Number(value.toPrecision(4))}`;
  return {
    ...toRecord(first),
    text: `${show(now)} ${labels}\n${show(median)} was the median before`,
    change: `${now > median ? 'Higher: the upper' : 'Lower: the lower'} quartile of ${inside.count} rows`,
    count: inside.count,
    score: scoreFactor * Math.log1p(distance),
  };
}
