/** Agents as dots, their connections as lines, and messages that pass between them. */
import { h } from 'preact';

/** Both from 0 to 1. */
interface Spot {
  readonly x: number;
  readonly y: number;
}

interface Dot extends Spot {
  readonly name: string;
  /** Its colour, from 0 to 1; `undefined` for a white one. */
  readonly shade: number | undefined;
  readonly isDown: boolean;
}

interface MeshViewProps {
  readonly dots: readonly Dot[];
  readonly edges: readonly (readonly [number, number])[];
  /** `share` of its way lies behind the message. */
  readonly passes: readonly { readonly from: number; readonly to: number; readonly share: number }[];
  readonly chosen: number | undefined;
  onChoose(dot: number | undefined): void;
}

const size = 560;
const margin = 20;
/** Dots that have room on a circle, and that have room for their names. */
const circleMax = 150;
const namedMax = 50;
const goldenAngle = Math.PI * (3 - Math.sqrt(5));

export function MeshView({ dots, edges, passes, chosen, onChoose }: MeshViewProps) {
  const radius = dots.length <= namedMax ? 16 : dots.length <= circleMax ? 800 / dots.length : 8;
  const spots = dots.map(({ x, y }) => ({ x: Math.round(x * size), y: Math.round(y * size) }));
  const way = (from: number, to: number) =>
    `M${spots[from]!.x} ${spots[from]!.y}L${spots[to]!.x} ${spots[to]!.y}`;
  const drawPass = ({ from, to, share }: MeshViewProps['passes'][number]) => {
    const [a, b] = [spots[from], spots[to]];
    if (a === undefined || b === undefined) return null;
    const at = { cx: a.x + (b.x - a.x) * share, cy: a.y + (b.y - a.y) * share };
    return h('g', { class: 'pass' }, h('path', { d: way(from, to) }), h('circle', { ...at, r: 3.5 }));
  };
  const drawDot = ({ name, shade, isDown }: Dot, i: number) =>
    h(
      'g',
      {
        class: `dot${isDown ? ' down' : ''}${i === chosen ? ' chosen' : ''}`,
        transform: `translate(${spots[i]!.x} ${spots[i]!.y})`,
        onClick: () => onChoose(i === chosen ? undefined : i),
      },
      h('title', null, isDown ? `${name}, down` : name),
      h('circle', {
        r: radius,
        fill:
          shade === undefined
            ? '#fff'
            : `color-mix(in oklab, var(--high) ${Math.round(shade * 100)}%, var(--low))`,
      }),
      dots.length <= namedMax && h('text', { y: 4, fill: (shade ?? 0) > 0.55 ? '#fff' : '#111' }, name),
    );
  const viewBox = `${-margin} ${-margin} ${size + 2 * margin} ${size + 2 * margin}`;
  return h(
    'svg',
    { class: 'mesh', viewBox, role: 'img', 'aria-label': 'Agents and their messages' },
    h('path', { class: 'edges', d: edges.map(([a, b]) => way(a, b)).join('') }),
    passes.map(drawPass),
    dots.map(drawDot),
  );
}

/** In rows when `columnCount` is given; else few on a circle, and many as the seeds of a sunflower. */
export function layOutDots(count: number, columnCount?: number): readonly Spot[] {
  return Array.from({ length: count }, (_, i) => {
    if (columnCount !== undefined) {
      const side = Math.max(columnCount, Math.ceil(count / columnCount));
      return { x: ((i % columnCount) + 0.5) / side, y: (Math.floor(i / columnCount) + 0.5) / side };
    }
    const [angle, reach] =
      count <= circleMax ? [(2 * Math.PI * i) / count, 1] : [i * goldenAngle, Math.sqrt((i + 0.5) / count)];
    return { x: (1 + reach * Math.sin(angle)) / 2, y: (1 - reach * Math.cos(angle)) / 2 };
  });
}
