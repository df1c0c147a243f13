/** The pictures of a search: its best score over time, the family tree of its attempts, and a tour. */
import { extent } from 'd3-array';
import { scaleLinear } from 'd3-scale';
import type { ComponentChildren } from 'preact';
import type { ShownSwarm } from '../../../server/web-api/swarms.ts';
import { durationText, shortly } from '../parts/format.ts';
import { tag } from '../parts/tags.ts';

const path = tag('path');
const circle = tag('circle');
const height = 250;
const laneHeight = 40;
const colours: Readonly<Record<string, string>> = {
  verified: 'good',
  local: 'good',
  false: 'bad',
  invalid: 'bad',
  failed: 'warn',
};

export const scoreText = (score: number | undefined) =>
  score?.toLocaleString('en', { maximumSignificantDigits: 6 }) ?? '';

const picture = (title: string, width: number, height: number, ...children: ComponentChildren[]) =>
  tag('svg')(
    {
      role: 'img',
      'aria-label': title,
      viewBox: `0 0 ${width} ${height}`,
      style: { width: '100%' },
      fill: 'none',
    },
    ...children,
  );
const label = (x: number, y: number, words: string, anchor = 'end', colour = 'quiet') =>
  tag('text')({ x, y, dy: 4, 'text-anchor': anchor, 'font-size': 12, fill: `var(--${colour})` }, words);
const rangeOf = (values: readonly number[]) => extent(values) as [number, number];
const timeScale = ({ start, attempts }: ShownSwarm, left: number, width: number) =>
  scaleLinear([start.at, Math.max(start.at + 1_000, attempts.at(-1)!.at)], [left, width - 10]).clamp(true);

export function drawScores(swarm: ShownSwarm, width: number) {
  const left = 64;
  const x = timeScale(swarm, left, width);
  const y = scaleLinear(rangeOf(swarm.records.map(({ score }) => score)), [height - 28, 10]).nice(4);
  const steps = swarm.records.map(({ at, score }, index) =>
    index === 0 ? `M${left} ${y(score)}` : `H${x(at)}V${y(score)}`,
  );
  return picture(
    'The best score over time',
    width,
    height,
    y
      .ticks(4)
      .map((tick) => [
        path({ d: `M${left} ${y(tick)}H${width - 10}`, stroke: 'var(--line)' }),
        label(left - 8, y(tick), scoreText(tick)),
      ]),
    path({ d: `${steps.join('')}H${width - 10}`, stroke: 'var(--good)', 'stroke-width': 2.5 }),
    label(left, height - 10, 'start', 'start'),
    label(width - 10, height - 10, durationText(x.domain()[1]! - swarm.start.at)),
  );
}

export function drawFamily(
  swarm: ShownSwarm,
  width: number,
  nameOf: (node: string) => string,
  onChoose: (id: string) => void,
) {
  const left = 110;
  const x = timeScale(swarm, left, width);
  const nodes = swarm.nodes.toSorted((a, b) => nameOf(a.node).localeCompare(nameOf(b.node)));
  const laneOf = (node: string) =>
    (nodes.findIndex((candidate) => candidate.node === node) + 0.5) * laneHeight;
  // The offset separates the attempts that one machine makes at the same time.
  const places = new Map(
    swarm.attempts.map(({ id, at, node }) => [
      id,
      [x(at), laneOf(node) + (Number.parseInt(id.slice(0, 4), 36) % 23) - 11] as const,
    ]),
  );
  const edges = (isInBest: boolean) =>
    swarm.attempts
      .filter((attempt) => attempt.isInBest === isInBest)
      .flatMap(({ id, parents }) =>
        parents
          .filter((parent) => places.has(parent))
          .map((parent) => `M${places.get(parent)}L${places.get(id)}`),
      )
      .join('');
  return picture(
    'The attempts over time, by machine, each linked to its parents',
    width,
    nodes.length * laneHeight,
    nodes.map(({ node, isLost }) => [
      path({
        d: `M${left - 8} ${laneOf(node)}H${width}`,
        stroke: 'var(--ground)',
        'stroke-width': laneHeight - 6,
      }),
      label(
        left - 14,
        laneOf(node),
        isLost ? `${shortly(nameOf(node), 8)} (lost)` : shortly(nameOf(node), 14),
        'end',
        isLost ? 'bad' : 'ink',
      ),
    ]),
    path({ d: edges(false), stroke: 'var(--line)' }),
    path({ d: edges(true), stroke: 'var(--brand)', opacity: 0.4 }),
    swarm.attempts.map(({ id, status, idea, score }) => {
      const [cx, cy] = places.get(id)!;
      const look = {
        r: status in colours ? 4.5 : 2.5,
        fill: `var(--${colours[status] ?? 'quiet'})`,
        stroke: id === swarm.chosen.id ? 'var(--ink)' : 'transparent',
      };
      return circle(
        { key: id, cx, cy, ...look, 'stroke-width': 3, cursor: 'pointer', onClick: () => onChoose(id) },
        tag('title')({}, `${idea}: ${scoreText(score)} (${status})`),
      );
    }),
  );
}

export function drawTour(tour: NonNullable<ShownSwarm['tour']>, width: number) {
  const [left, right] = rangeOf(tour.map(([x]) => x));
  const [top, bottom] = rangeOf(tour.map(([, y]) => y));
  const scaleX = (width - 10) / (right - left || 1);
  const scaleY = (height - 10) / (bottom - top || 1);
  const scale = Math.min(scaleX, scaleY);
  const middleX = (left + right) / 2;
  const middleY = (top + bottom) / 2;
  const points = tour.map(
    ([x, y]) => `${width / 2 + (x - middleX) * scale} ${height / 2 + (y - middleY) * scale}`,
  );
  return picture(
    'The tour',
    width,
    height,
    path({
      d: `M${points.join('L')}Z`,
      stroke: 'var(--brand)',
      fill: 'var(--brand)',
      'fill-opacity': 0.12,
      'stroke-linejoin': 'round',
    }),
    path({
      d: `M${points.join('h0M')}h0`,
      stroke: 'var(--ink)',
      'stroke-width': 2.5,
      'stroke-linecap': 'round',
    }),
  );
}
