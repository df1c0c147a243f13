/** Crashes, freezes and restarts simulated machines with their agents, cuts their links, and slows their disks. */
import type { NodeId } from '../../protocol/brand.ts';
import type { SimKernel } from '../clock/kernel.ts';
import type { GossipWorld } from '../gossip/gossip-transport.ts';
import { LinkCuts, type Links, silentConnectionMs } from './link-cuts.ts';
import { PausableProcess } from './pausable-process.ts';
import { type NodePorts, pausePorts } from './pause-ports.ts';

/** The machine of code that no fault affects, such as a test. */
export const noMachine = -1;

export interface FaultyWorld {
  readonly kernel: SimKernel;
  readonly gossip: GossipWorld;
  readonly places: readonly { readonly peer: unknown }[];
  /** These two affect only the node. */
  crash(index: number): void;
  boot(index: number): unknown;
}

interface Machine {
  node: PausableProcess;
  /** Stands for all processes of its agents. */
  agents: PausableProcess;
  commitMs: number;
  /** The number of cuts that have it among their senders. */
  cutCount: number;
  /** Set while it is frozen. */
  endSilence?: (() => void) | undefined;
}

type MachineListener = (index: number, change: 'crashed' | 'restarted') => void;

export class MachineFaults {
  readonly links: LinkCuts;
  readonly #world: FaultyWorld;
  readonly #machines: readonly Machine[];
  readonly #listeners: MachineListener[] = [];

  constructor(world: FaultyWorld, count: number) {
    const { kernel } = world;
    this.#world = world;
    this.links = new LinkCuts(kernel, () => world.gossip.sever((a, b) => this.links.isClosed(a, b)));
    this.#machines = Array.from({ length: count }, () => ({
      node: new PausableProcess(kernel),
      agents: new PausableProcess(kernel),
      commitMs: 0,
      cutCount: 0,
    }));
  }

  // Faults.

  /** Like SIGKILL to all processes of the machine: its connections close at once. */
  crash(index: number): void {
    this.agentsOf(index)!.isDead = true;
    this.#world.crash(index);
    this.#endSilence(index);
    for (const listener of this.#listeners) listener(index, 'crashed');
  }

  /** Starts the node from its disk, and the agents if they have crashed. */
  restart(index: number): void {
    const machine = this.#machines[index]!;
    if (this.#world.places[index]!.peer === undefined) this.#world.boot(index);
    if (!machine.agents.isDead) return;

    machine.agents = new PausableProcess(this.#world.kernel);
    for (const listener of this.#listeners) listener(index, 'restarted');
  }

  /** Like SIGSTOP or a power cut: its connections stay open until the other nodes close them. */
  freeze(index: number): void {
    const machine = this.#machines[index]!;
    if (machine.endSilence !== undefined || machine.agents.isDead) return;
    machine.node.isFrozen = true;
    machine.agents.isFrozen = true;

    const { kernel } = this.#world;
    machine.endSilence = kernel.schedule(kernel.nowMs() + silentConnectionMs, () => {
      machine.endSilence = this.links.add((from, to) => from === index && to !== index, 0);
    });
  }

  thaw(index: number): void {
    const machine = this.#machines[index]!;
    if (machine.endSilence === undefined) return;
    this.#endSilence(index);

    const { kernel } = this.#world;
    kernel.schedule(kernel.nowMs(), () => {
      if (machine.endSilence !== undefined) return;
      machine.node.thaw();
      machine.agents.thaw();
    });
  }

  /** Cuts the links from `senders` to `receivers`, and unless `isOneWay` also back. Returns a function that ends the cut. */
  cut(senders: readonly number[], receivers: readonly number[], isOneWay = false): () => void {
    const near = new Set(senders);
    const far = new Set(receivers);
    const outbound: Links = (from, to) => from !== to && near.has(from) && far.has(to);
    const end = this.links.add(isOneWay ? outbound : (from, to) => outbound(from, to) || outbound(to, from));

    const marked = senders.flatMap((index) => this.#machines[index] ?? []);
    for (const machine of marked) machine.cutCount++;
    return () => {
      for (const machine of marked.splice(0)) machine.cutCount--;
      end();
    };
  }

  /** Makes each commit block the node for `commitMs`, as a synchronous write does. */
  slowDisk(index: number, commitMs: number): void {
    this.#machines[index]!.commitMs = commitMs;
  }

  #endSilence(index: number): void {
    const machine = this.#machines[index]!;
    machine.endSilence?.();
    machine.endSilence = undefined;
  }

  // For the simulator's other parts.

  onChange(listener: MachineListener): void {
    this.#listeners.push(listener);
  }

  faultOf(index: number): 'frozen' | 'cut off' | 'slow' | undefined {
    const { endSilence, cutCount, commitMs } = this.#machines[index]!;
    if (endSilence !== undefined) return 'frozen';
    if (cutCount > 0) return 'cut off';
    return commitMs > 0 ? 'slow' : undefined;
  }

  nodeOf(index: number): PausableProcess {
    return this.#machines[index]!.node;
  }

  /** The current life of a machine's agents, or `undefined` for {@link noMachine}. */
  agentsOf(index: number): PausableProcess | undefined {
    return this.#machines[index]?.agents;
  }

  /** Sets a timer of a machine's agents. It waits while they are frozen, and ends when they crash. Returns a cancel function. */
  setAgentTimer(index: number, delayMs: number, callback: () => void): () => void {
    const { kernel } = this.#world;
    const agents = this.agentsOf(index);
    if (agents === undefined) return kernel.schedule(kernel.nowMs() + delayMs, callback);

    let isCancelled = false;
    const cancel = kernel.schedule(kernel.nowMs() + delayMs, () =>
      agents.run(() => isCancelled || callback()),
    );
    return () => {
      isCancelled = true;
      cancel();
    };
  }

  /** Whether nothing that `from` sends reaches `to` now. */
  isSilent(from: number, to: number): boolean {
    return this.nodeOf(from).isFrozen || this.links.isCut(from, to);
  }

  /** Call it with the ports of each new life of a node. */
  attach(index: number, ports: NodePorts): void {
    const machine = this.#machines[index]!;
    machine.node = new PausableProcess(this.#world.kernel);
    machine.node.isFrozen = machine.endSilence !== undefined;
    pausePorts(ports, {
      process: machine.node,
      commitMs: () => machine.commitMs,
      transmit: (to: NodeId, send) => this.links.transmit(index, this.#world.gossip.indexOf(to), send),
    });
  }
}
