/** Replicas in the test mesh, with the proofs that the hosts of a deployment would issue. */
import {
  type AgentDefinition,
  certifyReplicas,
  describeUndecided,
  fail,
  type RunningAgent,
  type StartAgentsInit,
} from '../client/define/index.ts';

export interface TestDeployInit {
  /** A count, or the node of each replica. @default one on each running node */
  readonly replicas?: number | readonly number[];
}

export interface TestDeployment {
  /** The replicas that run now. */
  readonly replicas: readonly RunningAgent[];
  /** Starts the next version on the nodes that run, and then retires this one as a host does. An earlier definition is a rollback. */
  upgrade(agent: AgentDefinition): Promise<void>;
  /** Ends a replica at once, as `kill -9` does, and starts another in its place. */
  crash(replica: { readonly did: string }): Promise<void>;
}

export interface DeploymentParts {
  readonly mesh: string;
  isRunning(node: number): boolean;
  start(agent: AgentDefinition, node: number, init: StartAgentsInit): Promise<RunningAgent>;
  /** `start` is called when a crashed machine restarts. */
  onRestart(start: (node: number) => Promise<void>): void;
  /** Reports a promise that the test does not await. */
  step<Value>(method: string, work: Promise<Value>): Promise<Value>;
}

export async function deployReplicas(
  parts: DeploymentParts,
  first: AgentDefinition,
  nodes: readonly number[],
): Promise<TestDeployment> {
  const certify = await certifyReplicas(parts.mesh);
  const nodeOf = new Map<RunningAgent, number>();
  const listReplicas = () => [...nodeOf.keys()].filter(({ signal }) => !signal.aborted);
  let current = first;
  let version = 1;

  function refuseUndecided(agent: AgentDefinition): void {
    const problem = nodes.length > 1 && describeUndecided(agent);
    if (problem) fail(problem);
  }

  async function startOn(wanted: readonly number[]): Promise<void> {
    const running = wanted.filter(parts.isRunning);
    const started = await Promise.all(
      running.map((node) => parts.start(current, node, { certify, version: String(version) })),
    );
    for (const [at, replica] of started.entries()) nodeOf.set(replica, running[at]!);
  }

  async function upgrade(next: AgentDefinition): Promise<void> {
    if (next?.name !== first.name) fail(`\`upgrade\` takes an agent that is also named ${first.name}.`);
    refuseUndecided(next);
    const old = listReplicas();
    current = next;
    version += 1;

    await startOn(nodes);
    await Promise.all(old.map((replica) => replica.retire()));
  }

  async function crash(given: { readonly did: string }): Promise<void> {
    const replica =
      listReplicas().find(({ did }) => did === given?.did) ?? fail('`crash` takes one of the `replicas`.');
    replica.agent.close();
    await startOn([nodeOf.get(replica)!]);
  }

  refuseUndecided(first);
  parts.onRestart((node) => startOn(nodes.filter((candidate) => candidate === node)));
  await startOn(nodes);
  return {
    get replicas() {
      return listReplicas();
    },
    upgrade: (next) => parts.step('upgrade', upgrade(next)),
    crash: (replica) => parts.step('crash', crash(replica)),
  };
}
