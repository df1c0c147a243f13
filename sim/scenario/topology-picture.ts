/** Draws the communication graph as SVG, with agents on a circle or on rings. Line width shows traffic. */

import { extent } from 'd3-array';
import { forceLink, forceManyBody, forceSimulation, forceX, forceY } from 'd3-force';
import { escapeHtml, scaleOf } from '../../analysis/chart.ts';
import { colours } from '../../analysis/plot.ts';
import type { AgentGraph, Topology, TopologyNode } from './model.ts';

const size = 480;
const radius = 190;

/** Draws the graph of `context.neighbours()` with a force-directed layout, which is deterministic. */
export function drawAgentGraph({ drawnAgents, drawnEdges }: AgentGraph): string {
  const names = drawnAgents.split(' ');
  const pairs =
    drawnEdges.match(/\S+/g)?.map((edge) => edge.split('-').map((name) => names.indexOf(name))) ?? [];
  const spots = names.map((_, at) => ({
    x: Math.cos((2 * Math.PI * at) / names.length) * radius,
    y: Math.sin((2 * Math.PI * at) / names.length) * radius,
  }));
  forceSimulation(spots)
    .force('edges', forceLink(pairs.map(([source = 0, target = 0]) => ({ source, target }))))
    .force('spread', forceManyBody())
    .force('x', forceX().strength(0.02))
    .force('y', forceY().strength(0.02))
    .stop()
    .tick(200);
  const [min = 0, max = 0] = extent(spots.flatMap(({ x, y }) => [x, y]));
  const toPixel = scaleOf({ min, max }, 20, size - 20);
  const nodes = names.map((name) => ({ name: `a${name}`, kind: 'agent' }));
  const topology = {
    about: 'The graph of the agents',
    nodes,
    edges: pairs.map(([a = 0, b = 0]) => [a, b, 0] as const),
  };
  return drawTopology(
    topology,
    spots.map(({ x, y }) => ({ x: toPixel(x).toFixed(1), y: toPixel(y).toFixed(1) })),
  );
}

export function drawTopology({ about, nodes, edges }: Topology, places = placeAll(nodes)): string {
  const kinds = [...new Set(nodes.map(({ kind }) => kind))];
  const most = Math.max(1, ...edges.map(([, , weight]) => weight));
  const lines = edges.map(([a, b, weight]) => {
    const from = places[a]!;
    const to = places[b]!;
    const width = (0.8 + 2.2 * Math.sqrt(weight / most)).toFixed(2);
    return `<line x1="${from.x}" y1="${from.y}" x2="${to.x}" y2="${to.y}" stroke-width="${width}"/>`;
  });
  const nodeRadius = nodes.length > 30 ? 6 : 14;
  const dots = nodes.map(({ name, kind, note }, i) => {
    const { x, y } = places[i]!;
    const label =
      nodes.length > 30
        ? ''
        : `<text x="${x}" y="${(Number(y) + 4).toFixed(1)}" text-anchor="middle" class="on">${escapeHtml(name)}</text>`;
    return `<circle cx="${x}" cy="${y}" r="${nodeRadius}" fill="${colourOf(kinds.indexOf(kind))}"><title>${escapeHtml(`${name}: ${note === undefined ? kind : `${kind}: ${note}`}`)}</title></circle>${label}`;
  });
  const legend = kinds.map(
    (kind, i) =>
      `<span><svg class="key" viewBox="0 0 26 12" aria-hidden="true"><circle cx="13" cy="6" r="6" fill="${colourOf(i)}"/></svg> ${escapeHtml(kind)}</span>`,
  );
  return [
    `<svg class="topology" viewBox="0 0 ${size} ${size}" role="img" aria-label="${escapeHtml(about)}">`,
    `<g stroke="#8899aa" stroke-opacity="0.55">${lines.join('')}</g>`,
    ...dots,
    '</svg>',
    `<p class="keys">${legend.join(' ')}</p>`,
    ...formatNotes(nodes),
  ].join('\n');
}

/** Lists the nodes' notes as text, because touch screens cannot show tooltips. */
function formatNotes(nodes: readonly TopologyNode[]): readonly string[] {
  const noted = nodes.filter(({ note }) => note !== undefined);
  if (noted.length === 0) return [];
  const items = noted.map(({ name, note }) => `<li>${escapeHtml(`${name}: ${note}`)}</li>`);
  return [`<details><summary>Agents by node</summary><ul>${items.join('')}</ul></details>`];
}

interface Place {
  readonly x: string;
  readonly y: string;
}

/** Positions the nodes on their rings, in list order. */
function placeAll(nodes: readonly TopologyNode[]): readonly Place[] {
  const outermost = Math.max(1, ...nodes.map(({ ring }) => ring ?? 1));
  const counts = new Map<number, number>();
  for (const { ring = 1 } of nodes) counts.set(ring, (counts.get(ring) ?? 0) + 1);
  const placed = new Map<number, number>();
  return nodes.map(({ ring = 1 }) => {
    const index = placed.get(ring) ?? 0;
    placed.set(ring, index + 1);
    return placeOf(index / counts.get(ring)!, (radius * ring) / outermost);
  });
}

function placeOf(turn: number, distance: number): Place {
  const angle = 2 * Math.PI * turn - Math.PI / 2;
  return {
    x: (size / 2 + distance * Math.cos(angle)).toFixed(1),
    y: (size / 2 + distance * Math.sin(angle)).toFixed(1),
  };
}

function colourOf(index: number): string {
  return colours[index % colours.length]!;
}
