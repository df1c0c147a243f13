/**
 * Clusters with the same code may share the names of their agents and skills, and so one batch. Other code may not.
 * The head checks that, because a job's machines would refuse the code only after the job has taken its GPUs.
 */
import { AmpError } from '../../protocol/errors.ts';
import type { Guards } from '../deploy/plan/plan.ts';
import { type ClusterPlan, type NamedPlan, quoteCommand } from './cluster-plan.ts';
import { expectsJob } from './slurm/cluster-job.ts';

type Code = NonNullable<ClusterPlan['code']>;

/** A pending job has no replicas yet, so only its plan has its names. @throws AmpError AMP-1502 */
export function refuseOtherClusters({ sha256, names }: Code, others: readonly NamedPlan[]): void {
  for (const other of others) {
    const isUp = other.slurm === undefined ? other.hosts.length > 0 : expectsJob(other);
    const taken = other.code?.names.find((name) => names.includes(name));
    if (isUp && taken !== undefined && other.code?.sha256 !== sha256) {
      throw describeClash(`cluster "${other.name}"`, taken, quoteCommand('down', other.name));
    }
  }
}

/** @throws AmpError AMP-1502 */
export function refuseTakenNames({ names }: Code, takenNames: Guards['takenNames']): void {
  const taken = takenNames.find(({ name }) => names.includes(name));
  if (taken === undefined) return;

  throw taken.isAgent
    ? describeClash(`running agent ${taken.by}`, taken.name, '"ampmesh remove", if it was added')
    : describeClash(`deployment ${taken.by}`, taken.name, '"ampmesh deploy remove"');
}

function describeClash(owner: string, name: string, stopCommand: string): AmpError {
  const what = `The ${owner} has other code with the ${name}, so each would get a part of the other's work.`;
  const todo = `Rename your agents and skills, or first stop it with ${stopCommand}. To run both, add --share-names.`;
  return new AmpError('AMP-1502', what, {}, undefined, todo);
}
