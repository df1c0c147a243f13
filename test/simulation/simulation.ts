/** What the workloads, the faults and the checks of one run share. */
import type { Agent } from 'ampmesh/client';
import type { TestMesh } from 'ampmesh/testing';
import { sleep } from '../../client/connection/index.ts';
import { isErrorNamed } from '../../protocol/errors.ts';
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

/** The ids of the Raft groups of the running nodes. */
export const listGroups = ({ virtual }: Simulation): ReadonlySet<string> =>
  new Set(virtual.world.places.flatMap(({ peer }) => peer?.keeping.made?.machine.group?.id ?? []));

/**
 * A node that is cut off before it has heard of the keepers starts a Raft group of its own, which lacks the others' work
 * until they merge. Only while there are several groups, a request for missing work is repeated.
 * @param earlier the groups when the work was stored. All nodes of such a group may be down now.
 */
export async function afterMerge(
  simulation: Simulation,
  earlier: ReadonlySet<string>,
  request: () => Promise<unknown>,
): Promise<unknown> {
  function isSplit(): boolean {
    const isNodeDown = simulation.virtual.world.places.some(({ peer }) => peer === undefined);
    const groups = isNodeDown ? listGroups(simulation).union(earlier) : listGroups(simulation);
    return groups.size > 1;
  }

  for (;;) {
    // The groups may merge while the answer is on its way.
    const wasSplit = isSplit();
    try {
      return await request();
    } catch (error) {
      if (!isErrorNamed(error, 'no-such-task') || !(wasSplit || isSplit())) throw error;
      await sleep(1_000);
    }
  }
}

export function describeError(error: unknown): string {
  const { code, name, message, facts } = fieldsOf(error);
  return `${code ?? name} (${fieldsOf(facts).outcome}) ${String(message).slice(0, 400)}`;
}
