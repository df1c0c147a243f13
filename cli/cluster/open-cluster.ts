/** What the commands of `ampmesh cluster` share on the head. */
import type { Operator } from '../../apps/cluster/cluster-members.ts';
import { clusterFolder, quoteCommand, readPlan } from '../../apps/cluster/cluster-plan.ts';
import { ClusterJob } from '../../apps/cluster/slurm/cluster-job.ts';
import { Slurm } from '../../apps/cluster/slurm/slurm.ts';
import { AmpError } from '../../protocol/errors.ts';
import { addPart, listParts, removePart } from '../../server/service/index.ts';
import { callAsOperator } from '../connect/operator-calls.ts';
import { note } from '../terminal/screen.ts';

export interface ClusterFlags {
  readonly name: string;
  readonly json?: boolean;
  readonly hostFile?: string;
}

export const refuse = (what: string) => new AmpError('AMP-1502', what);

/** `json` silences the note that names the node. */
export const operator: Operator = (route, body) => callAsOperator({ json: true }, route, body);

export const openJob = (folder: string) => new ClusterJob({ folder, slurm: new Slurm(), operator });

export function openPlan({ name }: ClusterFlags) {
  const folder = clusterFolder(name);
  const plan = readPlan(folder);
  if (plan === undefined) {
    throw refuse(`This machine has no cluster "${name}". ${quoteCommand('up', name)} starts one.`);
  }
  return { folder, plan };
}

/** Lets this machine's service follow the cluster's job. */
export async function startWatching(folder: string, cluster: string): Promise<void> {
  const isPossible = (await listParts()) !== undefined;
  const part = isPossible ? await addPart(`slurm-${cluster}`, { slurm: folder }) : undefined;
  if (part === undefined || part.state === 'stopped' || part.problem !== undefined) {
    const why = part?.problem ?? 'This machine’s service is not running.';
    note(`Warning: nothing removes the job’s nodes at its end, or submits another. ${why} Run "ampmesh up".`);
  }
}

/**
 * Stops the service from watching a Slurm job. Call this before changing the job, or the service would change it
 * too.
 */
export async function stopWatching(folder: string): Promise<void> {
  const part = (await listParts())?.find(({ kind, target }) => kind === 'slurm' && target === folder);
  if (part !== undefined) await removePart(part.name);
}
