/** What the workloads, the faults and the checks of one run share. */
import type { Agent } from 'ampmesh/client';
import type { TestMesh } from 'ampmesh/testing';
import { fieldsOf } from '../../protocol/fields-of.ts';
import type { VirtualWorld } from '../../testing/virtual-world.ts';
import { type Fault, isOneOf, type Plan } from './plans/plan.ts';
import type { Placement } from './plans/program.ts';
import { isGentle } from './plans/severity.ts';
import type { Provider } from './provider.ts';
import type { Supervisor } from './supervisor.ts';

export interface Simulation {
  readonly plan: Plan;
  readonly mesh: TestMesh;
  readonly virtual: VirtualWorld;
  readonly supervisor: Supervisor;
  readonly provider: Provider;
  /** It owns the stored work. No fault ends it, and it waits for any node. */
  readonly owner: Agent;
  /** The faults that have begun, each with the node that it has hit. */
  readonly faults: Fault[];
  /** The ids of the batches and workflows so far. */
  readonly runIds: string[];
  /** Reports a broken guarantee. `rule` is the same for all its examples. */
  breach(rule: string, detail: unknown): void;
  /** Adds a line to the trace of a replay. */
  note(line: string): void;
}

/** Its agents have started. */
export interface Workload {
  /** Runs beside the faults. */
  run(): Promise<unknown>;
  /** Runs in the healed mesh. */
  check(): Promise<void>;
}

/** Whether work on these machines must not notice the faults: they are gentle, or only stop other machines. */
export function areSpared({ plan, faults }: Simulation, ...placements: (Placement | undefined)[]): boolean {
  const nodes = placements.flat();
  const isElsewhere = (fault: Fault) =>
    isOneOf(['crash', 'kill', 'stop', 'freeze', 'disk'], fault) && !nodes.includes(fault.node);
  return isGentle(plan) || faults.every(isElsewhere);
}

export function describeError(error: unknown): string {
  const { code, name, message, facts } = fieldsOf(error);
  return `${code ?? name} (${fieldsOf(facts).outcome}) ${String(message).slice(0, 400)}`;
}
