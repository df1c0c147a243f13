/** `ampmesh cluster down`. */
import { quoteCommand, savePlan } from '../../apps/cluster/cluster-plan.ts';
import { listHosts } from '../../apps/cluster/ssh/host-list.ts';
import { askHosts } from '../../apps/cluster/ssh/ssh-hosts.ts';
import { exitCodes } from '../terminal/exit.ts';
import { json, note, print } from '../terminal/screen.ts';
import { type ClusterFlags, openJob, openPlan, refuse, stopWatching } from './open-cluster.ts';

/**
 * Named hosts leave the plan, even if they do not answer. Without names, the hosts that were never reached leave
 * the plan.
 */
export async function stopCluster(words: readonly string[], flags: ClusterFlags): Promise<void> {
  const { folder, plan } = openPlan(flags);
  const { unreached = [] } = plan;
  const named = listHosts(words, flags.hostFile);
  const unknown = named.find((host) => !plan.hosts.includes(host));
  if (unknown !== undefined) throw refuse(`${unknown} is not an SSH host of the cluster "${flags.name}".`);
  const isWhole = words.length === 0 && flags.hostFile === undefined;
  const hosts = (isWhole ? plan.hosts : named).filter((host) => !unreached.includes(host));
  const reports = (await askHosts({ ...plan, hosts }, 'down')).map(({ health }) => health);
  const warnings = reports.flatMap(({ host, warnings = [] }) =>
    warnings.map((warning) => `${host}: ${warning}`),
  );
  const faults = reports.flatMap(({ host, faults }) => faults.map((fault) => `${host}: ${fault}`));
  const removed = isWhole ? unreached : named;
  const without = (all: readonly string[]) => all.filter((host) => !removed.includes(host));
  if (plan.slurm === undefined) {
    const code = isWhole ? undefined : plan.code;
    savePlan(folder, { ...plan, hosts: without(plan.hosts), unreached: without(unreached), code });
  }
  if (plan.slurm !== undefined && isWhole) {
    await stopWatching(folder);
    if (!(await openJob(folder).cancel())) {
      faults.push('Slurm is still ending the job. Run this command again.');
    }
  }

  if (faults.length > 0) process.exitCode = exitCodes.failure;
  if (flags.json === true) return print(json({ ok: faults.length === 0, faults, removed, warnings }));
  for (const warning of warnings) print(`WARNING  ${warning}`);
  if (faults.length > 0 && !isWhole) {
    note('Answers name a host that is off as missing, until you run: ampmesh mesh remove HOST');
  }
  if (removed.length > 0) {
    print(`No longer in the cluster: ${removed.join(', ')}${isWhole ? ', never reached' : ''}.`);
  }
  if (faults.length > 0) return print(...faults.map((fault) => `NOT STOPPED  ${fault}`));
  if (isWhole) print(`The cluster has stopped. ${quoteCommand('up', flags.name)} starts it again.`);
}
