/** A plot's `theory`: a metric in which the agents' code records what a formula predicts. */
import type { PlotPoint } from '../../analysis/plot.ts';
import { meanOf } from '../../analysis/statistics.ts';
import type { FinishedRun } from './run-task.ts';
import { findOwnMetrics, readRecorded } from './samples.ts';

/** Returns a function that gives the prediction for the runs of one grid point, if any of them has recorded it. */
export function theoryReader(runs: readonly FinishedRun[], theory: string | undefined) {
  const ownMetrics = findOwnMetrics(runs);
  return (group: readonly FinishedRun[]): number | undefined => {
    if (theory === undefined) return undefined;

    const values = group.flatMap((run) => readRecorded(run, theory, ownMetrics) ?? []);
    // The means of the summary have ten digits too.
    return values.length === 0 ? undefined : Number(meanOf(values).toPrecision(10));
  };
}

/** Says at how many points the prediction lies in the interval of the mean. A censored mean has no valid interval. */
export function compareWithTheory(
  theory: string,
  metric: string,
  pairs: readonly { readonly mean: PlotPoint; readonly predicted: number }[],
): string {
  if (pairs.length === 0) return `No run recorded ${theory}, so the plot of ${metric} shows no theory.`;

  const verdicts = pairs.flatMap(({ mean: { low, high, isCensored }, predicted }) =>
    low === undefined || high === undefined || isCensored ? [] : low <= predicted && predicted <= high,
  );
  if (verdicts.length === 0) return `No point of ${metric} has an interval to compare with ${theory}.`;

  const insideCount = verdicts.filter(Boolean).length;
  return `${theory} lies in the 95 % interval of ${metric} at ${insideCount} of ${verdicts.length} points.`;
}
