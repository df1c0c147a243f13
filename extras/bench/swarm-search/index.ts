/** `ampmesh bench swarm-search`: what sharing attempts and traces gains, and what an attempt costs, on four real nodes. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type Agent, connectAgent, createAgentKey } from '../../../client/connection/index.ts';
import { type NodeProcess, spawnNode } from '../../../node/local/spawn-node.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { type BenchPart, type BenchReport, describeMachine } from '../report.ts';
import { measureCost, measureCrowd, measureGitCost, measureOverlap } from './cost.ts';
import { measureNoise } from './noise.ts';
import { createPacking, readTours } from './problems.ts';
import { measureQuality, measureTraces } from './quality.ts';
import type { BenchMesh } from './run-workers.ts';

type Flags = Partial<Record<'size' | 'data' | 'part', string | undefined>> & {
  readonly progress?: ((line: string) => void) | undefined;
};

export async function runSwarmSearchBench({ size, data, part, progress }: Flags): Promise<BenchReport> {
  const isTiny = size === 'tiny';
  const tours = data === undefined ? [] : readTours(data);
  const onMesh = (measure: (mesh: BenchMesh) => Promise<BenchPart>) => () =>
    withMesh(isTiny, (mesh) => measure({ ...mesh, progress }));
  const parts: Record<string, (() => Promise<BenchPart>)[]> = {
    tours: tours.map((tour) => onMesh((mesh) => measureQuality(mesh, tour))),
    traces: tours.map((tour) => () => measureTraces(tour, isTiny ? 2 : 100, 25)),
    'early-traces': tours.map((tour) => () => measureTraces(tour, isTiny ? 2 : 400, 6)),
    packing: [onMesh((mesh) => measureQuality(mesh, createPacking(isTiny ? 5 : 26)))],
    cost: [onMesh(measureCost)],
    git: [onMesh(measureGitCost)],
    overlap: [onMesh(measureOverlap)],
    noise: [() => measureNoise(isTiny ? 1 : 200)],
    crowd: [onMesh(measureCrowd)],
  };
  const names = part?.split(',') ?? (isTiny ? ['packing'] : Object.keys(parts));
  if (!names.every((name) => Object.hasOwn(parts, name)))
    throw new AmpError('AMP-1502', `--part takes ${Object.keys(parts).join(', ')}.`);
  const empty = names.find((name) => parts[name]!.length === 0);
  if (empty !== undefined)
    throw new AmpError('AMP-1502', `The part "${empty}" needs --data with a folder of TSPLIB files.`);
  const results: BenchPart[] = [];
  for (const measure of names.flatMap((name) => parts[name]!)) results.push(await measure());
  return {
    bench: 'swarm-search',
    machine: describeMachine(),
    figures: Object.assign({}, ...results.map(({ figures }) => figures)),
    goals: results.flatMap(({ goals }) => goals),
  };
}

async function withMesh(isTiny: boolean, use: (mesh: BenchMesh) => Promise<BenchPart>): Promise<BenchPart> {
  const folder = mkdtempSync(join(tmpdir(), 'ampmesh-bench-'));
  const [nodes, agents]: [NodeProcess[], Agent[]] = [[], []];
  async function connect(count: number): Promise<Agent[]> {
    while (agents.length < count) {
      const { agentUrl: url, agentToken: token } = nodes[agents.length % nodes.length]!;
      agents.push(
        await connectAgent({
          name: `worker-${agents.length}`,
          nodes: [{ url, token }],
          key: await createAgentKey(),
        }),
      );
    }
    return agents;
  }
  try {
    for (const name of isTiny ? 'a' : 'abcd')
      nodes.push(
        await spawnNode({
          name,
          data: join(folder, name),
          mesh: 'bench',
          bootstrap: nodes.flatMap(({ addresses }) => addresses),
        }),
      );
    return await use({ nodes, folder, isTiny, connect });
  } finally {
    for (const agent of agents) agent.close();
    await Promise.all(nodes.map((node) => node.kill()));
    rmSync(folder, { recursive: true, force: true });
  }
}
