/** Tokens a second for each simulated GPU: a batch with no option, against routers that see everything. */
import { writeFile } from 'node:fs/promises';
import { drawPlot, type PlotLine } from '../../../analysis/plot.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { atLeast, atMost, type BenchGoal, type BenchReport, describeMachine, round } from '../report.ts';
import { runBaselines } from './central-router.ts';
import { findSteadyRate, jobs, type Trial } from './jobs.ts';
import { runOnMesh } from './run-on-mesh.ts';
import { timeChats } from './time-chats.ts';

/** Nothing was tuned on this one. */
const seed = 101;
const sizes = {
  tiny: { serverCount: 1, seconds: 10 },
  normal: { serverCount: 16, seconds: 240 },
  large: { serverCount: 250, seconds: 240 },
};
const parts = {
  agents: { job: jobs.agents, isUnequal: false },
  documents: { job: jobs.documents, isUnequal: false },
  dialogues: { job: jobs.dialogues, isUnequal: false },
  reviews: { job: jobs.reviews, isUnequal: false },
  unequal: { job: jobs.agents, isUnequal: true },
};

interface PoolInit {
  readonly size?: keyof typeof sizes | undefined;
  readonly part?: string | undefined;
  readonly plot?: string | undefined;
  readonly progress?: ((line: string) => void) | undefined;
}

export async function runPoolBench({
  size = 'normal',
  part,
  plot,
  progress,
}: PoolInit): Promise<BenchReport> {
  const names = part?.split(',') ?? Object.keys(parts);
  const figures: Record<string, number> = {};
  const goals: BenchGoal[] = [];
  const lines: PlotLine[] = [];

  for (const name of names) {
    if (!Object.hasOwn(parts, name)) {
      throw new AmpError('AMP-1502', `The parts are ${Object.keys(parts).join(', ')}.`, { name });
    }
    progress?.(`Simulating ${name}`);
    const trial: Trial = { ...parts[name as keyof typeof parts], ...sizes[size], seed };
    const { central, leastLoaded } = runBaselines(trial);
    const chats = timeChats(trial);
    const mesh = await runOnMesh(trial, { inputCount: countInputs(trial, central), ...chats.hooks });

    for (const [router, rates] of Object.entries({ mesh, central, leastLoaded })) {
      figures[`${name}.${router}`] = Math.round(findSteadyRate(rates));
      lines.push({ name: lineNames[router]!, panel: name, isCurve: true, points: smooth(rates) });
    }
    const against = (rates: readonly number[]) => round(findSteadyRate(mesh) / findSteadyRate(rates));
    const share = size === 'large' || trial.isUnequal ? 0.85 : 0.9;
    goals.push(atLeast(`${name}: against the central router`, against(central), share));
    if (name === 'agents' || name === 'documents') {
      goals.push(atLeast(`${name}: against the least loaded server`, against(leastLoaded), 2));
    }

    const { idleMs, busyMs } = chats.read();
    figures[`${name}.chat.idleMs`] = idleMs;
    figures[`${name}.chat.busyMs`] = busyMs;
    goals.push(atMost(`${name}: a chat's first token, against an idle pool`, round(busyMs / idleMs), 2));
  }

  if (plot !== undefined) {
    const axes = { xName: 'Seconds', yName: 'Tokens a second for each simulated GPU' };
    await writeFile(plot, drawPlot({ title: 'A batch with no option fills its GPUs', ...axes, lines }));
  }
  return { bench: 'pool', machine: describeMachine(), figures, goals };
}

const lineNames: Readonly<Record<string, string>> = {
  mesh: 'ampmesh',
  central: 'Central router',
  leastLoaded: 'Least loaded server',
};

/** Enough that some still wait at the end. */
function countInputs({ job, serverCount, seconds }: Trial, central: readonly number[]): number {
  const endedCount = (seconds * findSteadyRate(central)) / (job.turns * job.written);
  return Math.min(100_000, Math.round(serverCount * (1.2 * endedCount + 300)));
}

function smooth(rates: readonly number[]) {
  const step = 10;
  return Array.from({ length: rates.length / step }, (_, at) => ({
    x: step * (at + 1),
    y: rates.slice(step * at, step * (at + 1)).reduce((sum, rate) => sum + rate) / step,
  }));
}
