/** `ampmesh cluster status`. */

import { checkConnected, listFromMesh } from '../../apps/cluster/cluster-members.ts';
import {
  byHost,
  type ClusterPlan,
  clusterFolder,
  type HostHealth,
  listPlans,
  quoteCommand,
  quoteForShell,
  readPlan,
} from '../../apps/cluster/cluster-plan.ts';
import { countResubmissions } from '../../apps/cluster/slurm/cluster-job.ts';
import {
  describeEndedJob,
  describeOpenJob,
  describeResubmissions,
} from '../../apps/cluster/slurm/describe-job.ts';
import { JobFolder } from '../../apps/cluster/slurm/job-folder.ts';
import { Slurm, type SlurmJob } from '../../apps/cluster/slurm/slurm.ts';
import { askHosts } from '../../apps/cluster/ssh/ssh-hosts.ts';
import { listLocalNodes } from '../../node/local/local-nodes.ts';
import { printableLine } from '../../protocol/formatting/printable.ts';
import { exitCodes } from '../terminal/exit.ts';
import { json, note, print, table } from '../terminal/screen.ts';
import { type ClusterFlags, openPlan, operator, refuse } from './open-cluster.ts';
import { printGrouped, printHosts } from './print-hosts.ts';

export async function showCluster(flags: ClusterFlags): Promise<void> {
  const isElsewhere = readPlan(clusterFolder(flags.name)) === undefined && listLocalNodes().length > 0;
  const listed = isElsewhere ? await listFromMesh(operator, flags.name) : [];
  if (listed.length > 0) return showListed(listed, flags);

  const { folder, plan } = openPlan(flags);
  if (plan.slurm !== undefined) return showJob(new JobFolder(folder), plan, flags);
  if (plan.hosts.length === 0) {
    throw refuse(
      `The cluster "${flags.name}" has no hosts. ${quoteCommand('up HOST', flags.name)} adds one.`,
    );
  }

  const reports = (await askHosts(plan, 'status')).map(({ health }) => health);
  printHosts(await checkConnected(operator, reports), flags);
}

async function showJob(folder: JobFolder, plan: ClusterPlan, flags: ClusterFlags): Promise<void> {
  const { job } = plan;
  if (job === undefined) return showEndedJob(folder, plan, flags);

  const slurm = new Slurm();
  const found = await slurm.readState(job);
  const { hasEnded, state, reason, nodes, timeLeft, startsAt } = found;
  if (hasEnded) return showEndedJob(folder, { ...plan, job: undefined, ended: { id: job.id, state } }, flags);

  const facts = {
    job: state,
    id: job.id,
    reason,
    timeLeft,
    startsAt,
    resubmissions: countResubmissions(plan),
  };
  if (flags.json !== true) {
    print(describeOpenJob(job.id, found), ...[describeResubmissions(plan) ?? []].flat());
    if (reason === 'Resources') await printRunningClusters(slurm, job);
  }
  await warnOfMissingGpus(plan, job, flags);
  if (state !== 'RUNNING') {
    process.exitCode = exitCodes.failure;
    if (flags.json === true) print(json({ ok: false, ...facts, hosts: [] }));
    return;
  }

  const reported = await checkConnected(operator, folder.readReports(await slurm.countRestarts(job)));
  const starting = (await slurm.listHosts(nodes))
    .filter((name) => !reported.some(({ host }) => host === name))
    .map((host) => ({ host, parts: [], faults: [], isConnected: false, isStarting: true }));
  const hosts = [...reported, ...starting].sort(byHost);
  printHosts(hosts, flags, facts);
  if (flags.json !== true) print(`The job's output is in ${folder.logFile}.`);
}

/** A server such as llama-server also runs without a GPU, and then only looks slow. */
export async function warnOfMissingGpus(
  { serve, gpus, sbatch }: ClusterPlan,
  job: SlurmJob,
  { name }: ClusterFlags,
): Promise<void> {
  if (serve === undefined || gpus === 0 || (await new Slurm().asksForGpus(job))) return;

  const options = ['--gpus-per-node', gpus ?? 1, sbatch ?? []].flat().join(' ');
  note(
    `Warning: this job asks for no GPUs. To give its servers some, run ${quoteCommand('down', name)}, and then ${quoteCommand('up', name)} with --sbatch ${quoteForShell(options)}. For servers on CPUs, add --gpus 0.`,
  );
}

async function printRunningClusters(slurm: Slurm, pending: SlurmJob): Promise<void> {
  for (const { name, job } of listPlans()) {
    if (job === undefined || job.id === pending.id || job.cluster !== pending.cluster) continue;

    const { state, nodes } = await slurm.readState(job);
    if (state !== 'RUNNING') continue;
    print(`Your cluster "${name}" holds ${nodes}. ${quoteCommand('down', name)} releases them.`);
  }
}

/** An end is no fault, unless a task has ended with one. */
function showEndedJob(folder: JobFolder, plan: ClusterPlan, flags: ClusterFlags): void {
  const reports = plan.ended === undefined ? [] : folder.readReports();
  const failed = reports.filter(({ end }) => end === 'fault');
  process.exitCode = exitCodes.failure;

  if (flags.json === true) {
    const facts = { id: plan.ended?.id, reason: plan.ended?.state, resubmissions: countResubmissions(plan) };
    return print(json({ ok: false, job: 'ENDED', ...facts, hosts: failed }));
  }
  print(describeEndedJob(plan, reports, flags.name));
  printGrouped('FAULT', failed, ({ faults }) => faults);
  const lastLine =
    plan.ended?.state === 'FAILED' && failed.length === 0 ? folder.readLastLogLine() : undefined;
  if (lastLine !== undefined) print(`FAULT  ${printableLine(lastLine, 500)}`);
  print(`The job's output is in ${folder.logFile}.`);
}

async function showListed(listed: readonly HostHealth[], flags: ClusterFlags): Promise<void> {
  const hosts = await checkConnected(operator, listed);
  const ok = hosts.every(({ isConnected }) => isConnected);
  if (!ok) process.exitCode = exitCodes.failure;
  if (flags.json === true) return print(json({ ok, hosts, isFromMesh: true }));

  print(
    table(
      ['host', 'node'],
      hosts.map(({ host, isConnected }) => [host, isConnected ? 'connected' : 'down']),
    ),
  );
  note(
    'Another machine has started this cluster, so its parts were not checked. To manage it from here, run "ampmesh cluster up" with its hosts and its options.',
  );
}
