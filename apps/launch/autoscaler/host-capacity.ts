/** Measures this host's resources, and decides whether another agent fits. */
import { execFile } from 'node:child_process';
import { availableParallelism, loadavg, totalmem } from 'node:os';
import { promisify } from 'node:util';
import { type MachineResources, type NodeAccess, readView } from '../../../node/internal.ts';
import { AmpError } from '../../../protocol/errors.ts';
import type { ScalingFile } from './scaling-file.ts';

interface Measured {
  readonly total: number;
  readonly free: number;
}

export interface HostCapacity extends Pick<MachineResources, 'models' | 'tools'> {
  /** The CPU in cores; `memory` and `gpu` are in MiB. */
  readonly cpu: Measured;
  readonly memory: Measured;
  readonly gpu: Measured;
}

/** The resources that one agent needs. */
type Demand = Pick<ScalingFile, 'needs'> & { readonly serve: Pick<ScalingFile['serve'], 'cpu' | 'memory'> };

const answerMs = 30_000;
const mib = 2 ** 20;

/** Measures the host. Models and tools come from the node, as does GPU memory if `nvidia-smi` is unavailable. */
export async function measureMachine(node: NodeAccess): Promise<HostCapacity> {
  const [{ has }, gpu] = await Promise.all([
    readView<{ has: MachineResources }>(node, '/resources', { signal: AbortSignal.timeout(answerMs) }).catch(
      (error: Error) => {
        const isLate = error.cause instanceof Error && error.cause.name === 'TimeoutError';
        throw isLate
          ? new AmpError('AMP-1505', `The node ${node.name} did not report its resources in time.`)
          : error;
      },
    ),
    measureGpu(),
  ]);
  const cores = availableParallelism();
  return {
    models: has.models,
    tools: has.tools,
    cpu: { total: cores, free: cores - loadavg()[0]! },
    memory: {
      total: Math.min(totalmem(), process.constrainedMemory() || Infinity) / mib,
      free: process.availableMemory() / mib,
    },
    gpu: gpu ?? { total: has.gpuMemoryMiB, free: has.gpuMemoryMiB },
  };
}

async function measureGpu(): Promise<Measured | undefined> {
  const query = ['--query-gpu=memory.total,memory.free', '--format=csv,noheader,nounits'];
  const { stdout } = await promisify(execFile)('nvidia-smi', query, { timeout: 5_000 }).catch(() => ({
    stdout: '',
  }));
  const cards = [...stdout.matchAll(/^(\d+), *(\d+)/gm)];
  const sum = (column: number) => cards.reduce((all, card) => all + Number(card[column]), 0);
  return cards.length === 0 ? undefined : { total: sum(1), free: sum(2) };
}

/** Lists the models, tools and GPU memory that the machine lacks even if nothing else runs on it. */
export function listLacking(machine: HostCapacity, needs: ScalingFile['needs']): string[] {
  const { gpuMemory = 0, model = [], tools = [] } = needs ?? {};
  return [
    ...model.filter((name) => !machine.models.includes(name)).map((name) => `the model ${name}`),
    ...tools.filter((tool) => !machine.tools.includes(tool)).map((tool) => `the tool ${tool}`),
    ...(gpuMemory > machine.gpu.total ? [`${gpuMemory} MiB of GPU memory`] : []),
  ];
}

/**
 * Computes the free capacity, given one file per running agent. High CPU load ranks a host last but never excludes it.
 */
export function findCapacity(
  machine: HostCapacity,
  running: readonly Demand[],
  file: Demand,
): { capacity: number; lacks: readonly string[] } {
  const reserved = ({ serve, needs }: Demand) => ({ ...serve, gpu: needs?.gpuMemory ?? 0 });
  const lacks = listLacking(machine, { ...file.needs, gpuMemory: 0 });
  let capacity = 1;
  for (const [kind, unit] of [
    ['cpu', 'cores'],
    ['memory', 'MiB of memory'],
    ['gpu', 'MiB of GPU memory'],
  ] as const) {
    const { total, free } = machine[kind];
    const wanted = reserved(file)[kind];
    if (kind === 'gpu' && wanted === 0) continue;
    const unreserved = running.reduce((left, demand) => left - reserved(demand)[kind], total);
    if (wanted > (kind === 'cpu' ? unreserved : Math.min(free, unreserved))) {
      lacks.push(`${wanted} free ${unit}`);
    }
    capacity = Math.min(capacity, Math.min(free, unreserved) / total);
  }
  return { capacity: lacks.length > 0 ? 0 : Math.max(0.1, Math.round(capacity * 10) / 10), lacks };
}
