/**
 * Placement and rollout, as pure functions. All hosts have the same plan and the same reports, so they agree without a
 * leader. While their views differ, they may start a replica too many, which is stopped again.
 */

import { compareText } from '../../../protocol/bytes.ts';
import { compareRoom } from '../../launch/autoscaler/plan-scaling.ts';
import type { Deployment, Release } from '../plan/plan.ts';
import { judgeProbation, judgeTrial, type TrialVerdict } from './judge-trial.ts';
import type { DeploymentReport, HostReport, HostVerdicts, ReplicaReport } from './reports.ts';

/** One admitted host, as it concerns one deployment. */
export interface HostView {
  readonly host: string;
  readonly machine: string;
  readonly room: number;
  /** The host's replicas of all deployments. */
  readonly running: number;
  readonly replicas: readonly ReplicaReport[];
  readonly lacks?: DeploymentReport['lacks'];
}

export interface RolloutFacts {
  readonly deployment: Deployment;
  readonly hosts: readonly HostView[];
  readonly verdicts: HostVerdicts;
}

export type ReplicaAction =
  | { readonly do: 'start'; readonly version: number; readonly isSurge: boolean; readonly isOnTrial: boolean }
  /** The replica finishes its calls first. */
  | { readonly do: 'stop'; readonly id: number; readonly why: string }
  /** The surge replica takes the place of an old one. */
  | { readonly do: 'keep'; readonly id: number }
  | TrialVerdict;

/** Hosts without a replica that install the version in advance, so that they take over quickly. */
const standbyCount = 2;
/** The most replicas that start at once on one host. Between starts, the host notices when it is full. */
const startingMax = 2;

export function viewHost({ host, machine, room, deployments }: HostReport, name: string): HostView {
  const running = deployments.reduce((sum, { replicas }) => sum + replicas.length, 0);
  const { replicas = [], lacks } = deployments.find((deployment) => deployment.name === name) ?? {};
  return { host, machine, room, running, replicas, lacks };
}

/**
 * Combines the verdicts about the releases of a deployment. A pass without probation is final, so no host can force the
 * others back to an old bundle.
 */
export function mergeVerdicts(
  { releases }: Deployment,
  all: readonly HostVerdicts[],
): Pick<DeploymentReport, 'passed' | 'rejected' | 'probation'> {
  const isFinal = ({ version, isProven }: Release) =>
    isProven ||
    all.some(
      (hostVerdicts) => hostVerdicts.passed.includes(version) && hostVerdicts.probation?.version !== version,
    );
  const isRejected = (version: number) =>
    all.some(({ rejected }) => rejected.some((rejection) => rejection.version === version));

  // Only the wanted release can be on probation.
  const [wanted] = releases;
  const probation =
    wanted === undefined || isFinal(wanted) || isRejected(wanted.version)
      ? undefined
      : all.find((hostVerdicts) => hostVerdicts.probation?.version === wanted.version)?.probation;
  const hasPassed = (release: Release) =>
    isFinal(release) ||
    (all.some((hostVerdicts) => hostVerdicts.passed.includes(release.version)) &&
      !isRejected(release.version));

  const passed = releases.filter(hasPassed).map(({ version }) => version);
  const rejections = all
    .flatMap(({ rejected }) => rejected)
    .filter(({ version }) => !passed.includes(version))
    // Only the host that rejected a version has the text of its error.
    .sort((a, b) => b.reason.length - a.reason.length);
  return {
    passed,
    rejected: releases.flatMap(
      ({ version }) => rejections.find((rejection) => rejection.version === version) ?? [],
    ),
    ...(probation && { probation }),
  };
}

/** The release that should run: the newest that was not rejected. */
export function findTarget({ deployment: { releases }, verdicts }: Omit<RolloutFacts, 'hosts'>): Release {
  return (
    releases.find(({ version }) => !verdicts.rejected.some((rejection) => rejection.version === version)) ??
    releases.at(-1)!
  );
}

export function countWanted({ deployment, hosts }: Omit<RolloutFacts, 'verdicts'>): number {
  return deployment.replicas === 'all'
    ? hosts.filter((host) => !isLacking(host) || host.replicas.length > 0).length
    : deployment.replicas;
}

const isLacking = ({ lacks = [] }: HostView) => lacks.length > 0;
const isRegular = ({ isSurge, state }: ReplicaReport) => !isSurge && state !== 'stopping';
const isRunning = ({ state }: ReplicaReport) => state === 'running';

/**
 * Returns how many replicas each host should have. Replicas stay where they are. A missing one goes to a host with the
 * fewest, and one moves only from a host that has two more than another.
 */
export function placeReplicas(facts: RolloutFacts): ReadonlyMap<string, number> {
  const { deployment, hosts, verdicts } = facts;
  if (deployment.replicas === 'all') {
    return new Map(hosts.map((host) => [host.host, isLacking(host) && host.replicas.length === 0 ? 0 : 1]));
  }
  const { needs } = findTarget(facts);
  const isSuitable = ({ lacks }: HostView) => needs === undefined || lacks?.length === 0;
  // If a proven version fails, the cause is the host. It keeps trying, and another host gets a replica too.
  const failsHere = (report: ReplicaReport) =>
    report.state === 'failing' && verdicts.passed.includes(report.version);
  const places = hosts.map((view) => {
    const regular = view.replicas.filter(isRegular);
    const failingCount = regular.filter(failsHere).length;
    const ready = regular.filter(isRunning).length;
    return { ...view, ready, failingCount, count: regular.length - failingCount };
  });
  const ranked = () =>
    places.toSorted((a, b) => a.count - b.count || compareRoom(a, b) || compareText(a.host, b.host));
  const emptiest = () =>
    ranked().find((replica) => replica.room > 0 && replica.failingCount === 0 && isSuitable(replica));
  const sum = (what: 'count' | 'ready') => places.reduce((all, place) => all + place[what], 0);
  const wanted = deployment.replicas;
  const isSettled = sum('ready') === sum('count');
  // Hosts can briefly disagree about room, and two of them must not stop a replica for one surplus.
  const fullest = () => places.toSorted((a, b) => b.count - a.count || compareText(a.host, b.host))[0];
  const countSpread = (fullest()?.count ?? 0) - (emptiest()?.count ?? Infinity);
  if (isSettled && sum('count') === wanted && countSpread >= 2) {
    emptiest()!.count += 1;
  } else if (isSettled || wanted === 0) {
    while (sum('count') > wanted) fullest()!.count -= 1;
  }
  for (let next = emptiest(); next !== undefined && sum('count') < wanted; next = emptiest()) next.count += 1;
  return new Map(
    places.map(({ host, count, failingCount }) => [host, wanted === 0 ? 0 : count + failingCount]),
  );
}

/** Whether this host should install the target before it has a replica of it. */
export function shouldPrepare(self: string, facts: RolloutFacts): boolean {
  if (!facts.verdicts.passed.includes(findTarget(facts).version) || countWanted(facts) === 0) return false;
  if (facts.hosts.some((host) => host.host === self && isLacking(host))) return false;
  const standbys = facts.hosts
    .filter((host) => !isLacking(host))
    .filter(({ replicas, room }) => replicas.length === 0 && room > 0)
    .sort((a, b) => compareRoom(a, b) || compareText(a.host, b.host));
  return standbys.findIndex(({ host }) => host === self) < standbyCount;
}

/** Returns this host's next steps. Called again when the steps are done, and after each report. */
export function planReplicas(self: string, facts: RolloutFacts): ReplicaAction[] {
  const { hosts, verdicts } = facts;
  const ownReplicas = hosts
    .find(({ host }) => host === self)!
    .replicas.filter(({ state }) => state !== 'stopping');
  const { version } = findTarget(facts);
  const isProven = verdicts.passed.includes(version);
  const verdict = isProven ? reviewProbation(ownReplicas, facts) : judgeTarget(ownReplicas, facts);
  if (verdict !== undefined) return [verdict];

  const serving = hosts.flatMap(({ replicas }) =>
    replicas.filter((replica) => isRegular(replica) && isRunning(replica)),
  );
  // While the target is on trial, a lost replica returns with the version that serves.
  const stable = isProven
    ? undefined
    : verdicts.passed.find((passedVersion) => serving.some((other) => other.version === passedVersion));
  const isUseless = (report: ReplicaReport) =>
    report.version !== version && (report.isSurge || (!isRunning(report) && report.version !== stable));
  const useless = ownReplicas.filter(isUseless);
  if (useless.length > 0) {
    return useless.map(({ id }) => ({ do: 'stop', id, why: 'its version is not wanted' }));
  }

  const regular = ownReplicas.filter(isRegular);
  const surplus = regular.length - placeReplicas(facts).get(self)!;
  const startingCount = regular.filter(({ state }) => state === 'installing' || state === 'starting').length;
  if (surplus < 0) {
    return startingCount < startingMax
      ? [{ do: 'start', version: stable ?? version, isSurge: false, isOnTrial: false }]
      : [];
  }
  const worth = (report: ReplicaReport) => 2 * Number(isRunning(report)) + Number(report.version === version);
  const worstFirst = regular.toSorted((a, b) => worth(a) - worth(b));
  if (surplus > 0) {
    return worstFirst.slice(0, surplus).map(({ id }) => ({ do: 'stop', id, why: 'it is surplus' }));
  }

  const old = worstFirst.find((replica) => replica.version !== version);
  const surge = ownReplicas.find(({ isSurge }) => isSurge);
  if (surge === undefined) {
    return findNextToUpgrade(facts, version, isProven) === self
      ? [{ do: 'start', version, isSurge: true, isOnTrial: !isProven }]
      : [];
  }
  if (old === undefined) return [{ do: 'keep', id: surge.id }];
  if (!isProven || !isRunning(surge)) return [];
  return [
    { do: 'keep', id: surge.id },
    { do: 'stop', id: old.id, why: `version ${version} replaces it` },
  ];
}

/** One host at a time, and only when the replica before has ended its calls. A host on which the version fails is passed over. */
function findNextToUpgrade({ hosts }: RolloutFacts, version: number, isProven: boolean): string | undefined {
  const isBusy = (report: ReplicaReport) =>
    report.version === version
      ? !isProven || (report.isSurge && report.state !== 'failing')
      : report.state === 'stopping' && !report.isSurge;
  if (hosts.some(({ replicas }) => replicas.some(isBusy))) return undefined;
  return hosts
    .filter(({ replicas }) => !replicas.some((replica) => replica.isSurge && replica.state !== 'stopping'))
    .filter(({ replicas }) => replicas.some((replica) => isRegular(replica) && replica.version !== version))
    .map(({ host }) => host)
    .sort(compareText)[0];
}

function judgeTarget(own: readonly ReplicaReport[], facts: RolloutFacts): TrialVerdict | undefined {
  const target = findTarget(facts);
  const { version } = target;
  const mine = own.filter((replica) => replica.version === version);
  // Without a fallback there is nothing to go back to.
  if (target === facts.deployment.releases.at(-1)) {
    return mine.some(isRunning) ? { do: 'pass', version } : undefined;
  }

  const others = facts.hosts.flatMap(({ replicas }) =>
    replicas.filter((replica) => replica.version !== version && isRegular(replica)),
  );
  return mine.map((replica) => judgeTrial(replica, others, target)).find((verdict) => verdict !== undefined);
}

function reviewProbation(own: readonly ReplicaReport[], facts: RolloutFacts): TrialVerdict | undefined {
  const { probation } = facts.verdicts;
  const isOnProbation = ({ version }: ReplicaReport) => version === probation?.version;
  if (probation === undefined || !own.some(isOnProbation)) return undefined;

  const replicas = facts.hosts.flatMap((host) => host.replicas.filter(isOnProbation));
  return judgeProbation(replicas, probation);
}
