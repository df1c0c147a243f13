/** Agents as dots, their connections as lines, and messages that pass between them. */
import { h } from 'preact';

/** A position. Both coordinates run from 0 to 1. */
interface Spot {
  readonly x: number;
  readonly y: number;
}

export interface Dot extends Spot {
  readonly name: string;
  /** The dot's colour value from 0 to 1; `undefined` draws it white. */
  readonly shade: number | undefined;
  readonly isDown: boolean;
  readonly isSquare?: boolean;
  /** What is wrong with its machine, such as `frozen`. */
  readonly fault?: string | undefined;
  /** Stands below it, unless the dots are crowded. */
  readonly label?: string | undefined;
}

/** A box around dots, such as the agents of one node. In pixels. */
export interface DotGroup extends Spot {
  readonly width: number;
  readonly height: number;
  readonly name: string;
  readonly note: string;
  readonly isDown: boolean;
  readonly href: string;
}

interface MeshViewProps {
  readonly dots: readonly Dot[];
  readonly edges: readonly (readonly [number, number])[];
  /** Messages in flight. `share` is the part of the way that each has travelled. */
  readonly passes: readonly { readonly from: number; readonly to: number; readonly share: number }[];
  /** The size of the picture and of a dot. If set, positions are in pixels. */
  readonly frame?: { readonly width: number; readonly height: number; readonly radius: number };
  readonly groups?: readonly DotGroup[];
  readonly title?: string;
  readonly chosen: number | undefined;
  onChoose(dot: number | undefined): void;
}

const size = 560;
const margin = 40;
/** The most dots that fit on a circle, and the most that get name labels. */
const circleMax = 150;
const namedMax = 50;
const goldenAngle = Math.PI * (3 - Math.sqrt(5));

export function MeshView({ dots, edges, passes, chosen, onChoose, frame, groups, title }: MeshViewProps) {
  let usualRadius = 8;
  if (dots.length <= namedMax) usualRadius = 16;
  else if (dots.length <= circleMax) usualRadius = 800 / dots.length;

  const radius = frame?.radius ?? usualRadius;
  const spots = frame ? dots : dots.map(({ x, y }) => ({ x: Math.round(x * size), y: Math.round(y * size) }));
  const way = (from: number, to: number) =>
    `M${spots[from]!.x} ${spots[from]!.y}L${spots[to]!.x} ${spots[to]!.y}`;
  const drawPass = ({ from, to, share }: MeshViewProps['passes'][number]) => {
    const a = spots[from];
    const b = spots[to];
    if (a === undefined || b === undefined) return null;
    const at = { cx: a.x + (b.x - a.x) * share, cy: a.y + (b.y - a.y) * share };
    return h('g', { class: 'pass' }, h('path', { d: way(from, to) }), h('circle', { ...at, r: 3.5 }));
  };
  const hasLabels = frame !== undefined || dots.length <= namedMax;
  const drawDot = ({ name, shade, isDown, fault, label, isSquare }: Dot, i: number) =>
    h(
      'g',
      {
        class: `dot${isDown ? ' down' : ''}${fault ? ' faulty' : ''}${i === chosen ? ' chosen' : ''}`,
        transform: `translate(${spots[i]!.x} ${spots[i]!.y})`,
        onClick: () => onChoose(i === chosen ? undefined : i),
      },
      h('title', null, [name, !frame && label, fault ?? (isDown && 'down')].filter(Boolean).join(', ')),
      isSquare
        ? h('rect', {
            x: -radius,
            y: -radius,
            width: 2 * radius,
            height: 2 * radius,
            rx: 3,
            fill: colourOf(shade),
          })
        : h('circle', {
            r: radius,
            fill: colourOf(shade),
          }),
      hasLabels && label && h('text', { class: 'label', y: radius + 14 }, label),
      hasLabels && fault && h('text', { class: 'label failed', y: -radius - 6 }, fault),
      !frame &&
        dots.length <= namedMax &&
        h('text', { y: 4, fill: (shade ?? 0) > 0.55 ? '#fff' : '#111' }, name),
    );
  const viewBox = frame
    ? `0 0 ${frame.width} ${frame.height}`
    : `${-margin} ${-margin} ${size + 2 * margin} ${size + 2 * margin}`;
  return h(
    'svg',
    {
      class: 'mesh',
      viewBox,
      role: groups ? 'group' : 'img',
      'aria-label': title ?? 'Agents and their messages',
    },
    groups?.map(drawGroup),
    h('path', {
      class: 'edges',
      d: edges.map(([a, b]) => (groups?.length ? arc(spots[a]!, spots[b]!) : way(a, b))).join(''),
    }),
    passes.map(drawPass),
    frame && dots.length > circleMax ? drawCrowd(dots, radius, onChoose) : dots.map(drawDot),
  );
}

/** Between dots that stand in rows, a straight line would run through the others. */
function arc(a: Spot, b: Spot): string {
  const sag = Math.min(50, Math.abs(a.x - b.x) / 3);
  return `M${a.x} ${a.y}Q${(a.x + b.x) / 2 + Math.min(50, Math.abs(a.y - b.y) / 3)} ${(a.y + b.y) / 2 - sag} ${b.x} ${b.y}`;
}

function colourOf(shade: number | undefined): string {
  return shade === undefined
    ? '#fff'
    : `color-mix(in oklab, var(--high) ${Math.round(shade * 100)}%, var(--low))`;
}

function drawGroup({ x, y, width, height, name, note, isDown, href }: DotGroup) {
  return h(
    'a',
    { class: `group${isDown ? ' down' : ''}`, href },
    h('rect', { x, y, width, height, rx: 10 }),
    h('text', { x: x + 12, y: y + 21, class: 'name' }, name),
    h('text', { x: x + 12, y: y + 37 }, note),
  );
}

/** One path for all dots of a colour: hundreds of elements would take a frame's time. */
function drawCrowd(dots: readonly Dot[], radius: number, onChoose: (dot: number) => void) {
  function onClick({ offsetX, offsetY }: MouseEvent): void {
    const at = dots.findIndex(({ x, y }) => Math.hypot(x - offsetX, y - offsetY) <= radius + 1);
    if (at >= 0) onChoose(at);
  }
  const alike = Map.groupBy(dots, ({ isDown, shade = 0 }) =>
    isDown ? 'var(--bad)' : colourOf(Math.ceil(shade * 4) / 4),
  );
  return [...alike].map(([stroke, some]) =>
    h('path', {
      class: 'crowd',
      onClick,
      stroke,
      'stroke-width': 2 * radius,
      d: some.map(({ x, y }) => `M${x} ${y}h0`).join(''),
    }),
  );
}

/** Lays out dots in a grid if `columnCount` is given. Otherwise few dots form a circle, and many a spiral. */
export function layOutDots(count: number, columnCount?: number): readonly Spot[] {
  return Array.from({ length: count }, (_, i) => {
    if (columnCount !== undefined) {
      const side = Math.max(columnCount, Math.ceil(count / columnCount));
      return { x: ((i % columnCount) + 0.5) / side, y: (Math.floor(i / columnCount) + 0.5) / side };
    }
    const isCircle = count <= circleMax;
    const angle = isCircle ? (2 * Math.PI * i) / count : i * goldenAngle;
    const reach = isCircle ? 1 : Math.sqrt((i + 0.5) / count);
    return { x: (1 + reach * Math.sin(angle)) / 2, y: (1 - reach * Math.cos(angle)) / 2 };
  });
}
