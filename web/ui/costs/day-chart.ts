/** Stacked bars, one for each day. The table beside it has the same numbers for a screen reader. */
import { scaleLinear } from 'd3-scale';
import { tag } from '../parts/tags.ts';

export interface DaySeries {
  readonly label: string;
  readonly colour: string;
  /** One value for each day. */
  readonly values: readonly number[];
}

interface DayChart {
  readonly label: string;
  /** Such as 2027-01-08. */
  readonly days: readonly string[];
  readonly series: readonly DaySeries[];
  format(value: number): string;
}

const height = 220;
const margin = { left: 56, top: 10, bottom: 24 } as const;
const labelWidth = 56;
const barWidthMax = 56;
const dayFormat = new Intl.DateTimeFormat('en', { month: 'short', day: 'numeric', timeZone: 'UTC' });

export function drawDayChart({ label, days, series, format }: DayChart, width: number) {
  const sumOf = (some: readonly DaySeries[], day: number) =>
    some.reduce((sum, { values }) => sum + values[day]!, 0);
  const highest = Math.max(...days.map((_, day) => sumOf(series, day))) || 1;
  const y = scaleLinear([0, highest], [height - margin.bottom, margin.top]).nice(4);
  const step = (width - margin.left) / days.length;
  const barWidth = Math.min(barWidthMax, 0.7 * step);
  const labelEvery = Math.ceil(labelWidth / step);

  const grid = y
    .ticks(4)
    .map((tick) => [
      tag('line')({ x1: margin.left, x2: width, y1: y(tick), y2: y(tick) }),
      tag('text')({ x: margin.left - 8, y: y(tick) + 4, 'text-anchor': 'end' }, format(tick)),
    ]);

  const bars = days.map((name, day) => {
    const middle = margin.left + (day + 0.5) * step;
    const date = dayFormat.format(new Date(name));
    const parts = series.map(({ label: own, colour, values }, at) => {
      const below = sumOf(series.slice(0, at), day);
      const top = y(below + values[day]!);
      const box = { x: middle - barWidth / 2, y: top, width: barWidth, height: y(below) - top, fill: colour };
      return (
        values[day]! > 0 && tag('rect')(box, tag('title')('', `${date}, ${own}: ${format(values[day]!)}`))
      );
    });
    const isLabelled = (days.length - 1 - day) % labelEvery === 0;
    const x = Math.min(middle, width - labelWidth / 3);
    return [parts, isLabelled && tag('text')({ x, y: height - 6, 'text-anchor': 'middle' }, date)];
  });

  return tag('svg')({ class: 'day-chart', width, height, role: 'img', 'aria-label': label }, grid, bars);
}
