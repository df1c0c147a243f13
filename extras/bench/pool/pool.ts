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
/** `open` is where the search for the central router's best concurrency begins. */
const parts = {
  agents: { job: jobs.agents, isUnequal: false, open: 48 },
  documents: { job: jobs.documents, isUnequal: false, open: 160 },
  dialogues: { job: jobs.dialogues, isUnequal: false, open: 160 },
  reviews: { job: jobs.reviews, isUnequal: false, open: 80 },
  'unequal-agents': { job: jobs.agents, isUnequal: true, open: 36 },
  'unequal-documents': { job: jobs.documents, isUnequal: true, open: 96 },
  'unequal-dialogues': { job: jobs.dialogues, isUnequal: true, open: 112 },
};
const thresholds = { share: 0.9, looseShare: 0.85, chat: 2 };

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
    const { open, ...work } = parts[name as keyof typeof parts];
    const trial: Trial = { ...work, ...sizes[size], seed };
    const { central, leastLoaded, openPerServer } = runBaselines(trial, open);

    const chats = timeChats(trial);
    const mesh = await runOnMesh(trial, {
      ...chats.hooks,
      dialogueCount: countDialogues(trial, central),
      onProgress(rates) {
        const { x: second, y: rate } = smooth(rates).at(-1)!;
        progress?.(`${name}: ${Math.round(rate)} tokens a second for each GPU, after ${second} s`);
      },
    });

    for (const [router, rates] of Object.entries({ mesh, central, leastLoaded })) {
      figures[`${name}.${router}`] = Math.round(findSteadyRate(rates));
      if (name === names[0]) lines.push({ name: lineNames[router]!, isCurve: true, points: smooth(rates) });
    }
    figures[`${name}.central.openPerServer`] = openPerServer;
    const against = (rates: readonly number[]) => round(findSteadyRate(mesh) / findSteadyRate(rates));
    const share = size === 'large' || trial.isUnequal ? thresholds.looseShare : thresholds.share;
    goals.push(atLeast(`${name}: against the central router`, against(central), share));
    if (name === 'agents' || name === 'documents') {
      goals.push(atLeast(`${name}: against the least loaded server`, against(leastLoaded), 2));
    }

    const { idleMs, busyMs } = chats.read();
    figures[`${name}.chat.idleMs`] = idleMs;
    figures[`${name}.chat.busyMs`] = busyMs;
    const slowdown = round(busyMs / idleMs);
    goals.push(atMost(`${name}: a chat's first token, against an idle pool`, slowdown, thresholds.chat));
  }

  if (plot !== undefined) {
    const axes = {
      xName: 'Seconds since the start of the batch',
      yName: 'Tokens a second for each simulated GPU',
    };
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
function countDialogues({ job, serverCount, seconds }: Trial, central: readonly number[]): number {
  const endedCount = (seconds * findSteadyRate(central)) / (job.turns * job.written);
  return Math.round(serverCount * (1.2 * endedCount + 300));
}

function smooth(rates: readonly number[]) {
  const step = 10;
  const means = Array.from({ length: rates.length / step }, (_, at) => ({
    x: step * (at + 1),
    y: rates.slice(step * at, step * (at + 1)).reduce((sum, rate) => sum + rate) / step,
  }));
  return [{ x: 0, y: 0 }, ...means];
}
