/** Runs a cluster as a Slurm job. Its tasks read their order from the cluster's folder, and write their health there. */
import { spawnSync } from 'node:child_process';
import { globSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { stopMs } from '../../node/local/follow-supervisor.ts';
import { commandArguments } from '../../node/local/own-command.ts';
import { writePrivateFile } from '../../node/local/private-file.ts';
import { AmpError } from '../../protocol/errors.ts';
import { oneLine } from '../../protocol/models/fence.ts';
import {
  type ClusterPlan,
  describeLostHost,
  type HostHealth,
  type HostOrder,
  hostHealthSchema,
  quoteForShell,
} from './cluster-plan.ts';

const answerMs = 60_000;

/** `cluster` is set if the job runs on another cluster than the login node's, as with `sbatch --clusters`. */
export interface SlurmJob {
  readonly id: string;
  readonly cluster?: string | undefined;
}

/** Ids count separately on each cluster, so every command about a job must name its cluster. */
const runFor = ({ cluster }: SlurmJob, command: string, ...args: readonly string[]) =>
  run(command, ...(cluster === undefined ? [] : [`--clusters=${cluster}`]), ...args);

function run(command: string, ...args: readonly string[]): string {
  const { status, stdout, stderr, error } = spawnSync('sh', ['-c', `exec ${command} "$@"`, 'sh', ...args], {
    encoding: 'utf8',
    timeout: answerMs,
  });
  if (status === 0) return stdout.trim();
  // Slurm forgets a job a few minutes after its end.
  if (stderr.includes('Invalid job id')) return '';
  const what = `${command.split(' ')[0]} failed: ${oneLine(error?.message ?? stderr, 500)}`;
  throw new AmpError(
    'AMP-1502',
    what,
    {},
    error,
    'Run this command on a login node of Slurm, and check --sbatch.',
  );
}

export function submitJob(folder: string, { slurm, sbatch = '' }: ClusterPlan, order: HostOrder): SlurmJob {
  rmSync(join(folder, 'health'), { recursive: true, force: true });
  writePrivateFile(join(folder, 'order.json'), JSON.stringify(order));
  const task = [process.execPath, ...commandArguments('cluster', 'host', 'task', folder)].map(quoteForShell);
  // Without --no-kill, the loss of one machine ends the job or its step. The user's options override the script's.
  const script = `#!/bin/sh
#SBATCH --job-name=ampmesh --ntasks-per-node=1 --no-kill --requeue --open-mode=append
#SBATCH --output="${join(folder, 'job.log').replaceAll('%', '%%')}"
launch() {
  exec srun --label --no-kill --kill-on-bad-exit=0 --wait=0 "$@" \${cpus:+--cpus-per-task=$cpus} ${task.join(' ')}
}
cpus=$SLURM_CPUS_PER_TASK
[ -n "$SLURM_HET_SIZE" ] || launch
# A step of a heterogeneous job covers only one of its components.
for group in $(seq 0 $((SLURM_HET_SIZE - 1))); do
  cpus=$(printenv "SLURM_CPUS_PER_TASK_HET_GROUP_$group")
  launch --het-group="$group" &
done
wait
`;
  writePrivateFile(join(folder, 'job.sh'), script);
  const output = run(`sbatch --parsable --nodes=${slurm} ${sbatch}`, join(folder, 'job.sh'));
  // A site's wrapper may print lines of its own.
  const [, id, cluster] = /^(\d+)(?:;(\S+))?$/m.exec(output) ?? [];
  if (id === undefined) throw new AmpError('AMP-1502', `sbatch printed no job id: ${oneLine(output, 500)}`);
  return { id, cluster };
}

/** Returns `undefined` once the job has ended. */
export function readJobState(job: SlurmJob) {
  // A heterogeneous job has a line for each component, and another cluster's name may head the list.
  const open = runFor(job, 'squeue --noheader', '--format=%T|%r|%N', `--jobs=${job.id}`)
    .split('\n')
    .map((line) => line.split('|'))
    .filter(
      ([state, reason]) =>
        reason !== undefined && !/^(CANCELLED|COMPLETED|FAILED|TIMEOUT|NODE_FAIL)$/.test(state!),
    );
  const [state, reason] = open.find(([one]) => one === 'RUNNING') ?? open[0] ?? [];
  return state === undefined
    ? undefined
    : { state, reason, nodes: open.flatMap(([, , nodes]) => nodes || []).join() };
}

/** The reports of the job's latest run, which also has those of machines that it has lost. */
export function readJobHealth(folder: string, job: SlurmJob, nodes: string): HostHealth[] {
  const restarts = /Restarts=(\d+)/.exec(runFor(job, 'scontrol', 'show', 'job', job.id))?.[1] ?? '0';
  const cwd = join(folder, 'health', restarts);
  const reports = globSync('*.json', { cwd }).map((file) =>
    hostHealthSchema.parse(JSON.parse(readFileSync(join(cwd, file), 'utf8'))),
  );
  const silent = run('scontrol show hostnames', nodes)
    .split('\n')
    .filter((name) => !reports.some(({ host }) => host === name));
  const fault = `It has not reported yet. The job's output is in ${join(folder, 'job.log')}.`;
  return [...reports, ...silent.map((host) => describeLostHost(host, fault))].sort((a, b) =>
    a.host.localeCompare(b.host),
  );
}

/** Returns whether the job has ended. */
export async function cancelJob(job: SlurmJob): Promise<boolean> {
  // A plain scancel has srun kill the tasks at once, and their data would stay on the machines.
  if (readJobState(job)?.state === 'RUNNING') {
    runFor(job, 'scancel --quiet --signal=TERM', job.id);
    if (await awaitEnd(job, stopMs)) return true;
  }
  if (readJobState(job) !== undefined) runFor(job, 'scancel --quiet', job.id);
  return awaitEnd(job, answerMs);
}

/** Slurm has no event for it, so the job is polled. */
async function awaitEnd(job: SlurmJob, limitMs: number): Promise<boolean> {
  for (const untilMs = performance.now() + limitMs; readJobState(job) !== undefined; await sleep(1_000)) {
    if (performance.now() > untilMs) return false;
  }
  return true;
}
