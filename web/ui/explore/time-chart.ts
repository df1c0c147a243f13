/** Values over time, drawn by uPlot. Times are UTC, as in SQL. */
import { useEffect, useRef } from 'preact/hooks';
import UPlot from 'uplot';
import { div } from '../parts/tags.ts';

export interface ChartSeries {
  readonly label: string;
  readonly values: readonly (number | null)[];
}

interface ChartProps {
  readonly label: string;
  /** Unix ms, ascending. */
  readonly times: readonly number[];
  readonly series: readonly ChartSeries[];
  /** Draws bars of this width instead of lines. */
  readonly stepMs?: number;
  /** The top of the y axis. @default above the largest value */
  readonly max?: number;
  onZoom?(sinceMs: number, untilMs: number): void;
}

/** A canvas knows no theme, so these have enough contrast in both. */
export const seriesColours = [
  '#6b86ee',
  '#e5484d',
  '#2a9d78',
  '#d98a1c',
  '#a56de2',
  '#2aa5c4',
  '#d2569b',
  '#8a9330',
];
const gridLines = { stroke: '#8882', width: 1 };
const axis = { stroke: '#7c818c', font: '11px Inter, sans-serif', grid: gridLines, ticks: gridLines };
const height = 170;
const dragPixelsMin = 4;
/** A line with more points has no dots. */
const pointsMax = 40;
const dayMs = 86_400_000;
const compact = new Intl.NumberFormat('en', { notation: 'compact', maximumSignificantDigits: 3 });

export const showMoment = (ms: number) => new Date(ms).toISOString().slice(0, 19).replace('T', ' ');

export function TimeChart(props: ChartProps) {
  const { label, times, series } = props;
  const ref = useRef<HTMLDivElement>(null);
  const latest = useRef(props);
  latest.current = props;

  useEffect(() => {
    const box = ref.current!;
    const options = chooseOptions(
      { ...props, ...(props.onZoom && { onZoom: (...window) => latest.current.onZoom!(...window) }) },
      box.clientWidth,
    );
    const chart = new UPlot(options, [[...times], ...series.map(({ values }) => [...values])], box);
    const observer = new ResizeObserver(() => chart.setSize({ width: box.clientWidth, height }));
    observer.observe(box);
    return () => {
      observer.disconnect();
      chart.destroy();
    };
  }, [times, series]);
  return div({ ref, class: 'chart', role: 'img', 'aria-label': label });
}

function chooseOptions(
  { times, series, stepMs = 0, max: top, onZoom }: ChartProps,
  width: number,
): UPlot.Options {
  const asBars = (fill: string) => ({
    fill,
    width: 0,
    paths: UPlot.paths.bars!({ align: 1, size: [0.9] }),
    points: { show: false },
  });

  function onSelect(chart: UPlot): void {
    const { left, width: dragged } = chart.select;
    if (dragged >= dragPixelsMin) onZoom?.(chart.posToVal(left, 'x'), chart.posToVal(left + dragged, 'x'));
  }

  return {
    width,
    height,
    ms: 1,
    tzDate: (ms) => UPlot.tzDate(new Date(ms), 'Etc/UTC'),
    cursor: { y: false, points: { show: stepMs === 0 }, drag: { setScale: false, x: onZoom !== undefined } },
    scales: {
      x: { range: [times[0]!, times.at(-1)! + stepMs] },
      y: { range: (_, min, max) => [Math.min(0, min), top ?? (max > 0 ? 1.05 * max : 1)] },
    },
    axes: [
      {
        ...axis,
        size: 28,
        space: 85,
        values: (_, ticks, _axis, _space, gapMs) => ticks.map((ms) => showTick(ms, gapMs)),
      },
      {
        ...axis,
        size: 48,
        values: (_, ticks) =>
          ticks.map((tick) => (stepMs > 0 && !Number.isInteger(tick) ? '' : compact.format(tick))),
      },
    ],
    series: [
      { label: 'UTC', value: (_, ms) => (ms === null ? '' : showMoment(ms)) },
      ...series.map(({ label }, position) => ({
        label,
        value: (_: UPlot, value: number | null) => value?.toLocaleString('en') ?? '',
        stroke: seriesColours[position]!,
        ...(stepMs > 0
          ? asBars(seriesColours[position]!)
          : { width: 2, spanGaps: true, points: { show: times.length <= pointsMax } }),
      })),
    ],
    hooks: { setSelect: [onSelect] },
  };
}

function showTick(ms: number, gapMs: number): string {
  const [date = '', time = ''] = showMoment(ms).split(' ');
  if (ms % dayMs === 0) return date;
  return gapMs < 60_000 ? time : time.slice(0, 5);
}
