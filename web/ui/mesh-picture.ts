/** Nodes as boxes with their agents. Places follow from names, so nothing moves while the mesh stays the same. */
import { h } from 'preact';
import { compareText } from '../../protocol/bytes.ts';
import { printableLine } from '../../protocol/formatting/printable.ts';
import type { ShownAgents, ShownNode } from '../../server/web-api/browser/api-types.ts';
import { type Dot, type DotGroup, MeshView } from '../widgets/index.ts';
import { counted, shortly } from './parts/format.ts';
import { para, small, span } from './parts/tags.ts';

/** Above these counts, agent names are omitted, and each node is drawn as one dot. */
const namedMax = 60;
const boxesMax = 24;
const gap = 12;
const headHeight = 46;

interface Layout {
  readonly dots: readonly (Dot & { readonly to: string })[];
  readonly groups: readonly DotGroup[];
  readonly height: number;
  readonly radius: number;
  /** The dot of each agent, by its place in the list. */
  readonly dotOf: ReadonlyMap<number, number>;
}

export function drawMesh(nodes: readonly ShownNode[], { agents, talk }: ShownAgents, width: number) {
  const { dots, groups, height, radius, dotOf } = (nodes.length > boxesMax ? layOutNodes : layOutBoxes)(
    nodes,
    agents,
    width,
  );
  const edges = talk
    .filter((pair) => pair.every((at) => dotOf.has(at)))
    .map(([a, b]) => [dotOf.get(a)!, dotOf.get(b)!] as const);
  const onChoose = (dot: number | undefined) => dot !== undefined && location.assign(`#/${dots[dot]!.to}`);
  return [
    h(MeshView, {
      dots,
      groups,
      edges,
      passes: [],
      chosen: undefined,
      onChoose,
      frame: { width, height, radius },
    }),
    para(
      '',
      small(
        `Each dot is ${groups.length === 0 ? 'a node' : 'a replica of an agent, with or without skills'}: idle`,
        span('shades'),
        'busy. ',
        dots.length <= namedMax && dots.some(({ isSquare }) => isSquare) && 'Square: a person. ',
        dots.some(({ isDown }) => isDown) && 'Hollow or red: offline. ',
        edges.length > 0 && 'Lines connect agents that recently exchanged messages, as seen by this node.',
      ),
    ),
  ];
}

function layOutBoxes(nodes: readonly ShownNode[], agents: ShownAgents['agents'], width: number): Layout {
  const down = new Set(nodes.filter(({ isUp }) => !isUp).map(({ did }) => did));
  const shown = agents
    .map((agent, at) => ({ ...agent, at }))
    .filter(({ isClient, load, skills, node }) => {
      const isWorker = load !== undefined || skills.length > 0 || down.has(node);
      return !isClient && isWorker;
    })
    .filter(({ isPerson, skills }) => !isPerson || skills.length > 0)
    .sort((a, b) => compareText(a.name, b.name));
  const byNode = Map.groupBy(shown, ({ node }) => node);
  const isNamed = shown.length <= namedMax;
  const side = shown.length > 2_000 ? 7 : 15;
  const cell = isNamed
    ? { width: 92, height: 46, radius: 9 }
    : { width: side, height: side, radius: side / 3 };
  const columnCount = Math.max(1, Math.min(nodes.length, Math.floor(width / (isNamed ? 300 : 200))));
  const boxWidth = (width - 2 - gap * (columnCount - 1)) / columnCount;
  const perRow = Math.max(1, Math.floor((boxWidth - gap) / cell.width));
  const dots = [] as Layout['dots'][number][];
  const groups = [] as DotGroup[];
  const dotOf = new Map<number, number>();
  let y = 1;
  for (let first = 0; first < nodes.length; first += columnCount) {
    const row = nodes
      .slice(first, first + columnCount)
      .map((node) => ({ ...node, own: byNode.get(node.did) ?? [] }));
    const height =
      headHeight + 6 + cell.height * Math.max(...row.map(({ own }) => Math.ceil(own.length / perRow)));
    for (const [column, { did, name, isUp, isSuspect, isHere, own }] of row.entries()) {
      const x = 1 + column * (boxWidth + gap);
      const note = [
        !isUp && 'unreachable',
        isUp && isSuspect && 'suspected: it does not answer',
        isHere && 'this node',
        agents.length > 0 && counted(own.length, 'replica'),
      ]
        .filter(Boolean)
        .join(' · ');
      groups.push({
        x,
        y,
        width: boxWidth,
        height,
        name: shortly(printableLine(name), 20),
        note,
        isDown: !isUp || isSuspect === true,
        href: `#/agents?node=${did}`,
      });
      for (const [place, agent] of own.entries()) {
        dotOf.set(agent.at, dots.length);
        dots.push({
          x: Math.round(x + gap / 2 + (((place % perRow) + 0.5) * (boxWidth - gap)) / perRow),
          y: y + headHeight + Math.floor(place / perRow) * cell.height + cell.radius + 2,
          name: agent.name,
          label: isNamed ? shortly(printableLine(agent.name), 15) : undefined,
          shade: agent.load,
          isSquare: agent.isPerson,
          isDown: agent.load === undefined,
          to: `agents/${agent.did}`,
        });
      }
    }
    y += height + gap;
  }
  return { dots, groups, dotOf, height: y - gap + 1, radius: cell.radius };
}

function layOutNodes(nodes: readonly ShownNode[], agents: ShownAgents['agents'], width: number): Layout {
  const side = 22;
  const perRow = Math.floor(width / side);
  const byNode = Map.groupBy(agents, ({ node }) => node);
  const places = new Map(nodes.map(({ did }, at) => [did, at]));
  const dots = nodes.map(({ did, name, isUp, isSuspect }, at) => ({
    x: ((at % perRow) + 0.5) * side,
    y: (Math.floor(at / perRow) + 0.5) * side,
    name,
    shade: isUp ? Math.max(0, ...(byNode.get(did) ?? []).map(({ load = 0 }) => load)) : undefined,
    isDown: !isUp || isSuspect === true,
    to: `agents?node=${did}`,
  }));
  const dotOf = new Map(
    agents.flatMap(({ node }, at) => (places.has(node) ? [[at, places.get(node)!] as const] : [])),
  );
  return { dots, groups: [], dotOf, height: Math.ceil(nodes.length / perRow) * side, radius: 7 };
}
