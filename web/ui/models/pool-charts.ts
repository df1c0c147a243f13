/** The charts of one pool. Each chart states its peaks in words, for users who cannot see it. */
import { h } from 'preact';
import { useMemo } from 'preact/hooks';
import type { Pool, PoolReport, PoolSums } from '../../../protocol/models/pool-report.ts';
import { TimeChart } from '../explore/time-chart.ts';
import { roughText } from '../parts/format.ts';
import { div, h3 } from '../parts/tags.ts';

interface PoolChart {
  readonly title: string;
  /** Each line's function gets the sums of a step, and the step's duration. */
  readonly lines: Readonly<Record<string, (step: PoolSums, ms: number) => number | null>>;
  readonly max?: number;
  readonly hasBars?: boolean;
}

const stepsMin = 10;

const charts: readonly PoolChart[] = [
  {
    title: 'Slots',
    lines: {
      Busy: ({ busyMs }, ms) => busyMs / ms,
      Waiting: ({ waitingMs }, ms) => waitingMs / ms,
      Free: ({ slotMs, busyMs }, ms) => Math.max(0, slotMs - busyMs) / ms,
    },
  },
  {
    title: 'Tokens written a second',
    lines: { Written: ({ outputTokens }, ms) => (1_000 * outputTokens) / ms },
  },
  {
    title: 'Prompt cache, in %',
    lines: {
      Found: ({ cacheHits, cacheQueries }) => (cacheHits === 0 ? null : (100 * cacheHits) / cacheQueries),
    },
    max: 100,
  },
  {
    title: 'Refusals and restarts',
    lines: { Refusals: ({ refusals }) => refusals, Restarts: ({ restarts }) => restarts },
    hasBars: true,
  },
];

export function PoolCharts({ pool, report }: { readonly pool: Pool; readonly report: PoolReport }) {
  return useMemo(
    () =>
      div(
        'chart-grid',
        charts.map((chart) => drawChart(chart, pool, report)),
      ),
    [report],
  );
}

function drawChart(
  { title, lines, max, hasBars }: PoolChart,
  pool: Pool,
  { sinceMs, untilMs, stepMs }: PoolReport,
) {
  // The chart of a young pool begins shortly before its first server.
  const firstUsed = pool.steps.findIndex(({ slotMs }) => slotMs > 0);
  const first = Math.max(0, Math.min(firstUsed - 1, pool.steps.length - stepsMin));
  const steps = pool.steps.slice(first);
  const times = steps.map((_, at) => sinceMs + (first + at) * stepMs);
  const series = Object.entries(lines).map(([label, read]) => ({
    label,
    values: steps.map((step, at) => {
      const ms = Math.min(stepMs, untilMs - times[at]!);
      // The mean of a step that has only just begun is mostly chance.
      const value = hasBars || ms > stepMs / 10 ? read(step, ms) : null;
      return value && Number(value.toFixed(2));
    }),
  }));

  const peaks = series.map(
    ({ label, values }) => `${label} up to ${roughText(Math.max(...values.map(Number)))}`,
  );
  const label = `${title}: ${peaks.join(', ')}`;
  return div(
    '',
    h3('', title),
    h(TimeChart, { label, times, series, ...(max && { max }), ...(hasBars && { stepMs }) }),
  );
}
