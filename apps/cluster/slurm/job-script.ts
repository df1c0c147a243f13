/** The batch script of a cluster's job, and the times that its tasks have to stop. */
import { commandArguments } from '../../../node/internal.ts';
import { type ClusterPlan, quoteForShell } from '../cluster-plan.ts';
import type { JobFolder } from './job-folder.ts';
import { noticeSignal } from './slurm.ts';

const graceMsDefault = 60_000;
/** After the grace, a task hands its work back, and stops its servers and its node. */
const closeMs = 30_000;
/** Slurm's default for the time between SIGTERM and SIGKILL. */
const killWaitSecondsDefault = 30;
const killWaitVariable = 'KILL_WAIT_SECONDS';

type Timing = Pick<ClusterPlan, 'graceMs'>;

/** How long running work may take after the notice. */
export const graceMsOf = ({ graceMs = graceMsDefault }: Timing) => graceMs;

/** How long a task needs from the notice to its end. */
export const stopMsOf = (timing: Timing) => graceMsOf(timing) + closeMs;

/** In a task: how long running work may take after SIGTERM. The rest of Slurm's wait is for stopping. */
export function readTerminationGraceMs(): number {
  const killWaitMs = 1_000 * (Number(process.env[killWaitVariable]) || killWaitSecondsDefault);
  return Math.max(killWaitMs / 2, killWaitMs - closeMs);
}

/** The user's options of sbatch override the script's. */
export function writeJobScript(folder: JobFolder, cluster: string, timing: Timing): string {
  const task = [process.execPath, ...commandArguments('cluster', 'host', 'task', folder.path)].map(
    quoteForShell,
  );

  return `#!/bin/sh
#SBATCH --job-name=ampmesh-${cluster} --ntasks-per-node=1 --requeue --open-mode=append
#SBATCH --output="${folder.logFile.replaceAll('%', '%%')}"
#SBATCH --signal=${noticeSignal}@${Math.ceil(stopMsOf(timing) / 1_000)}
#SBATCH --no-kill
# Without --no-kill, the loss of one machine ends the job or its step.
launch() {
  exec srun --label --no-kill --kill-on-bad-exit=0 --wait=0 "$@" \${cpus:+--cpus-per-task=$cpus} ${task.join(' ')}
}
export ${killWaitVariable}="$(scontrol show config | awk '$1 == "KillWait" { print $3 }')"
# The job ends with this script, so that must outlast the tasks' last work.
trap '' TERM
if [ -z "$SLURM_HET_SIZE" ]; then
  cpus=$SLURM_CPUS_PER_TASK
  launch &
  wait $!
  exit
fi
# A step of a heterogeneous job covers only one of its components.
for group in $(seq 0 $((SLURM_HET_SIZE - 1))); do
  cpus=$(printenv "SLURM_CPUS_PER_TASK_HET_GROUP_$group")
  launch --het-group="$group" &
done
wait
`;
}
