/** `ampmesh cluster up`, on the operator node that heads the cluster. */

import { resolve } from 'node:path';
import { checkConnected, labelOfInvitation, revokeInvitation } from '../../apps/cluster/cluster-members.ts';
import {
  type ClusterPlan,
  clusterFolder,
  type HostHealth,
  type HostOrder,
  type PlannedSkill,
  quoteCommand,
  readPlan,
  savePlan,
} from '../../apps/cluster/cluster-plan.ts';
import { type LoadedSkills, loadSkills } from '../../apps/cluster/planned-skills.ts';
import { JobFolder } from '../../apps/cluster/slurm/job-folder.ts';
import { Slurm } from '../../apps/cluster/slurm/slurm.ts';
import { listHosts } from '../../apps/cluster/ssh/host-list.ts';
import { replaceHosts } from '../../apps/cluster/ssh/replace-hosts.ts';
import { startHosts } from '../../apps/cluster/ssh/start-hosts.ts';
import { readAgentFile } from '../../apps/llm/agent-file/read-agent-file.ts';
import { machineName } from '../../node/local/home-folder.ts';
import type { CreatedInvitation } from '../../node/operator/index.ts';
import { foldNames } from '../../protocol/machines/index.ts';
import { oneLine } from '../../protocol/models/fence.ts';
import { isLoopbackAddress, writeJoinLink } from '../../server/join-link.ts';
import { listPrivatePaths } from '../../server/service/private-paths.ts';
import { listProfileSecrets, type Profile } from '../../server/service/profile/read-profile.ts';
import { findJoinFacts } from '../connect/own-node.ts';
import { findEntries } from '../deploy/find-entries.ts';
import { chooseConfinement } from '../deploy/manage-hosts.ts';
import { mayAsk } from '../service/review-share.ts';
import { confirm } from '../terminal/confirm.ts';
import { json, note, print } from '../terminal/screen.ts';
import { askForHostKind, inferKind, isAgentFile, refuseOpenShares } from './choose-access.ts';
import { addServers, chooseProfile } from './choose-profile.ts';
import { listAgentFiles } from './cluster-host.ts';
import { issueClusterPass, prepareClusterDeployment } from './deploy-to-cluster.ts';
import { limitHosts, listCommonLabels } from './limit-hosts.ts';
import { mergePlan, type UpFlags } from './merge-plan.ts';
import { openJob, operator, refuse, startWatching, stopWatching } from './open-cluster.ts';
import { printHosts } from './print-hosts.ts';
import { warnOfMissingGpus } from './show-cluster.ts';

interface ClusterStart {
  readonly folder: string;
  readonly plan: ClusterPlan;
  readonly before: ClusterPlan | undefined;
  readonly flags: UpFlags;
  /** Further terms of the hosts' invitation. */
  readonly terms: object;
  readonly deploy: Awaited<ReturnType<typeof prepareClusterDeployment>>['deploy'] | undefined;
  writeOrder(invitation: CreatedInvitation): HostOrder;
}

const dayMs = 86_400_000;

export async function startCluster(hosts: readonly string[], flags: UpFlags): Promise<void> {
  const folder = clusterFolder(flags.name);
  const before = readPlan(folder);
  const { plan: chosen, profile } = await choosePlan(folder, before, listHosts(hosts, flags.hostFile), flags);
  const env = readVariables(chosen, profile);
  const loaded = await loadAgents(chosen);
  const prepared = chosen.isDeployed
    ? await prepareClusterDeployment(chosen, flags.name, loaded, flags)
    : undefined;
  const plan = { ...chosen, skills: await listSkills(chosen, loaded), code: prepared?.code };
  if (before?.slurm !== undefined) await closeEndedJob(folder, flags);

  const facts = await findJoinFacts({ json: true });
  if (facts.bootstrap.every(isLoopbackAddress)) {
    throw refuse('No other machine can reach this node. Run: ampmesh up --address ADDRESS');
  }
  const pass = takesDeployments(plan) ? await issueClusterPass(folder, flags.name) : undefined;
  const terms = plan.serveOnly ? { serveOnly: { labels: listCommonLabels(plan, profile, flags.name) } } : {};

  const writeOrder = ({ secret, fallbacks }: CreatedInvitation): HostOrder => ({
    agents: plan.agents,
    isDeployed: plan.isDeployed,
    isUnconfined: plan.isUnconfined === true,
    graceMs: plan.graceMs,
    add: plan.add,
    set: plan.set,
    env,
    link: writeJoinLink({ ...facts, invitation: secret, fallbacks }),
    pass,
    hide: listPrivatePaths(),
    head: machineName(),
    cluster: {
      name: flags.name,
      profile,
      lacksProfile: plan.profile === undefined && flags.serve !== false,
      labels: [`cluster=${flags.name}`],
    },
  });

  const start = { folder, plan, before, flags, terms, deploy: prepared?.deploy, writeOrder };
  if (plan.slurm !== undefined) return submitJob(start);

  const changedFlags = await startOverSsh(start);
  if (changedFlags !== undefined) await startCluster(hosts, changedFlags);
}

/** A host that only shares sources or models is spared the deployer's process. */
function takesDeployments({ profile, serve, agents, allowDeploy, serveOnly }: ClusterPlan): boolean {
  const sharesNothing = (profile ?? serve) === undefined;
  return !serveOnly && (sharesNothing || agents !== undefined || allowDeploy === true);
}

/** Asks what the flags leave open. */
async function choosePlan(
  folder: string,
  before: ClusterPlan | undefined,
  hosts: readonly string[],
  flags: UpFlags,
) {
  const merged = mergePlan(before, hosts, flags);
  const kept = flags.profile === undefined ? before : undefined;
  const { profile: own, builtInProfile, notice } = await chooseProfile(merged.profile, kept, folder);
  const profile = await addServers(own, merged);

  const kind =
    inferKind({ ...merged, serveOnly: flags.serveOnly }, before, profile) ?? (await askForHostKind(flags));
  const plan = { ...merged, ...kind, builtInProfile };
  if (!flags.open) await refuseOpenShares(plan, before, profile);
  if (notice !== undefined) note(notice);

  // The job's machines cannot be asked before it starts, and are usually set up like this one.
  if (plan.slurm !== undefined && takesDeployments(plan) && !plan.isUnconfined) {
    plan.isUnconfined = !(await chooseConfinement(flags));
  }
  return { plan, profile };
}

/** Also checks the agent files, before any host is touched. A key that is not set here may be set on the hosts. */
function readVariables({ agents, isDeployed, env }: ClusterPlan, profile: Profile): Record<string, string> {
  const unset = env.find((name) => process.env[name] === undefined);
  if (unset !== undefined) {
    throw refuse(`--env takes the name of a variable, and ${unset.split('=')[0]} is not set.`);
  }
  const files = JSON.stringify(
    listAgentFiles(isDeployed ? undefined : agents).map((path) => readAgentFile(path)),
  );
  const names = [
    ...env,
    ...listProfileSecrets(profile),
    ...[...files.matchAll(/"env:(\w+)"/g)].map(([, name]) => name!),
  ];
  return Object.fromEntries(
    names.flatMap((name) => (process.env[name] === undefined ? [] : [[name, process.env[name]]])),
  );
}

/** @throws AmpError AMP-1502 if the last job has not ended */
async function closeEndedJob(folder: string, { name }: UpFlags): Promise<void> {
  await stopWatching(folder);
  try {
    const { job } = readPlan(folder)!;
    if (job !== undefined && !(await new Slurm().readState(job)).hasEnded) {
      throw refuse(
        `The Slurm job ${job.id} has not ended. Run ${quoteCommand('down', name)}, or give a new --name.`,
      );
    }
  } catch (error) {
    await startWatching(folder, name);
    throw error;
  }
  await openJob(folder).cancel();
}

async function submitJob({ folder, plan, flags, terms, deploy, writeOrder }: ClusterStart): Promise<void> {
  await deploy?.([]);

  const files = new JobFolder(folder);
  const isForSlurm = ([name]: [string, unknown]) => /^(PATH|HOME|LD_LIBRARY_PATH|SLURM_\w+)$/.test(name);
  // A further job inherits this shell, like the first.
  files.saveEnvironment(
    plan.resubmit ? process.env : Object.fromEntries(Object.entries(process.env).filter(isForSlurm)),
  );
  const { job } = await openJob(folder)
    .submit(plan, flags.name, writeOrder, terms)
    .catch((error: unknown) => {
      files.deleteSecrets();
      throw error;
    });

  await startWatching(folder, flags.name);
  print(
    flags.json === true
      ? json({ job: job!.id })
      : `Submitted the Slurm job ${job!.id}. ${quoteCommand('status', flags.name)} shows its state.`,
  );
  await warnOfMissingGpus(plan, job!, flags);
}

function loadAgents({ agents, isDeployed, slurm }: ClusterPlan): Promise<LoadedSkills> {
  const isNeeded = agents !== undefined && (isDeployed || slurm !== undefined);
  const files = isNeeded ? findEntries([agents]).entries.map((entry) => resolve(agents, entry)) : [];
  return loadSkills(files, agents ?? '.');
}

async function listSkills(
  { agents, add, slurm }: ClusterPlan,
  own: LoadedSkills,
): Promise<readonly PlannedSkill[]> {
  if (slurm === undefined) return own.skills;

  const added = await loadSkills(add.filter(isAgentFile), agents ?? '.');
  const problem = own.problem ?? added.problem;
  if (problem !== undefined) {
    note(
      `Warning: the agents do not load on this machine, so a batch can be started only once they run. ${oneLine(problem, 500)}`,
    );
  }
  return [...own.skills, ...added.skills];
}

/** Returns the flags for another attempt, if the hosts have shown that one is needed. */
async function startOverSsh(start: ClusterStart): Promise<UpFlags | undefined> {
  const { folder, plan, before, flags, terms, deploy } = start;
  const invitation = await operator<CreatedInvitation>('POST /invitations', {
    change: 'create',
    label: labelOfInvitation(flags.name),
    usesMax: plan.hosts.length,
    expiresAt: Date.now() + dayMs,
    isUndivided: true,
    ...terms,
  });

  savePlan(folder, plan);
  const wasReached = (host: string) =>
    before?.hosts.includes(host) === true && !before.unreached?.includes(host);
  const answers = await startHosts(operator, plan, start.writeOrder(invitation), {
    wasReached,
    batchSize: flags.batch === undefined ? undefined : Number(flags.batch),
    onProgress: (line) => flags.json === true || note(line),
  }).finally(() => revokeInvitation(operator, invitation.id));

  const unreached = plan.hosts.filter((host, at) => !answers[at]!.isReached && !wasReached(host));
  const healths = answers.map(({ health }) => health);
  const { reports, nodes } = await replaceHosts(operator, plan, healths, {
    cluster: flags.name,
    invitation: invitation.id,
  });
  const lacksAgents = reports.some((health) => health.lacksAgents);
  savePlan(folder, { ...plan, unreached, nodes, ...(lacksAgents && { isDeployed: true }) });
  if (lacksAgents) return flags;
  if (await askToUnconfine(reports, flags)) return { ...flags, unconfined: true };

  const lost = reports.find(({ host, isSkipped }) => !isSkipped && unreached.includes(host));
  if (lost !== undefined && flags.json !== true) {
    note(`To take a host out of the cluster, run ${quoteCommand(`down ${lost.host}`, flags.name)}.`);
  }

  let shown: readonly HostHealth[] = reports;
  if (plan.serveOnly) {
    const limited = await limitHosts({ ...plan, nodes }, reports, invitation.id);
    savePlan(folder, { ...plan, unreached, nodes: limited.nodes });
    for (const warning of limited.warnings) note(warning);
    shown = limited.reports;
  } else if (deploy !== undefined) {
    shown = await deploy(reports);
  }
  printHosts(await checkConnected(operator, shown), flags);
  return undefined;
}

async function askToUnconfine(reports: readonly HostHealth[], flags: UpFlags): Promise<boolean> {
  const hosts = reports.filter(({ cannotConfine }) => cannotConfine).map(({ host }) => host);
  if (hosts.length === 0 || !mayAsk(flags)) return false;
  return confirm(
    `bubblewrap does not work on ${foldNames(hosts, Infinity)}, so deployed code could read ampmesh's keys and other parts' secrets. Run it unconfined on all hosts?`,
  );
}
