import type { Interval } from '../../analysis/intervals.ts';
import { meanOf, quantileOf } from '../../analysis/statistics.ts';
import { RandomStream } from '../clock/random.ts';

/** The 95 % percentile bootstrap interval of the mean (Efron 1979). Equal values give an equal interval. */
export function bootstrapMean(values: readonly number[], resamples: number): Interval {
  const random = RandomStream.fromSeed(resamples).split('bootstrap', values.length);
  const means = Float64Array.from({ length: resamples }, () => meanOf(values.map(() => random.pick(values))));
  means.sort();
  return { low: quantileOf(means, 0.025), high: quantileOf(means, 0.975) };
}
