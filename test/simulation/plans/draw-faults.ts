/** Draws the faults of a plan, and its wrong clocks. */
import type { RandomStream } from '../../../sim/clock/random.ts';
import { times } from './draw-program.ts';
import {
  deploymentFaults,
  type Fault,
  type FaultKind,
  isOneOf,
  linkFaults,
  listWorkers,
  machineFaults,
  modelFaults,
  type Plan,
  restartFaults,
} from './plan.ts';
import { endsNode, isGentle, shortRestartMs } from './severity.ts';

const faultsMax = 5;
const dayMs = 86_400_000;
/** They lie around the times after which a worker, a connection, a machine and a caller count as lost. */
const lengthsMs = [100, 100, 1_500, 1_500, 4_000, 4_000, 8_000, 8_000, 18_000, 25_000, 45_000];

/** @param staysGentle keeps only the faults with which the plan stays gentle */
export function drawFaults(random: RandomStream, plan: Plan, staysGentle: boolean): Fault[] {
  const deployed = [...listWorkers(plan)].flatMap(([name, nodes]) => (typeof nodes === 'number' ? [] : name));
  const possible: FaultKind[] = [
    ...machineFaults,
    ...(['crash', 'kill', 'stop', 'freeze'] as const),
    ...(plan.nodes > 1 ? linkFaults : []),
    ...(deployed.length > 0 ? deploymentFaults : []),
    ...(plan.model ? modelFaults : []),
  ];
  // An agent needs the clock of its node, and could move to one with another.
  const fitting = possible.filter((kind) => plan.clocks.length === 0 || !isOneOf(restartFaults, { kind }));
  const kinds = random.shuffle(fitting).slice(0, staysGentle ? 6 : 3);
  const spanMs = random.pick([4_000, 8_000, 16_000]);

  function draw(): Fault {
    const kind = random.pick(kinds);
    const fault = { kind, atMs: 1_500 + random.below(spanMs), node: random.below(plan.nodes) };
    if (isOneOf(deploymentFaults, fault)) return { ...fault, forMs: 0, agent: random.pick(deployed) };

    const shortMs = endsNode(fault) ? [100, shortRestartMs] : [1_500, 4_000, 8_000];
    const timed = { ...fault, forMs: random.pick(staysGentle ? shortMs : lengthsMs) };
    if (kind === 'disk') return { ...timed, amountMs: random.pick([20, 200]) };
    if (kind === 'clock') return { ...timed, amountMs: random.pick([-40_000, -3_000, 3_000, 40_000]) };

    const mayAim =
      (plan.batch ?? plan.workflow) && isOneOf(['crash', 'kill', 'stop', 'freeze', 'cut'], fault);
    return mayAim && random.chance(0.6) ? { ...timed, aimsAtRunner: true } : timed;
  }

  const count = 1 + random.below(faultsMax);
  const faults: Fault[] = [];
  for (const fault of times(3 * faultsMax, draw)) {
    const fits = !staysGentle || isGentle({ ...plan, faults: [...faults, fault] });
    // The guarantees hold while a minority of the clocks is wrong.
    const isSecondClock = fault.kind === 'clock' && faults.some(({ kind }) => kind === 'clock');
    if (fits && !isSecondClock && faults.length < count) faults.push(fault);
  }
  return faults.toSorted((a, b) => a.atMs - b.atMs);
}

export function drawMachineFault(random: RandomStream, node: number): Fault {
  return {
    kind: random.pick(['crash', 'freeze', 'cut', 'kill'] as const),
    node,
    atMs: 2_500 + random.below(4_000),
    forMs: random.pick([4_000, 10_000, 45_000]),
  };
}

/**
 * A minority of the clocks can be wrong: by less than the manual allows for agents, or by up to a day. The machines with
 * the latter get no agents, but may lead the keepers.
 */
export function drawClocks(random: RandomStream, nodes: number) {
  const all = times(nodes, (node) => node);
  const wrong = random.chance(0.15) ? random.shuffle(all.slice(1)).slice(0, Math.floor((nodes - 1) / 2)) : [];
  const isFar = random.chance(0.5);
  const drawErrorMs = () => (isFar ? random.pick([90_000, 3_600_000, dayMs]) : 3_000 + random.below(22_000));

  return {
    clocks: wrong.map((node) => ({ node, aheadMs: random.pick([1, -1]) * drawErrorMs() })),
    usable: all.filter((node) => !(isFar && wrong.includes(node))),
  };
}
