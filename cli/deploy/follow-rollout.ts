/** Waits until a deployment has its replicas, or its new version is rejected, and prints the progress. */

import { setTimeout as sleep } from 'node:timers/promises';
import { probationCallCount } from '../../apps/deploy/host/judge-trial.ts';
import { findDeployment } from '../../apps/deploy/plan/change-plan.ts';
import type { Plan } from '../../apps/deploy/plan/plan.ts';
import {
  describeDeployment,
  listHosts,
  type ShownDeployment,
  type Surveyor,
} from '../../apps/deploy/survey.ts';
import { countOf } from '../../protocol/formatting/count-of.ts';
import { describeEnvironment } from '../agent/dev/choose-environment.ts';
import type { NodeChoice } from '../connect/find-nodes.ts';
import { exitCodes } from '../terminal/exit.ts';
import { json, note, print } from '../terminal/screen.ts';
import type { Deployer } from './as-deployer.ts';
import { noteStateVersions } from './check-change.ts';
import { describeReplica } from './show-deployments.ts';
import { describeStrandedTasks } from './stranded-tasks.ts';

export interface FollowFlags extends NodeChoice {
  /** False with `--no-wait`. */
  readonly wait?: boolean;
}

/** Reports arrive as events, but the loss of a host is only the passing of time. */
const lookMs = 100;
/** How long the state may stay the same while a replica fails or no host answers, and otherwise while nothing is under way. */
const stuckMs = { degraded: 8_000, updating: 60_000 };

/** Sets the exit code to 1 unless the newest version runs. The hosts go on without this command. */
export async function followRollout(
  deployer: Deployer,
  plan: Plan,
  name: string,
  flags: FollowFlags,
  jsonFacts: object = {},
): Promise<void> {
  const { lastVersion: version } = findDeployment(plan, name);
  if (flags.wait === false) {
    return print(
      flags.json === true
        ? json({ name, version, ...jsonFacts })
        : `Stored version ${version} of ${name}. "ampmesh deploy status" shows its progress.`,
    );
  }
  const shown = await awaitRollout(deployer.survey, plan, name, flags);
  const rejection = shown.rejected.find((rejected) => rejected.version === version);
  const ok = shown.state === 'ready' && shown.version === version;
  if (!ok) process.exitCode = exitCodes.failure;
  if (ok && shown.wanted > 0) {
    await deployer.change(({ deployments }) => {
      const deployment = deployments.find((deployment) => deployment.name === name);
      const [latest, earlier] = deployment?.releases ?? [];
      if (earlier === undefined || latest?.version !== version) return;

      noteStateVersions(deployment!, shown.replicas);
      // Hosts that all restart with empty disks, as in a Slurm job, would otherwise repeat the trial.
      if (!shown.isOnProbation) latest.isProven = true;
    });
  }
  if (flags.json === true) return print(json({ ok, ...shown, ...jsonFacts }));
  const stranded = shown.environment === undefined ? [] : await describeStrandedTasks(deployer.agent);
  for (const notice of [...shown.notices, ...stranded]) note(`Warning: ${notice}`);
  const running = shown.replicas.filter(
    (replica) => replica.state === 'running' && replica.version === shown.version,
  );
  const undecided = running.find((replica) => replica.undecided !== undefined)?.undecided;
  if (undecided !== undefined && running.length > 1) note(`Warning: ${undecided}`);
  if (shown.environment !== undefined) note(describeEnvironment(shown.environment, 'NAME'));
  const machines = [...new Set(running.map(({ machine }) => machine))];
  const where = `${countOf(running.length, 'replica')}${machines.length === 0 ? '' : ` on ${machines.join(', ')}`}`;
  const logs = `"ampmesh logs ${name}" has the output of its replicas.`;
  const isUncalled =
    version > 1 && running.length > 0 && running.every(({ done, failed }) => done + failed === 0);
  const caution = isUncalled
    ? ['This version starts, but nobody has called it yet, so its skills are untested.']
    : [];
  if (shown.isOnProbation) {
    caution.push(
      `Until ${probationCallCount} calls have ended, the hosts roll it back if it fails too many.`,
    );
  }
  if (ok) return print(`Version ${version} of ${name} runs: ${where}.`, ...caution);
  if (rejection !== undefined) {
    return print(
      `Version ${version} of ${name} is rejected. ${rejection.reason}`,
      `Version ${shown.version} stays: ${where}. ${logs}`,
    );
  }
  if (shown.problem !== undefined) {
    return print(`Version ${version} of ${name} does not work. ${shown.problem}`, logs);
  }
  if (shown.replicas.length === 0) {
    return print(
      `Version ${version} of ${name} is stored, but no admitted host with free memory answers. It starts when one does.`,
    );
  }
  print(`Version ${version} of ${name} has ${where}, of ${shown.wanted}. The hosts keep trying. ${logs}`);
}

export async function awaitRollout(
  survey: Surveyor,
  plan: Plan,
  name: string,
  flags: NodeChoice,
): Promise<ShownDeployment> {
  const deployment = findDeployment(plan, name);
  let lines = new Set<string>();
  let changedAtMs = performance.now();
  for (; ; await sleep(lookMs)) {
    const reports = await survey.listDetailed();
    const shown = describeDeployment(plan, deployment, reports);
    const now = new Set(
      shown.replicas.map(
        (replica) => `${replica.machine}: version ${replica.version} is ${describeReplica(replica)}`,
      ),
    );
    const news = [...now].filter((line) => !lines.has(line));
    if (news.length > 0 || now.size !== lines.size) changedAtMs = performance.now();
    if (flags.json !== true && news.length > 0) note(...news);
    lines = now;
    const hosts = listHosts(plan, deployment, reports);
    // Another command may have changed the plan since.
    const isOutdated = hosts.some(({ serial }) => serial > plan.serial);
    if (isOutdated) {
      const latest =
        (await survey.describe()).plans.find(({ deployer }) => deployer === plan.deployer) ?? plan;
      const same = latest.deployments.find(
        (candidate) => candidate.name === name && candidate.lastVersion === deployment.lastVersion,
      );
      if (!same?.releases.length) return shown;
      if (latest.serial > plan.serial) return awaitRollout(survey, latest, name, flags);
    }
    const isBusy = shown.replicas.some(
      ({ state, isOnTrial }) => isOnTrial || (state !== 'running' && state !== 'failing'),
    );
    if (shown.state === 'ready') return shown;
    if (!isBusy && performance.now() - changedAtMs > stuckMs[shown.state]) return shown;
  }
}
