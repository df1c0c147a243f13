/** Divides the GPUs that this process may use among model servers. */
import { execFile } from 'node:child_process';
import { globSync, readFileSync } from 'node:fs';
import { promisify } from 'node:util';
import { AmpError } from '../../../../protocol/errors.ts';
import { countOf } from '../../../../protocol/formatting/count-of.ts';

export interface VisibleGpus {
  /** The variable that selects among them. */
  readonly variable: string;
  readonly ids: readonly string[];
  /** The variables that make a program number the GPUs as `ids` does. */
  readonly env?: Readonly<Record<string, string>>;
}

export interface GpuGroup {
  readonly ids: readonly string[];
  readonly env: Readonly<Record<string, string>>;
}

/** AMD's HIP also obeys CUDA's variable. Both count within the devices that the last one leaves. */
const selectors = ['HIP_VISIBLE_DEVICES', 'CUDA_VISIBLE_DEVICES', 'ROCR_VISIBLE_DEVICES'];
/** Without its daemon, the driver takes seconds to wake each GPU. */
const listMs = 60_000;

/** In a Slurm job, only the allocated GPUs count, also where the job could open others. */
export async function findGpus(env: NodeJS.ProcessEnv): Promise<VisibleGpus> {
  const variable = selectors.find((name) => env[name] !== undefined);
  if (variable !== undefined) {
    // `-1`, and Slurm's `NoDevFiles`, select none.
    const ids = env[variable]!.split(',').map((id) => id.trim());
    return { variable, ids: ids.filter((id) => /^(\d+$|GPU-|MIG-)/.test(id)) };
  }
  if (env.SLURM_JOB_ID !== undefined) return { variable: 'CUDA_VISIBLE_DEVICES', ids: [] };

  const nvidia = await listNvidiaGpus(env);
  const amd = listAmdGpus();
  if (nvidia.length === 0 && amd.length > 0) return { variable: 'HIP_VISIBLE_DEVICES', ids: amd };
  return { variable: 'CUDA_VISIBLE_DEVICES', ids: nvidia, env: { CUDA_DEVICE_ORDER: 'PCI_BUS_ID' } };
}

/**
 * Returns one group for each server. A machine without GPUs has one server.
 * @param wanted the GPUs of one server @default 1
 * @throws AmpError AMP-2104 if the machine has fewer than `wanted`
 */
export function assignGpus({ variable, ids, env }: VisibleGpus, wanted: number | undefined): GpuGroup[] {
  const toGroup = (own: readonly string[]) => ({ ids: own, env: { ...env, [variable]: own.join() } });
  if (wanted === 0 || (wanted === undefined && ids.length === 0)) return [toGroup([])];

  const size = wanted ?? 1;
  if (ids.length < size) {
    throw new AmpError(
      'AMP-2104',
      `A server needs ${countOf(size, 'GPU')}, but ${ids.length} can be used here. In a Slurm job, ask for them with --sbatch "--gpus-per-node ${size}".`,
    );
  }

  const count = Math.floor(ids.length / size);
  return Array.from({ length: count }, (_, at) => toGroup(ids.slice(at * size, (at + 1) * size)));
}

async function listNvidiaGpus(env: NodeJS.ProcessEnv): Promise<string[]> {
  const query = ['--query-gpu=index', '--format=csv,noheader'];
  const [listed] = await Promise.allSettled([
    promisify(execFile)('nvidia-smi', query, { env, timeout: listMs }),
  ]);
  return (listed.status === 'fulfilled' && listed.value.stdout.match(/^\d+/gm)) || [];
}

/** The driver also lists the CPUs, with the id 0. */
function listAmdGpus(): string[] {
  return globSync('/sys/class/kfd/kfd/topology/nodes/*/gpu_id')
    .filter((file) => readFileSync(file, 'utf8').trim() !== '0')
    .map((_, at) => String(at));
}
