/** Turns the flags of `ampmesh cluster up` into a plan. A flag that is not given keeps its value from the last run. */
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import type { ClusterPlan } from '../../apps/cluster/cluster-plan.ts';
import { toNodeVariables } from '../../server/service/node-settings.ts';
import { locateProfile } from '../../server/service/profile/read-profile.ts';
import { listAgentFiles as listSourceFiles } from '../agent/dev/source-files.ts';
import { readSpanMs } from '../flags/number-flags.ts';
import { listAgentFiles } from './cluster-host.ts';
import { type ClusterFlags, refuse } from './open-cluster.ts';

export type UpFlags = ClusterFlags &
  Pick<
    ClusterPlan,
    'agents' | 'add' | 'set' | 'env' | 'ssh' | 'sbatch' | 'profile' | 'install' | 'allowDeploy' | 'serveOnly'
  > &
  Readonly<Partial<Record<'slurm' | 'batch' | 'gpus' | 'resubmit' | 'grace', string>>> & {
    /** False with `--no-serve`. */
    readonly serve?: string | false;
    readonly unconfined?: boolean;
    readonly shareNames?: boolean;
    readonly open?: boolean;
    readonly label: readonly string[];
  };

/** sbatch sends its signal at most 65,535 s before the time limit. */
const graceMsMax = 18 * 3_600_000;

/** Only `cluster down` removes hosts, so it finds all that were ever started. @throws AmpError AMP-1502 */
export function mergePlan(
  before: ClusterPlan | undefined,
  hosts: readonly string[],
  flags: UpFlags,
): ClusterPlan {
  checkFlags(hosts, flags);
  const choose = (name: 'add' | 'set' | 'env') =>
    flags[name].length > 0 ? flags[name] : (before?.[name] ?? []);
  const count = (name: 'slurm' | 'gpus' | 'resubmit') =>
    flags[name] === undefined ? before?.[name] : Number(flags[name]);
  const labelled = flags.label.length === 0 ? [] : hosts.map((host) => [host, flags.label] as const);
  const serve = (flags.serve ?? before?.serve) || undefined;

  const plan = {
    hosts: [...new Set([...(before?.hosts ?? []), ...hosts])],
    agents: flags.agents === undefined ? before?.agents : resolve(flags.agents),
    add: choose('add').map((path) => resolve(path)),
    set: choose('set'),
    env: choose('env'),
    ssh: flags.ssh ?? before?.ssh,
    profile: flags.profile === undefined ? before?.profile : locateProfile(flags.profile),
    install: flags.install ?? before?.install,
    allowDeploy: flags.allowDeploy ?? before?.allowDeploy,
    serveOnly: flags.serveOnly ?? before?.serveOnly,
    nodes:
      before?.nodes &&
      Object.fromEntries(Object.entries(before.nodes).filter(([host]) => before.hosts.includes(host))),
    labels: { ...before?.labels, ...Object.fromEntries(labelled) },
    isUnconfined: flags.unconfined ?? before?.isUnconfined,
    serve,
    gpus: serve === undefined ? undefined : count('gpus'),
    slurm: count('slurm'),
    resubmit: count('resubmit'),
    graceMs: readSpanMs('--grace', flags.grace) ?? before?.graceMs,
    sbatch: flags.sbatch ?? before?.sbatch,
  };
  checkCombination(plan, flags);

  const hasCode =
    plan.agents !== undefined && existsSync(plan.agents) && listSourceFiles([plan.agents]).length > 0;
  if (plan.agents !== undefined && !hasCode && listAgentFiles(plan.agents).length === 0) {
    throw refuse(`${plan.agents} has no agent file (.yaml, .ts or .py).`);
  }
  // Once deployed, always deployed: otherwise the earlier deployment would run beside the files.
  return { ...plan, isDeployed: hasCode || before?.isDeployed };
}

function checkFlags(hosts: readonly string[], flags: UpFlags): void {
  const counts = [
    [flags.slurm, /^[1-9]\d{0,3}$/, '--slurm takes the number of machines.'],
    [flags.batch, /^[1-9]\d{0,4}$/, '--batch takes the number of hosts that change at a time.'],
    [flags.gpus, /^\d{1,3}$/, '--gpus takes the number of GPUs of each server.'],
    [flags.resubmit, /^\d{1,4}$/, '--resubmit takes the number of jobs that may follow the first.'],
  ] as const;
  for (const [given, pattern, what] of counts) {
    if (given !== undefined && !pattern.test(given)) throw refuse(what);
  }

  if (flags.label.length > 0 && hosts.length === 0) {
    throw refuse('--label needs the hosts that get it. For all hosts, use --set labels=LABEL.');
  }
  toNodeVariables({ labels: flags.label }, '--label');
}

function checkCombination(plan: ClusterPlan, flags: UpFlags): void {
  const isSlurm = plan.slurm !== undefined;
  if (plan.hosts.length === 0 && !isSlurm) {
    throw refuse(
      `The cluster "${flags.name}" has no machines yet. Give SSH hosts or --slurm COUNT, and its other flags, such as --agents. It takes none from another cluster.`,
    );
  }
  if (plan.hosts.length > 0 && isSlurm) {
    throw refuse('A cluster has either SSH hosts or --slurm COUNT. For a second cluster, give a new --name.');
  }
  if (isSlurm && (plan.install || flags.batch !== undefined)) {
    throw refuse('--install and --batch are for SSH hosts.');
  }
  if (!isSlurm && (flags.resubmit ?? flags.grace) !== undefined) {
    throw refuse('--resubmit and --grace are for Slurm.');
  }
  if ((plan.graceMs ?? 0) > graceMsMax) throw refuse('--grace takes at most 18h.');
  if (plan.resubmit && plan.serveOnly) throw refuse('--resubmit is for hosts that run agents.');
  if (plan.serve === undefined && flags.gpus !== undefined) {
    throw refuse(
      '--gpus is for the servers of --serve. To ask Slurm for GPUs, use --sbatch "--gpus-per-node COUNT".',
    );
  }
  if (plan.serveOnly && ((plan.agents ?? plan.serve) !== undefined || plan.allowDeploy)) {
    throw refuse(
      'Serve-only hosts run no agents for others, and no models, but this cluster has --agents, --serve or --allow-deploy. Use a second cluster, with --name.',
    );
  }
}
