/** Collects what a new version must not clash with. Its hosts check that, because only they load its code. */
import type { HostReport } from '../../apps/deploy/host/reports.ts';
import { type Deployment, type Guards, listDeployments, type Plan } from '../../apps/deploy/plan/plan.ts';
import { listRunningNames } from '../../apps/deploy/survey.ts';
import { type Agent, readAgentKey } from '../../client/connection/index.ts';
import { findContracts } from '../../client/define/index.ts';
import { listKnownStates, readKeyVersions } from './check-change.ts';

export interface GuardFlags {
  readonly shareNames?: boolean;
  readonly force?: boolean;
  /** The models need not answer yet. */
  readonly skipsModels?: boolean;
}

interface GuardFacts {
  readonly agent: Agent;
  readonly plan: Plan;
  readonly deployment: Deployment;
  readonly reports: readonly HostReport[];
  /** The text of the key that owns the deployment's states. */
  readonly stateKey: string;
}

export async function chooseGuards(facts: GuardFacts, flags: GuardFlags): Promise<Guards> {
  const { shareNames, force, skipsModels = force } = flags;
  return {
    takenNames: shareNames ? [] : [...listTakenNames(facts), ...(await listUndeployedSkills(facts))],
    storedStates: force ? [] : await listStoredStates(facts),
    checksModels: skipsModels !== true,
  };
}

/** A name that the deployment shares already stays allowed. */
export function listTakenNames({
  plan,
  deployment,
  reports,
}: Pick<GuardFacts, 'plan' | 'deployment' | 'reports'>): Guards['takenNames'] {
  const byTitle = listRunningNames(plan, reports);
  const own = byTitle.get(deployment.name) ?? new Set();
  // The hosts may not have noticed a removal yet.
  const removed = plan.deployments.filter((deployment) => !listDeployments(plan).includes(deployment));

  return [...byTitle]
    .filter(([title]) => !removed.some(({ name }) => name === title))
    .flatMap(([by, names]) => Array.from(names.difference(own), (name) => ({ name, by })));
}

/**
 * The skills of agents that `add` or a program runs. Returns none if the deployment already has replicas, because its
 * own skills could not be told from the others.
 */
async function listUndeployedSkills({
  agent,
  deployment,
  reports,
}: GuardFacts): Promise<Guards['takenNames']> {
  const running = reports.flatMap(({ deployments }) => deployments);
  if (running.some(({ name }) => name === deployment.name)) return [];

  const { environment = '' } = deployment;
  const deployed = running.flatMap(({ replicas }) => replicas.flatMap(({ names = [] }) => names));
  const { contracts } = await findContracts(agent, undefined, environment);
  const agents = await agent.listAgents();

  return contracts.flatMap((skill) => {
    const name = `skill ${skill.name}${environment && `~${environment}`}`;
    const by = agents.find(({ did, isOnline }) => isOnline && did === skill.agent)?.name;
    return by === undefined || deployed.includes(name) ? [] : { name, by, isAgent: true };
  });
}

/** A version that has migrated no key yet stands in nobody's way. */
async function listStoredStates({
  agent,
  deployment,
  stateKey,
}: GuardFacts): Promise<Guards['storedStates']> {
  const stored: Guards['storedStates'] = [];
  for (const [name, highest] of Object.entries(listKnownStates(deployment))) {
    let version = 1;
    for await (const keyVersion of readKeyVersions(agent, await readAgentKey(stateKey), deployment, name)) {
      version = Math.max(version, keyVersion);
      if (version >= highest) break;
    }
    if (version > 1) stored.push({ name, version });
  }
  return stored;
}
