/** Refuses the changes of a deployment that its running replicas and its stored states show to be harmful. */
import type { HostReport, ReplicaReport } from '../../apps/deploy/host/reports.ts';
import { readOwnSecrets } from '../../apps/deploy/plan/change-plan.ts';
import { type Deployment, hasSeveralReplicas, type Plan, type Release } from '../../apps/deploy/plan/plan.ts';
import { listHosts } from '../../apps/deploy/survey.ts';
import { type Agent, type AgentKey, readAgentKey } from '../../client/connection/index.ts';
import { QueueLink } from '../../client/queue/index.ts';
import { AmpError } from '../../protocol/errors.ts';
import { countOf } from '../../protocol/formatting/count-of.ts';
import { qualify } from '../../protocol/identity/environment.ts';
import { stateQueuePrefix } from '../../protocol/queue/requests.ts';
import type { KeyShown } from '../../protocol/queue/task-record.ts';
import type { Deployer } from './as-deployer.ts';

export function listReplicas(
  plan: Plan,
  deployment: Deployment,
  reports: readonly HostReport[],
): ReplicaReport[] {
  return listHosts(plan, deployment, reports).flatMap(
    ({ deployments }) => deployments.find(({ name }) => name === deployment.name)?.replicas ?? [],
  );
}

/** For a change that keeps the code. The hosts refuse new code themselves. @throws AmpError AMP-1502 */
export function checkReplicaCount(deployment: Deployment, replicas: readonly ReplicaReport[]): void {
  const latest = replicas.filter(({ version }) => version === deployment.releases[0]?.version);
  const undecided = latest.find((report) => report.undecided !== undefined)?.undecided;
  if (undecided !== undefined && deployment.needsRunOnce && hasSeveralReplicas(deployment)) {
    throw new AmpError('AMP-1502', `Nothing was changed. ${undecided}`);
  }
}

/** Only running code knows the versions of its states, so the plan keeps them for a later rollback. */
export function noteStateVersions(
  { releases }: Deployment,
  replicas: readonly Pick<ReplicaReport, 'version' | 'state' | 'skills'>[],
): void {
  for (const release of releases) {
    const running = replicas.filter(
      ({ version, state }) => version === release.version && state === 'running',
    );
    const states = running.flatMap(({ skills = [] }) => skills.flatMap(({ state }) => state ?? []));
    if (running.length > 0) {
      release.states = {
        ...release.states,
        ...Object.fromEntries(states.map((state) => [state.name, state.version])),
      };
    }
  }
}

/**
 * @param dropped the releases that the rollback leaves
 * @throws AmpError AMP-1502 if they have stored states that `earlier` cannot read
 */
export async function checkRollback(
  { agent, key }: Deployer,
  deployment: Deployment,
  dropped: readonly Release[],
  earlier: Release,
): Promise<void> {
  const readable = (state: string) => earlier.states?.[state] ?? 1;
  const migrated = dropped.flatMap(({ states = {} }) =>
    Object.keys(states).filter((state) => states[state]! > readable(state)),
  );
  if (migrated.length === 0) return;

  const owner = await readAgentKey((await readOwnSecrets(key, dropped[0])).AMPMESH_STATE_KEY!);
  const faults: string[] = [];
  for (const state of new Set(migrated)) {
    let count = 0;
    for await (const version of readKeyVersions(agent, owner, deployment, state)) {
      if (version > readable(state)) count += 1;
    }
    if (count > 0) faults.push(`${countOf(count, 'key')} of the state ${state}`);
  }
  if (faults.length === 0) return;

  throw new AmpError(
    'AMP-1502',
    `Nothing was changed, because a later version has migrated ${faults.join(' and ')}. Their calls would fail with version ${earlier.version}.`,
    {},
    undefined,
    'Deploy a corrected version instead. To go back anyway, add --force.',
  );
}

/** The highest version of each state that the deployment's code has had, if that is above 1. */
export function listKnownStates({ releases, leftStates = {} }: Deployment): Record<string, number> {
  const all = [leftStates, ...releases.map(({ states = {} }) => states)].flatMap(Object.entries<number>);
  return Object.fromEntries(all.sort(([, a], [, b]) => a - b));
}

/** Yields the stored version of each key of a state. */
export async function* readKeyVersions(
  agent: Agent,
  owner: AgentKey,
  { environment = '' }: Deployment,
  state: string,
): AsyncIterable<number> {
  const { parseState } = await import('../../client/define/index.ts');
  const link = new QueueLink(agent, `${stateQueuePrefix}${qualify('state', state, environment)}`, { owner });
  for await (const stored of link.page<KeyShown>('keys', { withStates: true })) {
    yield parseState(await link.unpack(stored)).version;
  }
}
