/** A real node's start, memory and queries with large knowledge graphs, against an empty node and the smallest graph. */
import { mkdtempSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { medianOf } from '../../../analysis/statistics.ts';
import { killSpawnedNodes, type NodeProcess, spawnNode } from '../../../node/local/spawn-node.ts';
import type { SpaceId } from '../../../protocol/brand.ts';
import { startNode } from '../../../server/index.ts';
import {
  atLeast,
  atMost,
  type BenchReport,
  cpuSeconds,
  describeMachine,
  readCpuMs,
  round,
} from '../report.ts';
import { mesh, space } from './graph-workload.ts';
import { serialOf, thingOf, writeLargeLog } from './write-large-log.ts';

export interface LargeGraphsOptions {
  /** The numbers of claims. The goals apply to the second. */
  readonly counts: readonly number[];
  readonly roundCount?: number;
  readonly progress?: ((line: string) => void) | undefined;
}

interface Graph {
  readonly data: string;
  readonly count: number;
  readonly idOf: (n: number) => string;
}

interface Question {
  readonly what: string;
  readonly filter?: object;
  readonly text?: string;
  readonly limit?: number;
}

type Figures = Record<string, number>;

const queryCount = 40;
const mb = 1e6;

const queries: Readonly<Record<string, (graph: Graph, n: number) => Question>> = {
  search: (_, n) => ({
    what: 'graph',
    text: `Is anything wrong with the ${thingOf(n)} ${serialOf(n)}?`,
    limit: 5,
  }),
  list: ({ idOf }, n) => ({
    what: 'graph',
    filter: { types: ['fact'], statuses: ['hypothesis'], after: idOf(n >> 1) },
  }),
  subject: (_, n) => ({ what: 'graph', filter: { subject: serialOf(n - (n % 10)) } }),
  path: ({ idOf }, n) => ({ what: 'path', filter: { from: idOf(0), to: idOf(n) } }),
  history: ({ idOf }, n) => ({ what: 'history', filter: { entity: idOf(n) } }),
  earlier: ({ idOf }, n) => ({ what: 'graph', filter: { ids: [idOf(n)], asOfMs: Date.now() } }),
};

export async function runLargeGraphsBench({
  counts,
  roundCount = 3,
  progress,
}: LargeGraphsOptions): Promise<BenchReport> {
  const folder = mkdtempSync(join(tmpdir(), 'ampmesh-bench-'));
  const results = new Map<number, Figures>();
  try {
    for (const count of [0, ...counts]) {
      const data = join(folder, String(count));
      const graph = { data, count, idOf: writeLargeLog(data, count) };
      progress?.(`${count} claims are written`);

      const built = await buildView(graph, progress);
      results.set(count, { ...built, ...(await measureNode(graph, roundCount)) });
      progress?.(`${count} claims: ${JSON.stringify(results.get(count))}`);
    }
  } finally {
    await killSpawnedNodes();
    rmSync(folder, { recursive: true });
  }

  const [empty, small, large] = [...results.values()] as [Figures, Figures, Figures];
  const goals = [
    atMost('CPU time of a start, against an empty node', large.startCpuMs! / empty.startCpuMs!, 1.25),
    atMost('MB after the queries, above an empty node', large.usedMb! - empty.usedMb!, 100),
    atLeast('serial numbers found', large.serialsFound!, queryCount),
    ...Object.keys(queries).map((name) =>
      atMost(
        `CPU time of "${name}", against ${counts[0]} claims`,
        large[`${name}CpuMs`]! / small[`${name}CpuMs`]!,
        3,
      ),
    ),
  ];
  const figures = [...results].flatMap(([count, own]) =>
    Object.entries(own).map(([name, value]) => [`${name} ${count}`, round(value)]),
  );
  return { bench: 'memory', machine: describeMachine(), figures: Object.fromEntries(figures), goals };
}

async function ask(
  { httpUrl, token }: Pick<NodeProcess, 'httpUrl' | 'token'>,
  { filter, ...question }: Question,
) {
  const response = await fetch(`${httpUrl}/memory`, {
    method: 'POST',
    headers: { authorization: `Bearer ${token}`, 'content-type': 'application/json' },
    body: JSON.stringify({ ...question, filter: { space, ...filter } }),
  });
  if (!response.ok) throw new Error(await response.text());
  return (await response.json()) as { items: { id?: string }[]; explain: { total: number } };
}

/** The first start builds the view from the log, as after an upgrade. It runs in this process, which has no time limit. */
async function buildView({ data, count }: Graph, progress: LargeGraphsOptions['progress']): Promise<Figures> {
  const before = process.cpuUsage();
  const node = await startNode({
    name: 'bench',
    data,
    mesh,
    port: 0,
    listen: ['/ip4/127.0.0.1/tcp/0'],
    mdns: false,
    embedder: 'builtin',
  });
  const buildCpuSeconds = cpuSeconds(before);
  progress?.(`the view is built, in ${round(buildCpuSeconds)} s of CPU time`);

  try {
    const { total } = (await ask(node, { what: 'relations' })).explain;
    const { graph, search } = node.peer.memory.space(space as SpaceId)!;
    if (total !== count || graph.view.nodes.size !== count)
      throw new Error('the view lacks claims or relations');
    while (search.countPending(false) > 0) await sleep(100);
  } finally {
    await node.stop();
  }

  return {
    buildCpuSeconds,
    embedCpuSeconds: cpuSeconds(before) - buildCpuSeconds,
    logMb: statSync(join(data, 'node.sqlite')).size / mb,
    viewMb: statSync(join(data, 'graph', `${space}.graph-view`)).size / mb,
  };
}

/** A start ends when the first query is answered. */
async function measureNode(graph: Graph, roundCount: number): Promise<Figures> {
  const startsMs: number[] = [];
  const startsMb: number[] = [];
  let figures: Figures = {};

  for (let at = 1; at <= roundCount; at++) {
    const node = await spawnNode({ name: 'bench', data: graph.data, mesh, swarmKey: '' });
    await ask(node, { what: 'graph', limit: 1 });
    startsMs.push(readCpuMs([node.pid]));
    startsMb.push(node.residentBytes() / mb);

    if (at === roundCount) figures = await measureQueries(node, graph);
    await node.stop();
  }
  return { startCpuMs: medianOf(startsMs), startMb: medianOf(startsMb), ...figures };
}

async function measureQueries(node: NodeProcess, graph: Graph): Promise<Figures> {
  const numbers = Array.from({ length: queryCount }, (_, at) =>
    Math.floor(((at + 0.37) * graph.count) / queryCount),
  );
  const figures: Figures = {};
  let serialsFound = 0;

  const coldMs = readCpuMs([node.pid]);
  await ask(node, queries.search!(graph, 0));
  figures.firstSearchCpuMs = readCpuMs([node.pid]) - coldMs;

  for (const [name, make] of Object.entries(queries)) {
    const beforeMs = readCpuMs([node.pid]);
    for (const n of numbers) {
      const { items } = await ask(node, make(graph, n));
      if (graph.count > 0 && items.length === 0) throw new Error(`the query "${name}" found nothing`);
      if (name === 'search' && items.some(({ id }) => id === graph.idOf(n))) serialsFound += 1;
    }
    figures[`${name}CpuMs`] = (readCpuMs([node.pid]) - beforeMs) / queryCount;
  }
  return { ...figures, serialsFound, usedMb: node.residentBytes() / mb };
}
