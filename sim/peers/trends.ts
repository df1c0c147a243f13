/** Finds the metrics that were still changing when a run ended. */
import { correlation, fitLine } from '../../analysis/statistics.ts';
import type { RunResult, SeriesPoint } from '../scenario/model.ts';

/** The share of the run that is examined, and the fewest samples that can show a trend. */
const tailShare = 0.2;
const samplesMin = 5;
/** The change in that part must exceed this share of the metric's largest value, and stand out from the noise. */
const changeMin = 0.02;
const correlationMin = 0.7;

/** @param samples the metrics over the whole run, oldest first */
export function findTrends(samples: readonly SeriesPoint[]): NonNullable<RunResult['trends']> {
  const start = samples[0]?.at ?? 0;
  const end = samples.at(-1)?.at ?? 0;
  const found = [...Map.groupBy(samples, ({ metric }) => metric)].flatMap(([metric, all]) => {
    const count = all.filter(({ at }) => at >= end - tailShare * (end - start)).length;
    const tail = all.slice(-Math.max(count, samplesMin));
    if (tail.length < samplesMin) return [];
    const times = tail.map(({ at }) => at);
    const values = tail.map(({ value }) => value);
    const change = fitLine(times, values).slope * (end - times[0]!);
    const largest = Math.max(...all.map(({ value }) => Math.abs(value)));
    const isClear =
      Math.abs(change) > changeMin * largest && Math.abs(correlation(times, values)) >= correlationMin;
    return isClear ? [[metric, change > 0 ? 'rising' : 'falling'] as const] : [];
  });
  return Object.fromEntries(found);
}
