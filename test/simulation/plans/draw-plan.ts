/** Draws a plan from a seed. The seed first chooses the size of the mesh, and which workloads and faults exist at all. */
import { RandomStream } from '../../../sim/clock/random.ts';
import { drawClocks, drawFaults, drawMachineFault } from './draw-faults.ts';
import { drawProgram, times } from './draw-program.ts';
import { withRequests } from './draw-requests.ts';
import { drawBatch, drawDurableRuns, drawTasks, drawWorkflow, drawWrites } from './draw-workloads.ts';
import type { Plan } from './plan.ts';
import { agentCount, type Placement, type Program } from './program.ts';

/** A run's cost grows with its nodes. With 3, 4 and 5, the keepers have a majority to lose. */
const nodeCounts = [1, 1, 2, 2, 2, 3, 3, 3, 3, 3, 3, 4, 5];
const thinCount = 2;
const memoryInterval = 20;

export function drawPlan(seed: number): Plan {
  const random = RandomStream.fromSeed(seed).split('plan');
  if (random.chance(0.04)) {
    const plan = drawLostMachinePlan(seed);
    return random.chance(0.5) ? withThinAgents(plan) : plan;
  }

  const nodes = random.pick(nodeCounts);
  const { clocks, usable } = drawClocks(random, nodes);
  const workloads = drawWorkloads(random, usable);
  const callers = [random.pick(usable), random.pick(usable)] as const;
  const calm = {
    seed,
    nodes,
    callers,
    clocks,
    faults: [],
    checksMemory: seed % memoryInterval === 0,
    ...workloads,
  };
  const plan = { ...calm, faults: drawFaults(random, calm, random.chance(0.5)) };

  const hasLongFault = plan.faults.some(({ forMs, node }) => forMs > 40_000 && node === callers[0]);
  if (!random.chance(hasLongFault ? 0.8 : 0.03)) return plan;
  return { ...plan, longCall: { node: random.pick(usable), ms: hasLongFault ? 70_000 : 25_000 } };
}

/** A program whose agents each have a machine, of which one fails. Thin and Python agents play these too. */
export function drawLostMachinePlan(seed: number): Plan {
  const random = RandomStream.fromSeed(seed).split('lost machine');
  const isUpgraded = random.chance(0.3);

  function place(at: number): Placement {
    if (!isUpgraded && random.chance(0.6)) return at + 1;
    return random.pick([[at + 1], [at + 1, ((at + 1) % agentCount) + 1]]);
  }
  const program = withRequests(random, drawProgram(random, place));
  const upgrades = random
    .shuffle(times(agentCount, (at) => `w${at}`))
    .slice(0, 2)
    .map((agent) => ({ kind: 'upgrade', agent, node: 0, atMs: random.below(4_000), forMs: 0 }) as const);

  const faults = isUpgraded ? upgrades : [drawMachineFault(random, 1 + random.below(agentCount))];
  return { seed, nodes: agentCount + 1, callers: [0, 0], clocks: [], faults, program };
}

/** Thin agents have no replicas, and outlive their simulated machine. So the faults hit the other agents. */
export function withThinAgents(plan: Plan): Plan {
  const program = plan.program!;
  const agents = program.agents.map((agent, at) =>
    at < thinCount ? { ...agent, nodes: at + 1, hasOnMessage: false, isScoped: true, isThin: true } : agent,
  );
  const toOther = (at: number) => thinCount + (at % thinCount);
  const faults = plan.faults.map((fault) =>
    fault.agent === undefined
      ? { ...fault, node: toOther(fault.node - 1) + 1 }
      : { ...fault, agent: `w${toOther(Number(fault.agent.slice(1)))}` },
  );
  return { ...plan, faults, program: { ...program, agents } };
}

/** @param usable the machines that may have agents */
function drawWorkloads(random: RandomStream, usable: readonly number[]) {
  const replicaShare = random.pick([0, 0.4, 1]);
  // Workers on one machine leave the others to the keepers and runners.
  const homes = random.chance(0.4) ? [random.pick(usable)] : usable;
  const place = (): Placement =>
    random.chance(replicaShare) ? times(1 + random.below(2), () => random.pick(homes)) : random.pick(homes);

  const main = random.pick([
    'program',
    'program',
    'program',
    'batch',
    'batch',
    'batch',
    'workflow',
    'durableRuns',
  ]);
  const has = (name: string, share = 0.06) => name === main || random.chance(share);
  const batch = has('batch') ? drawBatch(random, place()) : undefined;
  const workflow = has('workflow') ? drawWorkflow(random, place()) : undefined;
  const drawn = has('program', 0.03) ? drawCalledProgram(random, place) : undefined;
  // A runner does not decline a broadcast, which then outlasts the vote or the bid that waits for it.
  const program = (batch || workflow) && JSON.stringify(drawn)?.includes('"cast"') ? undefined : drawn;

  // A program needs the script, which knows each of its steps.
  const hasModel = !program && (batch || workflow) && random.chance(0.6);
  return {
    model: hasModel ? { node: random.pick(homes), isHosted: random.chance(0.5) } : undefined,
    program,
    batch,
    workflow,
    durableRuns: has('durableRuns') ? drawDurableRuns(random, place()) : undefined,
    tasks: has('tasks', 0.15) ? drawTasks(random, place()) : undefined,
    writes: has('writes', 0.15) ? drawWrites(random) : undefined,
  };
}

function drawCalledProgram(random: RandomStream, place: () => Placement): Program {
  const plain = drawProgram(random, place);
  const program = random.chance(0.3) ? withRequests(random, plain) : plain;
  return { ...program, jobs: program.jobs.map((job) => ({ ...job, by: random.pick([undefined, 0, 1]) })) };
}
