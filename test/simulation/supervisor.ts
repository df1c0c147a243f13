/** Starts the agents of a run, and after the faults starts those again that have ended. */
import { type AgentDefinition, defineAgent, type Self } from 'ampmesh/client';
import type { TestDeployment, TestMesh } from 'ampmesh/testing';
import type { VirtualWorld } from '../../testing/virtual-world.ts';
import type { Placement } from './plans/program.ts';

interface Supervised {
  readonly nodes: Placement;
  readonly definition: AgentDefinition;
  deployment?: TestDeployment;
  /** The latest life of an agent without replicas. */
  self?: Self;
}

export class Supervisor {
  /** By the signal of an agent: what the library has given to each run of its handlers. */
  readonly handlers = new Map<AbortSignal, { readonly name: string; readonly works: WeakRef<object>[] }>();
  readonly #mesh: TestMesh;
  readonly #virtual: VirtualWorld;
  readonly #agents = new Map<string, Supervised>();

  constructor(mesh: TestMesh, virtual: VirtualWorld) {
    this.#mesh = mesh;
    this.#virtual = virtual;
  }

  async start(nodes: Placement, given: AgentDefinition): Promise<void> {
    if (typeof nodes !== 'number') {
      const deployment = await this.#mesh.deploy(given, { replicas: nodes });
      this.#agents.set(given.name, { nodes, definition: given, deployment });
      return;
    }

    function onStart(self: Self): unknown {
      agent.self = self;
      return given.onStart?.(self);
    }
    const agent: Supervised = { nodes, definition: defineAgent({ ...given, onStart }) };
    this.#agents.set(given.name, agent);
    await this.#mesh.startOn(nodes, agent.definition);
  }

  /** The agent, or its replicas. */
  listRunning(name: string): readonly Self[] {
    const { deployment, self } = this.#agents.get(name)!;
    return deployment?.replicas ?? (self!.signal.aborted ? [] : [self!]);
  }

  countRunning(): number {
    return [...this.#agents.keys()].flatMap((name) => this.listRunning(name)).length;
  }

  noteHandler({ signal, name }: Self, work: object): void {
    this.handlers.getOrInsert(signal, { name, works: [] }).works.push(new WeakRef(work));
  }

  /** Runs code in the process of an agent without replicas. Resolves when the code or the agent has ended. */
  runAs(name: string, code: (self: Self) => Promise<unknown>): Promise<unknown> {
    const [self] = this.listRunning(name);
    if (self === undefined) return Promise.resolve();

    const { promise, resolve, reject } = Promise.withResolvers();
    self.signal.addEventListener('abort', resolve);
    // The timer waits while the machine is frozen.
    const node = this.#agents.get(name)!.nodes as number;
    this.#virtual.runOn(node, () => setTimeout(() => void code(self).then(resolve, reject)));
    return promise.finally(() => self.signal.removeEventListener('abort', resolve));
  }

  /** A shrunk plan may lack the deployment. */
  async upgrade(name: string): Promise<void> {
    const agent = this.#agents.get(name);
    await agent?.deployment?.upgrade(agent.definition);
  }

  async crashReplica(name: string): Promise<void> {
    const deployment = this.#agents.get(name)?.deployment;
    const replica = deployment?.replicas[0];
    if (replica !== undefined) await deployment!.crash(replica);
  }

  /** Replicas end with their node, and other agents give up after 30 s without one. */
  async restartEnded(): Promise<void> {
    const restarts = [...this.#agents].map(([name, { nodes, definition }]) => {
      if (this.listRunning(name).length >= [nodes].flat().length) return undefined;
      return typeof nodes === 'number' ? this.#mesh.startOn(nodes, definition) : this.upgrade(name);
    });
    await Promise.all(restarts);
  }
}
