/** The faults of machines in a scenario's list `faults`. */
import type { SimKernel } from '../clock/kernel.ts';
import type { RandomStream } from '../clock/random.ts';
import { evenIslands } from '../network/faults.ts';
import type { Fail } from '../scenario/model.ts';
import { type FaultEntry, faultTimes } from '../scenario/network-keys.ts';
import { integer, number, optional, required, share } from '../scenario/shape.ts';
import { silentConnectionMs } from './link-cuts.ts';
import type { MachineFaults } from './machine-faults.ts';

type MachineFault = FaultEntry & {
  readonly peers?: readonly number[];
  readonly peerShare?: number;
  readonly to?: readonly number[];
  readonly oneWay?: boolean;
  readonly delayMs?: number;
  readonly aheadMs?: number;
};

interface FaultTargets {
  readonly kernel: SimKernel;
  readonly machines: MachineFaults;
  /** Moves the clock of a machine's node and agents. 0 corrects it. */
  readonly setClock: (index: number, aheadMs: number) => void;
}

interface FaultyScenario {
  readonly peers: number;
  readonly mode?: string;
  readonly faults?: readonly MachineFault[];
  readonly phases: { readonly bootMs: number };
}

const yearMs = 366 * 86_400_000;
const indexes = optional({ type: 'list', of: integer(0, 1_000_000) });
const common = { peers: indexes, peerShare: optional(share), ...faultTimes };

export const machineFaultCases = {
  crash: common,
  freeze: common,
  cut: { ...common, to: indexes, oneWay: optional({ type: 'boolean' }) },
  'slow-disk': { ...common, delayMs: required(number(0, 60_000)) },
  clock: { ...common, aheadMs: required(integer(-yearMs, yearMs)) },
};

export const isMachineFault = ({ kind }: FaultEntry) => Object.hasOwn(machineFaultCases, kind);

export function checkMachineFaults({ peers, mode = 'full', faults = [] }: FaultyScenario, fail: Fail): void {
  for (const fault of faults.filter(isMachineFault)) {
    const name = `a ${fault.kind} fault`;
    if (mode !== 'full') fail('faults', `the ${mode} mode does not support ${name}`, 'Use `mode: full`.');
    const hasPeers = fault.peers !== undefined;
    const hasShare = fault.peerShare !== undefined;
    if (hasPeers === hasShare) {
      fail('faults', `${name} needs either \`peers\` or \`peerShare\``, 'Write, for example, `peers: [2]`.');
    }

    const unknown = [...(fault.peers ?? []), ...(fault.to ?? [])].find((index) => index >= peers);
    if (unknown !== undefined) {
      fail('faults', `${name} names the peer ${unknown}`, `The peers have the numbers 0 to ${peers - 1}.`);
    }
  }
}

/** Call it at the start of a run. Returns a function that ends all faults, except that crashed agents stay down. */
export function scheduleMachineFaults(
  targets: FaultTargets,
  { peers, faults = [], phases }: FaultyScenario,
  random: RandomStream,
): () => void {
  const { kernel, machines } = targets;
  const startMs = kernel.nowMs();
  const all = Array.from({ length: peers }, (_, index) => index);
  const endings = new Set<() => void>();

  function during(fault: FaultEntry, fromMs: number, begin: () => () => void): void {
    const { untilMs = Infinity } = fault;
    if (untilMs <= fromMs) return;

    const cancel = kernel.schedule(startMs + fromMs, () => {
      const end = begin();
      if (fault.kind !== 'crash') endings.add(end);
      if (untilMs < Infinity) endings.add(kernel.schedule(startMs + untilMs, end));
    });
    endings.add(cancel);
  }

  for (const [at, fault] of faults.entries()) {
    const { fromMs = 0, peerShare = 0 } = fault;
    if (fault.kind === 'islands') {
      during(fault, fromMs + silentConnectionMs, () => closeIslands(machines, peers, fault));
    }
    if (!isMachineFault(fault)) continue;

    const chosen =
      fault.peers ??
      random
        .split(at)
        .shuffle([...all])
        .slice(0, Math.round(peerShare * peers));
    // A machine can fail only after it has started.
    during(fault, Math.max(fromMs, phases.bootMs), () => beginFault(targets, fault, chosen, all));
  }

  return () => {
    for (const end of endings) end();
  };
}

/** The packet rule of the fault has kept these connections silent. */
function closeIslands(machines: MachineFaults, peers: number, { count }: FaultEntry): () => void {
  const islandOf = evenIslands(peers, Number(count)).flatMap((members, island) => members.map(() => island));
  return machines.links.add((from, to) => islandOf[from] !== islandOf[to], 0);
}

/** Returns a function that ends the fault. */
function beginFault(
  { machines, setClock }: FaultTargets,
  fault: MachineFault,
  chosen: readonly number[],
  all: readonly number[],
): () => void {
  if (fault.kind === 'cut') {
    return machines.cut(chosen, fault.to ?? all.filter((index) => !chosen.includes(index)), fault.oneWay);
  }

  function apply(isOn: boolean): void {
    for (const index of chosen) {
      if (fault.kind === 'crash') machines[isOn ? 'crash' : 'restart'](index);
      else if (fault.kind === 'freeze') machines[isOn ? 'freeze' : 'thaw'](index);
      else if (fault.kind === 'clock') setClock(index, isOn ? fault.aheadMs! : 0);
      else machines.slowDisk(index, isOn ? fault.delayMs! : 0);
    }
  }
  apply(true);
  return () => apply(false);
}
