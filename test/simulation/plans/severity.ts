/** Says what a plan's faults excuse. It follows from the plan alone, so it also holds for a shrunk one. */
import { type Fault, isOneOf, listWorkers, type Plan } from './plan.ts';

/** No work fails for a stall that is shorter than the time after which a machine counts as lost. */
export const shortStallMs = 15_000;
/** A worker may be disconnected for 5 s, which includes its delays between attempts to connect. */
export const shortRestartMs = 1_000;
/** The time in which agents reconnect, and keepers elect a leader. */
const recoveryMs = 3_000;

export const endsNode = (fault: Pick<Fault, 'kind'>) => isOneOf(['kill', 'stop', 'killAll', 'split'], fault);

/** The faults apart from upgrades. */
export const listDisruptions = ({ faults }: Plan) => faults.filter(({ kind }) => kind !== 'upgrade');

/** The gentle rule: if no agent ends and the faults are short, every request succeeds. */
export function isGentle(plan: Plan): boolean {
  const disruptions = listDisruptions(plan);
  const stallMs = disruptions.reduce(
    (sum, fault) => sum + fault.forMs + (endsNode(fault) ? recoveryMs : 0),
    0,
  );
  return stallMs <= shortStallMs && disruptions.every((fault) => isHidden(plan, fault));
}

function isHidden(plan: Plan, fault: Fault): boolean {
  if (isOneOf(['crash', 'blackout', 'replicaCrash', 'clock', 'modelCredit'], fault)) return false;
  if (!endsNode(fault)) return true;
  if (fault.forMs > shortRestartMs) return false;

  // Replicas, and the agent that shares a model, end with their node.
  const replicaNodes = [...listWorkers(plan).values()].filter((nodes) => typeof nodes !== 'number').flat();
  const hosts = [...replicaNodes, ...(plan.model ? [plan.model.node] : [])];
  if (fault.kind === 'split') return true;
  return fault.kind === 'killAll' || fault.aimsAtRunner ? hosts.length === 0 : !hosts.includes(fault.node);
}

/** The one machine that fails, if each agent of the program has its own, and the keepers and the caller remain. */
export function findOnlyLostMachine(plan: Plan): number | undefined {
  const { agents = [], jobs = [] } = plan.program ?? {};
  const [fault, ...others] = listDisruptions(plan);
  const homes = new Set([0, ...agents.map(({ nodes }) => [nodes].flat()[0])]);

  const isSpread = homes.size > agents.length && jobs.every(({ by }) => by === undefined);
  const isOneMachine = fault && isOneOf(['crash', 'kill', 'freeze', 'cut'], fault) && !fault.aimsAtRunner;
  const isAlone = others.length === 0 && plan.faults.length === 1;
  return isSpread && isOneMachine && isAlone && fault.node !== 0 ? fault.node : undefined;
}
