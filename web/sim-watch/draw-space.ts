/** Draws one frame of a stepped model on a canvas: the fields as translucent layers, and the agents on top. */
import type { FilmField, FilmHead } from '../../sim/watch/film.ts';

export interface SpacePicture {
  readonly space: NonNullable<FilmHead['space']>;
  /** The first is on top. */
  readonly fields: readonly { readonly field: FilmField; readonly colour: string }[];
  /** As in a frame. Empty to draw no agents. */
  readonly positions: string;
  /** Each agent's value from 0 to 1. */
  readonly shades: readonly (number | undefined)[];
  /** The agents' kinds, encoded as in a frame. If set, the kinds colour the agents instead of `shades`. */
  readonly kinds?: string | undefined;
  /** Pairs of positions in the list of agents. */
  readonly edges: FilmHead['edges'];
  /** The position in that list of the agent that gets a ring. */
  readonly chosen: number;
}

/** The colours of the lowest and the highest value of agents, and those of fields (Okabe and Ito 2008). */
export const agentColours = ['#14216b', '#e8490f'] as const;
export const fieldColours = ['#009e73', '#56b4e9', '#cc79a7', '#e69f00', '#777777', '#f0e442'];

const kindColours = [...agentColours, '#f0e442', '#a01a9c', '#00b7eb', '#7a4a12', '#ff9ecb', '#000000'];
export const colourOfKind = (kind: number) => kindColours[kind] ?? `hsl(${kind * 137.5} 70% 45%)`;

const shadeCount = 16;

const decode = (text: string) => Uint8Array.from(atob(text), (letter) => letter.charCodeAt(0));

export function drawSpace(
  canvas: HTMLCanvasElement,
  { space, fields, positions, shades, kinds, edges, chosen }: SpacePicture,
): void {
  const { width, height } = canvas;
  const pen = canvas.getContext('2d')!;
  pen.setTransform(1, 0, 0, -1, 0, height);
  pen.clearRect(0, 0, width, height);
  pen.imageSmoothingEnabled = !space.isGrid;
  for (const { field, colour } of fields.toReversed()) {
    pen.drawImage(drawField(field, colour), 0, 0, width, height);
  }
  const { spots, radius } = placeAgents(canvas, space, positions);
  pen.beginPath();
  for (const [from, to] of edges.map((ends) => ends.map((end) => spots[end]))) {
    if (from === undefined || to === undefined) continue;
    pen.moveTo(from.x, from.y);
    pen.lineTo(to.x, to.y);
  }
  Object.assign(pen, { strokeStyle: '#bbb', lineWidth: 1.5 }).stroke();
  const kindOf = kinds === undefined ? undefined : decode(kinds);
  const stepOf = (agent: number) => shades[agent] && Math.round(shades[agent] * shadeCount);

  // Agents of one colour share a path. A colour's number is the agent's kind, or else a step of the scale.
  const paths = new Map<number | undefined, Path2D>();
  for (const [agent, { x, y }] of spots.entries()) {
    const colour = kindOf?.[agent] ?? stepOf(agent);
    const path = paths.get(colour) ?? new Path2D();
    paths.set(colour, path);
    path.moveTo(x + radius, y);
    path.arc(x, y, radius, 0, 2 * Math.PI);
  }
  for (const [colour, path] of [...paths].sort(([a = -1], [b = -1]) => a - b)) {
    const [low, high] = agentColours;
    if (colour === undefined) pen.fillStyle = '#444';
    else if (kindOf) pen.fillStyle = colourOfKind(colour);
    else pen.fillStyle = `color-mix(in oklab, ${high} ${(100 * colour) / shadeCount}%, ${low})`;
    pen.fill(path);
  }
  const spot = spots[chosen];
  if (spot === undefined) return;
  pen.beginPath();
  pen.arc(spot.x, spot.y, radius + 6, 0, 2 * Math.PI);
  Object.assign(pen, { strokeStyle: '#000', lineWidth: 3 }).stroke();
}

/** The position in the list of the agent nearest to a click, or -1 if there is no agent. */
export function findClicked(event: MouseEvent, space: SpacePicture['space'], positions: string): number {
  const canvas = event.currentTarget as HTMLCanvasElement;
  const x = (event.offsetX / canvas.clientWidth) * canvas.width;
  const y = (1 - event.offsetY / canvas.clientHeight) * canvas.height;
  const distances = placeAgents(canvas, space, positions).spots.map((spot) =>
    Math.hypot(spot.x - x, spot.y - y),
  );
  return distances.indexOf(Math.min(...distances));
}

/** In pixels, from the bottom left. */
function placeAgents({ width, height }: HTMLCanvasElement, space: SpacePicture['space'], positions: string) {
  const view = new DataView(decode(positions).buffer);
  const count = view.byteLength / 4;
  const spacing = Math.sqrt((width * height) / count);
  const cell = space.isGrid ? width / space.width : Number.POSITIVE_INFINITY;
  const radius = Math.max(1.5, Math.min(0.42 * cell, (space.isGrid ? 0.4 : 0.16) * spacing, 10));
  // Agents in a large cell are spread over it, so that they do not hide each other.
  const spread = space.isGrid ? Math.max(0, cell - 2.4 * radius) : 0;
  const spots = Array.from({ length: count }, (_, agent) => {
    const shareX = view.getUint16(4 * agent) / 0xffff;
    const shareY = view.getUint16(4 * agent + 2) / 0xffff;
    const jitterX = ((agent * 0.754877) % 1) - 0.5;
    const jitterY = ((agent * 0.56984) % 1) - 0.5;
    return { x: shareX * width + spread * jitterX, y: shareY * height + spread * jitterY };
  });
  return { spots, radius };
}

function drawField({ columns, shades }: FilmField, colour: string): OffscreenCanvas {
  const cells = decode(shades);
  const image = new ImageData(columns, cells.length / columns);
  for (let cell = 0; cell < cells.length; cell++) image.data[4 * cell + 3] = 0.85 * cells[cell]!;
  const layer = new OffscreenCanvas(image.width, image.height);
  const pen = layer.getContext('2d')!;
  pen.putImageData(image, 0, 0);
  pen.globalCompositeOperation = 'source-in';
  pen.fillStyle = colour;
  pen.fillRect(0, 0, image.width, image.height);
  return layer;
}
