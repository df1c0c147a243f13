/** Draws a small graph with a force-directed layout. */
import { forceLink, forceManyBody, forceSimulation, type SimulationNodeDatum } from 'd3-force';
import { h } from 'preact';
import { printableLine } from '../../../protocol/formatting/printable.ts';
import { MeshView } from '../../widgets/index.ts';
import { shortly } from './format.ts';

export interface DrawnGraph {
  readonly title: string;
  readonly nodes: readonly { readonly name: string; readonly isMarked: boolean }[];
  /** Pairs of positions in `nodes`. */
  readonly edges: readonly (readonly [number, number])[];
  readonly width: number;
  readonly onChoose: (at: number) => void;
}

export function drawGraph({ title, nodes, edges, width, onChoose }: DrawnGraph) {
  const spots = nodes.map((): SimulationNodeDatum => ({}));
  forceSimulation(spots)
    .force('links', forceLink(edges.map(([source, target]) => ({ source, target }))))
    .force('apart', forceManyBody())
    .stop()
    .tick(150);
  const height = Math.min(460, 90 + 30 * nodes.length);
  function scale(axis: 'x' | 'y', at: number, size: number, margin: number): number {
    const all = spots.map((spot) => spot[axis]!);
    return (
      margin +
      ((size - 2 * margin) * (all[at]! - Math.min(...all))) / (Math.max(...all) - Math.min(...all) || 1)
    );
  }
  const dots = nodes.map(({ name, isMarked }, at) => ({
    x: scale('x', at, width, 90),
    y: scale('y', at, height, 30),
    name,
    label: shortly(printableLine(name), 28),
    shade: Number(isMarked),
    isDown: false,
  }));
  const frame = { width, height, radius: 9 };
  return h(MeshView, {
    dots,
    edges,
    passes: [],
    chosen: undefined,
    onChoose: (at = 0) => onChoose(at),
    frame,
    title,
  });
}
