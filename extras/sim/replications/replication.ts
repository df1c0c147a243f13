/**
 * A published result and the simulation that must reproduce it. A replication states the mechanism, the inputs taken
 * from the source, and the expected range of each metric. It covers a mechanism, not an LLM.
 */

import { describe, type Interval } from '../../../analysis/intervals.ts';
import { bootstrapMean } from '../../../sim/scenario/bootstrap.ts';

/** The measurements of one seed, by name. They never include wall-clock values. */
export type Sample = Readonly<Record<string, number>>;

export interface ReplicatedFigure {
  /** Name of the figure in the samples, unless `estimate` computes it from several. */
  readonly name: string;
  readonly about: string;
  /** The expected range, according to the source. */
  readonly band: Interval;
  /** The source of the expected range. */
  readonly why: string;
  /** Computes the figure from all samples. Default: the mean of `name`. */
  readonly estimate?: (samples: readonly Sample[]) => number;
  /**
   * Maximum half-width of the confidence interval, since a very wide one would overlap any range. Default: no limit.
   */
  readonly halfWidthMax?: number;
}

export interface Replication {
  readonly id: string;
  readonly title: string;
  readonly citation: string;
  /** Describes what is simulated, and which parts are production code. */
  readonly mechanism: string;
  /** The inputs, each marked as taken from the source or chosen here. */
  readonly inputs: Readonly<Record<string, string | number>>;
  /** States which inputs were checked in the original source and which come from secondary sources. */
  readonly confirmed: string;
  /** Seeds of a full run. */
  readonly seedCount: number;
  readonly figures: readonly ReplicatedFigure[];
  /** One run. Deterministic in the seed. */
  measure(seed: number): Sample;
}

export interface FigureResult {
  readonly name: string;
  readonly about: string;
  readonly value: number;
  /** The 95 % confidence interval over the seeds. */
  readonly interval: Interval;
  readonly band: Interval;
  readonly why: string;
  readonly pass: boolean;
}

export interface ReplicationResult {
  readonly id: string;
  readonly title: string;
  readonly citation: string;
  readonly mechanism: string;
  readonly inputs: Readonly<Record<string, string | number>>;
  readonly confirmed: string;
  /** A disclaimer included in every result. */
  readonly caveat: string;
  readonly seedCount: number;
  readonly figures: readonly FigureResult[];
  readonly pass: boolean;
}

export const caveat = 'These results replicate mechanisms, not the behaviour of an LLM.';

/** The ratio of the widths of a 99.9 % and a 95 % normal confidence interval. */
const strictness = 3.29 / 1.96;

/**
 * Compares samples with the expected ranges. A metric passes if its 99.9 % interval overlaps the range; with about
 * thirty metrics, a 95 % interval would fail one by chance.
 */
export function judgeSamples(replication: Replication, samples: readonly Sample[]): ReplicationResult {
  const figures = replication.figures.map((figure) => judgeFigure(figure, samples));
  const { id, title, citation, mechanism, inputs, confirmed } = replication;
  return {
    id,
    title,
    citation,
    mechanism,
    inputs,
    confirmed,
    caveat,
    seedCount: samples.length,
    figures,
    pass: figures.every(({ pass }) => pass),
  };
}

function judgeFigure(figure: ReplicatedFigure, samples: readonly Sample[]): FigureResult {
  const { name, about, band, why } = figure;
  const { value, interval } = estimateFigure(figure, samples);
  const half = (interval.high - interval.low) / 2;
  const reach = (strictness - 1) * half;
  const touches = interval.low - reach <= band.high && interval.high + reach >= band.low;
  const isFine = half <= (figure.halfWidthMax ?? Number.POSITIVE_INFINITY);
  return { name, about, value, interval, band, why, pass: touches && isFine };
}

function estimateFigure(
  { name, estimate }: ReplicatedFigure,
  samples: readonly Sample[],
): { value: number; interval: Interval } {
  if (estimate === undefined) {
    const { mean, interval } = describe(samples.map((sample) => readFigure(sample, name)));
    return { value: mean, interval };
  }
  // Estimate the interval by leaving out one seed at a time (jackknife, Tukey 1958).
  const value = estimate(samples);
  if (samples.length < 2) return { value, interval: { low: value, high: value } };
  const n = samples.length;
  const pseudo = samples.map((_, i) => n * value - (n - 1) * estimate(samples.toSpliced(i, 1)));
  const spread = bootstrapMean(pseudo, 2000);
  const half = (spread.high - spread.low) / 2;
  return { value, interval: { low: value - half, high: value + half } };
}

function readFigure(sample: Sample, name: string): number {
  const value = sample[name];
  if (value === undefined || !Number.isFinite(value)) throw new Error(`A replication measured no ${name}.`);
  return value;
}

/** Returns the range that a rounded published number represents: 0.979 means 0.9785 to 0.9795. */
export function rounded(value: number, decimals: number): Interval {
  const half = 0.5 * 10 ** -decimals;
  return { low: value - half, high: value + half };
}

export const exactly = (value: number): Interval => ({ low: value, high: value });
export const expectAtMost = (high: number, low = 0): Interval => ({ low, high });
