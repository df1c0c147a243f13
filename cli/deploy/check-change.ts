/** Refuses the changes of a deployment that its running replicas and its stored states show to be harmful. */
import type { HostReport, ReplicaReport } from '../../apps/deploy/host/reports.ts';
import { readOwnSecrets } from '../../apps/deploy/plan/change-plan.ts';
import { type Deployment, hasSeveralReplicas, type Plan, type Release } from '../../apps/deploy/plan/plan.ts';
import { listHosts } from '../../apps/deploy/survey.ts';
import { readAgentKey } from '../../client/connection/index.ts';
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
  const undecided = latest.find((one) => one.undecided !== undefined)?.undecided;
  if (undecided !== undefined && deployment.needsRunOnce && hasSeveralReplicas(deployment))
    throw new AmpError('AMP-1502', `Nothing was changed. ${undecided}`);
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
    if (running.length > 0)
      release.states = {
        ...release.states,
        ...Object.fromEntries(states.map((one) => [one.name, one.version])),
      };
  }
}

/**
 * @param dropped the releases that the rollback leaves
 * @throws AmpError AMP-1502 if they have stored states that `earlier` cannot read
 */
export async function checkRollback(
  { agent, key }: Deployer,
  { environment = '' }: Deployment,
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
    const queue = `${stateQueuePrefix}${qualify('state', state, environment)}`;
    const count = await countNewerKeys(new QueueLink(agent, queue, { owner }), readable(state));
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

async function countNewerKeys(link: QueueLink, readable: number): Promise<number> {
  const { parseState } = await import('../../client/define/index.ts');
  let count = 0;
  for await (const stored of link.page<KeyShown>('keys', { withStates: true }))
    if (parseState(await link.unpack(stored)).version > readable) count += 1;
  return count;
}
