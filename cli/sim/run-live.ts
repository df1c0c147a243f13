/**
 * `ampmesh sim run --live`: runs a scenario on real nodes, one seed at a time. User-written agents are compared with
 * their simulation.
 */

import { appendFileSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { comparePairs, describe, type SampleComparison } from '../../analysis/intervals.ts';
import { AmpError } from '../../protocol/errors.ts';
import { countOf } from '../../protocol/formatting/count-of.ts';
import { SimModelService } from '../../sim/llm/index.ts';
import { type PeersScenario, peersModel } from '../../sim/peers/index.ts';
import { openScenario } from '../../sim/scenario/built-in.ts';
import { contrastRuns, pairsMin, testContrasts } from '../../sim/scenario/compare.ts';
import { readAliased } from '../../sim/scenario/deprecated-names.ts';
import { type FinishedRun, planRuns, type RunTask } from '../../sim/scenario/run-task.ts';
import { runTasks } from '../../sim/scenario/runner.ts';
import { type DescribedFigure, findOwnMetrics } from '../../sim/scenario/samples.ts';
import { resolveScenario, type ScenarioFile, type Threshold } from '../../sim/scenario/scenario-file.ts';
import { describePoint, describeThreshold, summarise } from '../../sim/scenario/summary.ts';
import { type Point, parseSeeds } from '../../sim/scenario/sweep.ts';
import { exitCodes } from '../terminal/exit.ts';
import { json, note, print } from '../terminal/screen.ts';
import { noteProgress, planLive, untilInterrupted } from './calibrate.ts';
import { createModelCaller } from './call-model.ts';
import { short } from './conclude.ts';

export interface RunLiveInit {
  readonly point: Point;
  readonly seeds?: string;
  readonly isJson: boolean;
  readonly out?: string | undefined;
}

/** @throws AmpError AMP-1903 for what real nodes cannot do or cannot be watched doing. */
export async function runLive(scenario: string, { point, seeds, isJson, out }: RunLiveInit): Promise<void> {
  const file = openScenario(scenario, { isOverridden: true });
  const hasLiveAgents = file.model === peersModel && file.tree.entries.has('agents');
  if (out !== undefined && !hasLiveAgents) {
    refuseWithLive({ out });
  }
  const numbers = parseSeeds(seeds ?? file.seeds);
  if (file.model === peersModel) return runBoth(file, { point, seeds: numbers, isJson, out });
  const plans = numbers.map((seed) => planLive(scenario, point, seed));
  const { measureLiveRun, runLiveGossip } = await import('../../sim/live/index.ts');
  const runs: Readonly<Record<string, number>>[] = [];
  for (const [at, plan] of plans.entries()) {
    noteProgress(`seed ${numbers[at]}`);
    const run = await untilInterrupted((signal) => runLiveGossip(plan, { progress: noteProgress, signal }));
    if (run === undefined) return;
    runs.push(measureLiveRun(plan, run));
  }
  conclude(file, numbers, runs, isJson);
}

/** Below this share of equal teams, the two runs took different courses. */
const sameTeamShareMin = 0.8;

type Figures = Readonly<Record<string, number>>;

/** Runs user-written agents on real nodes, then simulates the same seeds. */
async function runBoth(
  file: ScenarioFile,
  { point, seeds, isJson, out }: Omit<RunLiveInit, 'seeds'> & { readonly seeds: readonly number[] },
): Promise<void> {
  const { checkLiveAgents, runLiveAgents } = await import('./live-agents.ts');
  const scenario = resolveScenario(file, point) as PeersScenario;
  checkLiveAgents(scenario);
  const grid = Object.fromEntries(Object.entries(point).map(([name, value]) => [name, [value]]));
  if (scenario.agents !== undefined) return runTeamBoth(file, planRuns(file, grid, seeds), isJson, out);
  const callModel = createModelCaller(file.path);
  const service = new SimModelService(callModel);
  const live: Figures[] = [];
  for (const seed of seeds) {
    const run = await untilInterrupted(async (signal) => {
      const figures = await runLiveAgents(scenario, { seed, service, progress: noteProgress, signal });
      signal.throwIfAborted();
      return figures;
    });
    if (run === undefined) return;
    live.push(run);
  }
  noteProgress('the same, simulated');
  const runs = await runTasks(planRuns(file, grid, seeds), { callModel });
  const simulated = runs.map(({ result }) => result.metrics);
  const ownMetrics = findOwnMetrics(runs);
  const isCounted = (metric: string) =>
    ownMetrics.get(metric) !== 'measure' &&
    (live.some((run) => metric in run) || readAliased(peersModel.metrics, metric) === undefined);
  // A counter that no agent raised in a run is 0. A measure that no agent took is missing, as are the figures of the
  // model and the observer.
  const zeros = Object.fromEntries(file.metrics.filter(isCounted).map((metric) => [metric, 0]));
  const pick = (run: Figures) =>
    Object.fromEntries(
      Object.entries({ ...zeros, ...run }).filter(([metric]) => file.metrics.includes(metric)),
    );
  const unseen = file.metrics.filter((metric) => !live.some((run) => metric in pick(run)));
  if (unseen.length > 0) note(`Not measured on real nodes: ${unseen.join(', ')}.`);
  conclude(file, seeds, live.map(pick), isJson, simulated.map(pick));
}

/** Simulates a team, which finds a faulty rule quickly, and then asks the same questions on real nodes. */
async function runTeamBoth(
  file: ScenarioFile,
  tasks: readonly RunTask[],
  isJson: boolean,
  folder = join('sim-out', file.name),
): Promise<void> {
  const { runLiveTeam } = await import('./live-team.ts');
  mkdirSync(folder, { recursive: true });
  noteProgress(`simulating ${countOf(tasks.length, 'run')} first`);
  const simulated = await runTasks(tasks, {
    workerCount: 1,
    failed: ({ task, what }) => {
      throw new AmpError(
        'AMP-1903',
        `The simulation of ${describePoint(task.point)} failed: ${what}`,
        {},
        undefined,
        'No real node was started.',
      );
    },
  });
  const path = join(folder, `live-${new Date().toISOString().replaceAll(':', '-')}.jsonl`);
  for (const run of simulated) saveAnswers(path, 'simulated', run);
  const real: FinishedRun[] = [];
  for (const task of tasks) {
    const progress = (words: string) =>
      noteProgress(`real run ${real.length + 1} of ${tasks.length}, ${words}`);
    const result = await untilInterrupted((signal) =>
      runLiveTeam(task.settings as PeersScenario, { seed: task.seed, progress, signal }),
    );
    if (result === undefined) return note(`Answers of the finished runs: ${path}`);
    saveAnswers(path, 'real', { task, result });
    real.push({ task, result });
  }
  const isSeen = (metric: string) => metric in real[0]!.result.metrics;
  const about = {
    ...file,
    metrics: file.metrics.filter(isSeen),
    thresholds: file.thresholds.filter(({ metric }) => isSeen(metric)),
  };
  const unwatched = [...new Set([...file.metrics, ...file.thresholds.map(({ metric }) => metric)])].filter(
    (metricName) => !isSeen(metricName),
  );
  const { points, thresholds } = summarise(about, real);
  const { metrics, seeds } = points[0]!;
  const beside = summarise(about, simulated).points[0]!.metrics;
  const teamsOf = (runs: readonly FinishedRun[]) =>
    runs.flatMap(({ result }) => result.cases!.map(({ agents }) => String(agents.toSorted())));
  const differences = testContrasts(contrastRuns(simulated, real, about.metrics));
  const teams = teamsOf(simulated);
  const sameTeamCount = teamsOf(real).filter((team, at) => team === teams[at]).length;
  const ok = thresholds.every((threshold) => threshold.ok);
  if (isJson) {
    print(
      json({
        scenario: file.name,
        mode: 'live',
        seeds,
        metrics,
        simulated: beside,
        differences,
        sameTeamCount,
        thresholds,
        unwatched,
        ok,
      }),
    );
  } else {
    print(
      `${file.question} ${countOf(seeds.length, 'seed')}, with 95 % intervals:`,
      ...about.metrics.map((name) => `    ${name}: ${describeOverlap(metrics[name]!, beside[name]!)}`),
      ...differences.map(
        ({ metric, difference, interval: { low, high } }) =>
          `    ${metric}, real minus simulated: ${short(difference)}${low < high ? ` [${short(low)}, ${short(high)}]` : ''}`,
      ),
      `The same agents worked on ${sameTeamCount} of ${countOf(teams.length, 'question')}.`,
      ...thresholds.map(
        (threshold) =>
          `${threshold.ok ? 'met   ' : 'FAILED'} ${describeThreshold(threshold)}: ${short(threshold.value)}`,
      ),
      ...unwatched.map((metric) => `${metric} cannot be measured on real nodes.`),
    );
  }
  note(`Answers of both runs: ${path}`);
  if (seeds.length < pairsMin) {
    note(`Warning: With fewer than ${pairsMin} seeds, overlapping intervals say little.`);
  }
  if (sameTeamCount < sameTeamShareMin * teams.length) {
    note(
      'Warning: The real nodes often chose other agents. Compare the answers: a close choice can depend on timing, and changes all later records.',
    );
  }
  for (const warning of new Set(real.flatMap(({ result }) => result.notes ?? []))) {
    note(`Warning: ${warning}`);
  }
  if (!ok) process.exitCode = exitCodes.threshold;
}

function saveAnswers(path: string, nodes: string, { task: { point, seed }, result }: FinishedRun): void {
  const lines = result.cases!.map(
    ({ metrics: { messages: _, ...own }, ...outcome }) =>
      `${JSON.stringify({ nodes, point, seed, ...outcome, ...own })}\n`,
  );
  appendFileSync(path, lines.join(''));
}

function describeOverlap(real: DescribedFigure, simulated: DescribedFigure): string {
  const show = ({ mean, interval, method }: DescribedFigure) =>
    method === 'none' ? short(mean) : `${short(mean)} [${short(interval.low)}, ${short(interval.high)}]`;
  const isOverlapping =
    real.interval.low <= simulated.interval.high && simulated.interval.low <= real.interval.high;
  const verdict =
    real.method === 'none' ? '' : `; the intervals ${isOverlapping ? 'overlap' : 'do NOT overlap'}`;
  return `real ${show(real)}, simulated ${show(simulated)}${verdict}`;
}

function conclude(
  file: ScenarioFile,
  seeds: readonly number[],
  runs: readonly Figures[],
  isJson: boolean,
  simulated?: readonly Figures[],
): void {
  const names = [...new Set(runs.flatMap(Object.keys))];
  const beside: Readonly<Record<string, SampleComparison>> = Object.fromEntries(
    names.flatMap((metric) => {
      const pairs = runs.flatMap((run, i) => {
        const left = simulated?.[i]?.[metric];
        const right = run[metric];
        return left === undefined || right === undefined ? [] : [[left, right] as const];
      });
      return pairs.length === 0 ? [] : [[metric, comparePairs(pairs)]];
    }),
  );
  const metrics = Object.fromEntries(
    names.map((metric) => [metric, describe(runs.flatMap((run) => run[metric] ?? []))]),
  );
  const isWatched = ({ metric }: Threshold) => metric in metrics;
  const thresholds = file.thresholds.filter(isWatched).map((threshold) => {
    const value = metrics[threshold.metric]![threshold.statistic];
    const { atLeast = value, atMost = value } = threshold;
    return { ...threshold, value, ok: value >= atLeast && value <= atMost };
  });
  const unwatched = file.thresholds.filter((threshold) => !isWatched(threshold)).map(({ metric }) => metric);
  const ok = thresholds.every((threshold) => threshold.ok);
  const summary = {
    scenario: file.name,
    mode: 'live',
    seeds,
    metrics,
    thresholds,
    unwatched,
    ok,
    ...(simulated === undefined ? {} : { simulated: beside }),
  };
  if (isJson) print(json(summary));
  else {
    const lines = [
      `${file.question} On real nodes, ${countOf(seeds.length, 'seed')}:`,
      ...Object.entries(metrics).map(([name, { mean, min, max }]) => {
        const [low, middle, high] = [min, mean, max].map((value) => Number(value.toPrecision(4)));
        return `    ${name} ${middle} (${low} to ${high})${describeBeside(beside[name])}`;
      }),
      ...thresholds.map(
        (threshold) =>
          `${threshold.ok ? 'met   ' : 'FAILED'} ${describeThreshold(threshold)}: ${Number(threshold.value.toPrecision(4))}`,
      ),
      ...unwatched.map((metric) => `not checked: ${metric} cannot be measured on real nodes`),
    ];
    print(...lines);
  }
  if (!ok) process.exitCode = exitCodes.threshold;
}

function describeBeside(found: SampleComparison | undefined): string {
  if (found === undefined) return '';
  const { mean, difference, interval, isClear, equalCount, pairCount } = found;
  const [own, apart, low, high] = [mean, difference, interval.low, interval.high].map((value) =>
    Number(value.toPrecision(3)),
  );
  if (pairCount < 2) {
    return `; simulated ${own}: a difference of ${apart} (one seed, so there is no interval)`;
  }
  const verdict = isClear ? 'a clear difference' : 'no clear difference';
  return `; simulated ${own}: ${verdict}, ${apart} [${low}, ${high}]; equal in ${equalCount} of ${countOf(pairCount, 'seed')}`;
}

/** What belongs to runs in a folder, not to real nodes. @throws AmpError AMP-1502 */
export function refuseWithLive(flags: { readonly out?: string; readonly shard?: string | undefined }): void {
  const refused = (['out', 'shard'] as const).find((flag) => flags[flag] !== undefined);
  if (refused !== undefined) {
    throw new AmpError(
      'AMP-1502',
      `--${refused} cannot be used with --live, which writes no results folder.`,
    );
  }
}
