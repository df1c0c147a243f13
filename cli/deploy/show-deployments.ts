/** `ampmesh deploy status`, which `ampmesh status` includes, and the logs of a deployment's replicas. */

import { setTimeout as sleep } from 'node:timers/promises';
import { fetchLogs } from '../../apps/deploy/host/replica-logs.ts';
import { listDeployments } from '../../apps/deploy/plan/plan.ts';
import { listHosts, type ShownReplica, type Survey } from '../../apps/deploy/survey.ts';
import { reasonOf } from '../../client/connection/index.ts';
import { AmpError } from '../../protocol/errors.ts';
import type { ModelUsage, UsageReport } from '../../protocol/models/usage-report.ts';
import { nameSkill, sumWork } from '../../protocol/work/work-report.ts';
import type { NodeChoice } from '../connect/find-nodes.ts';
import { listUsageGaps, readModelUsage } from '../inspect/model-usage.ts';
import { exitCodes } from '../terminal/exit.ts';
import { json, note, print, table } from '../terminal/screen.ts';
import { asDeployer } from './as-deployer.ts';
import { describeStrandedTasks } from './stranded-tasks.ts';

/** Hosts answer requests for lines, and push none. */
const followMs = 1_000;

export function describeReplica({ state, isOnTrial, problem }: ShownReplica): string {
  if (state === 'failing') return `failing: ${problem}`;
  return state === 'running' && isOnTrial ? 'on trial' : state;
}

export function surveyDeployments(flags: NodeChoice): Promise<Survey> {
  return asDeployer(flags, async ({ agent, survey }) => {
    await survey.callRoll();
    const { plans: _, ...found } = await survey.describe();
    const hasEnvironments = found.deployments.some(({ environment }) => environment !== undefined);
    const stranded = hasEnvironments ? await describeStrandedTasks(agent) : [];
    return { ...found, problems: [...found.problems, ...stranded] };
  });
}

export async function showDeployments(flags: NodeChoice): Promise<void> {
  const deploymentSurvey = await surveyDeployments(flags);
  const ok =
    deploymentSurvey.problems.length === 0 &&
    deploymentSurvey.deployments.every(({ state }) => state !== 'degraded');
  if (!ok) process.exitCode = exitCodes.failure;
  const report = deploymentSurvey.deployments.length === 0 ? undefined : await readAgentsUsage(flags);
  const deployed = new Set(deploymentSurvey.deployments.flatMap(({ replicas }) => listAgentNames(replicas)));
  const usage = report?.usage.filter(({ agent = '' }) => deployed.has(agent)) ?? [];
  if (flags.json === true) return print(json({ ok, ...deploymentSurvey, usage }));

  printDeployments(deploymentSurvey, usage);
  if (report !== undefined) for (const line of listUsageGaps(report)) print(`note   ${line}`);
  if (deploymentSurvey.deployments.length === 0 && ok) print('Nothing is deployed.');
  if (deploymentSurvey.hosts.length === 0) {
    return print('No host answers. "ampmesh deploy invite" admits some.');
  }
  const rows = deploymentSurvey.hosts.map(({ machine, pass, labels, deployer }) => [
    machine,
    pass,
    labels.join(', '),
    `…${deployer.slice(-8)}`,
  ]);
  print('', table(['host', 'pass', 'labels', 'deployer'], rows));
}

/** @param usage by agent, from the ledgers of the shared models */
export function printDeployments({ deployments, problems }: Survey, usage: readonly ModelUsage[] = []): void {
  for (const {
    name,
    state,
    version,
    bundle,
    wanted,
    label,
    replicas,
    rejected,
    problem,
    notices,
    environment,
    isOnProbation,
    graph,
  } of deployments) {
    const runningCount = replicas.filter((replica) => replica.state === 'running').length;
    const where = label === undefined ? '' : ` on hosts with the label ${label}`;
    print(
      '',
      `${name}${environment ? ` (environment ${environment}${graph === 'own' ? ', own graph' : ''})` : ''}: ${state}, version ${version} (${bundle.slice(0, 8)}), ${runningCount} of ${wanted} replicas${where}`,
    );
    const rows = replicas.map((replica) =>
      [
        replica.machine,
        replica.version,
        describeReplica(replica),
        replica.done + replica.failed,
        replica.failed,
        replica.crashCount,
      ].map(String),
    );
    if (rows.length > 0) print(table(['machine', 'version', 'health', 'calls', 'failed', 'crashes'], rows));
    printWork(replicas);
    printSharedUsage(replicas, usage);
    if (problem !== undefined) {
      print(replicas.length === 0 ? problem : `${problem} "ampmesh deploy rollback ${name}" goes back.`);
    }
    if (isOnProbation) print(`Version ${version} is on probation, because too few of its calls have ended.`);
    for (const notice of notices) print(`note   ${notice}`);
    for (const rejection of rejected) print(`Version ${rejection.version} was rejected. ${rejection.reason}`);
  }
  for (const problem of problems) print(`note   ${problem}`);
}

/** A deployer needs no operator's token, so the usage may be refused. */
async function readAgentsUsage(flags: NodeChoice): Promise<UsageReport | undefined> {
  try {
    const report = await readModelUsage(flags, { by: 'agent' });
    return report.isEverybody ? report : undefined;
  } catch (error) {
    if (!(error instanceof AmpError)) throw error;
    note(`The costs of shared models are not shown: ${error.what}`);
    return undefined;
  }
}

const listAgentNames = (replicas: readonly ShownReplica[]) =>
  replicas.flatMap(({ names = [] }) => names.flatMap((name) => /^agent (.+)/.exec(name)?.[1] ?? []));

/** The ledgers outlast upgrades, rollbacks and restarts. */
function printSharedUsage(replicas: readonly ShownReplica[], usage: readonly ModelUsage[]): void {
  const names = listAgentNames(replicas);
  const rows = usage
    .filter(({ agent = '' }) => names.includes(agent))
    .map(({ agent, calls, inputTokens, outputTokens, cost }) =>
      [agent, calls, inputTokens + outputTokens, cost === 0 ? '' : cost.toFixed(4)].map(String),
    );
  if (rows.length > 0) print(table(['agent', 'calls to shared models this month', 'tokens', 'cost'], rows));
}

/** Each skill and each agent's LLM calls, summed over the replicas since their latest start. */
function printWork(replicas: readonly ShownReplica[]): void {
  const skills = Map.groupBy(
    replicas.flatMap((replica) => replica.skills ?? []),
    nameSkill,
  );
  const work = [...skills].map(([name, all]) => {
    const { open, done, failed } = sumWork(all);
    const oldest =
      open === 0 ? '' : `${Math.round(Math.max(...all.map((queue) => queue.oldestMs)) / 1_000)} s`;
    return [name, done + failed, failed, open, oldest].map(String);
  });
  if (work.length > 0) print(table(['skill', 'calls', 'failed', 'open', 'oldest'], work));

  const agents = Map.groupBy(
    replicas.flatMap((replica) => replica.llm ?? []),
    ({ agent }) => agent,
  );
  const usage = [...agents].map(([name, all]) => {
    const sum = (what: 'calls' | 'tokens' | 'cost') => all.reduce((total, usage) => total + usage[what], 0);
    return [name, sum('calls'), sum('tokens'), sum('cost') === 0 ? '' : sum('cost').toFixed(4)].map(String);
  });
  if (usage.length > 0) print(table(['agent', 'LLM calls since its start', 'tokens', 'cost'], usage));

  for (const { machine, state, problem } of replicas) {
    if (state === 'running' && problem !== undefined) print(`Latest problem on ${machine}: ${problem}`);
  }
}

/** Prints the lines of all hosts in the order of their times. Returns false if no deployment has this name. */
export function showReplicaLogs(name: string, count: number, isFollowing: boolean): Promise<boolean> {
  return asDeployer({ json: true }, async ({ agent, proofs, survey }) => {
    await survey.callRoll();
    const { plans } = await survey.describe();
    const found = plans.flatMap((plan) =>
      listDeployments(plan).flatMap((deployment) => (deployment.name === name ? { plan, deployment } : [])),
    );
    if (found.length === 0) return false;
    const cursors = new Map<string, number>();
    const failures = new Set<string>();
    for (let wanted = count; ; wanted = Number.MAX_SAFE_INTEGER) {
      const hosts = found.flatMap(({ plan, deployment }) => listHosts(plan, deployment, survey.watch.list()));
      if (hosts.length === 0 && !isFollowing) {
        throw new AmpError(
          'AMP-1408',
          `No host of ${name} answers, and only they have its log.`,
          {},
          undefined,
          'See "ampmesh deploy status".',
        );
      }

      const reading = hosts.map(async ({ host, machine }) => {
        const request = { name, proofs, after: cursors.get(host) ?? 0, count: Math.max(1, wanted) };
        const lines = await fetchLogs(agent, host, request).catch((error: unknown) => {
          if (!failures.has(host)) {
            note(`The lines of ${machine} are missing. ${reasonOf(error).replace(host, machine)}`);
          }
          failures.add(host);
          process.exitCode = exitCodes.failure;
          return [];
        });
        if (lines.length > 0) cursors.set(host, lines.at(-1)!.number);
        return lines.map((line) => ({ ...line, machine }));
      });
      const lines = (await Promise.all(reading)).flat().sort((a, b) => a.atMs - b.atMs);
      for (const { atMs, machine, version, text } of lines.slice(Math.max(0, lines.length - wanted))) {
        print(`${new Date(atMs).toLocaleString('sv')} ${machine} v${version}: ${text}`);
      }
      if (!isFollowing) return true;
      await sleep(followMs);
    }
  });
}
