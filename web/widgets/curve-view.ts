/** A chart of one metric over time, with its value at the selected moment. */

import { h } from 'preact';
import { useMemo } from 'preact/hooks';
import { scaleOf } from '../../analysis/chart.ts';

interface CurveViewProps {
  readonly name: string;
  /** Oldest first, at least one. */
  readonly points: readonly { readonly atMs: number; readonly value: number }[];
  readonly lengthMs: number;
  readonly atMs: number;
  format(value: number): string;
}

export function CurveView({ name, points, lengthMs, atMs, format }: CurveViewProps) {
  const { low, high, line } = useMemo(() => {
    const values = points.map(({ value }) => value);
    const low = Math.min(0, ...values);
    const high = Math.max(0, ...values);
    const x = scaleOf({ min: 0, max: lengthMs }, 0, 100);
    const y = scaleOf({ min: low, max: high > low ? high : 1 }, 100, 0);
    const line = points.map((point) => `${x(point.atMs)},${y(point.value)}`);
    return { low, high, line: line.join(' ') };
  }, [points, lengthMs]);
  const now = points.findLast((point) => point.atMs <= atMs);
  return h(
    'figure',
    { class: 'curve' },
    h(
      'figcaption',
      null,
      `${name} `,
      h('b', null, now === undefined ? '–' : format(now.value)),
      h('small', null, `${format(low)} to ${format(high)}`),
    ),
    h(
      'svg',
      {
        viewBox: '0 -4 100 108',
        preserveAspectRatio: 'none',
        role: 'img',
        'aria-label': `${name} over time`,
      },
      h('polyline', { points: line }),
      h('path', { d: `M${(100 * atMs) / lengthMs} -4v108` }),
    ),
  );
}
