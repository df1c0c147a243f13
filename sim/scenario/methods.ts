/** Generates a methods paragraph for a paper from an experiment's results. */

import type { PeersScenario } from '../peers/peers-scenario.ts';
import { isAllRefused } from './caveats.ts';
import { findFactors } from './contrasts.ts';
import type { ExperimentRecord } from './results-folder.ts';
import type { FinishedRun } from './run-task.ts';
import { cellsOf, type DescribedFigure, groupByPoint, isKnown, typeOf, unitOf } from './samples.ts';
import type { ScenarioAbout } from './scenario-file.ts';
import { describeLlms, describeSetup, joinWords } from './setup-sentences.ts';
import type { Summary } from './summary.ts';
import { describeSeeds } from './sweep.ts';

const modeWords = {
  full: 'In the full mode, agents ran on the real node software, with simulated links, clocks and disks.',
  light: 'In the light mode, agents communicated directly over simulated links, without the node software.',
  stepped: 'In the stepped mode, there was no network, and messages arrived without delay or loss.',
};

/** The modes that the runs of a `peers` scenario used. */
export function listModes(runs: readonly FinishedRun[]): readonly (keyof typeof modeWords)[] {
  const own = runs.filter(({ task }) => task.model === 'peers');
  return [...new Set(own.map(({ task }) => (task.settings as PeersScenario).mode ?? 'full'))];
}

/** Names the interval that each metric really has. */
export function describeIntervals(
  about: ScenarioAbout,
  { points }: Summary,
  runs: readonly FinishedRun[],
): string {
  const figures = points
    .flatMap(({ metrics }) => Object.entries(metrics))
    .filter(([name]) => isKnown(runs, name));
  const list = (has: (figure: DescribedFigure, name: string) => boolean) =>
    joinWords(figures.filter(([name, figure]) => has(figure, name)).map(([name]) => `“${name}”`));
  const shares = about.metrics.filter((name) => typeOf(about, runs, name) === 'share');
  const sentences = [
    [list(({ unit, count }) => unit === undefined && count > 1), 'Values of $ are means over the seeds.'],
    [
      list(({ unit }) => unit === 'question'),
      'Values of $ are means over the questions, each averaged over the seeds.',
    ],
    [
      list(({ method }) => method === 'student'),
      'The 95 % confidence intervals of $ use Student’s t distribution.',
    ],
    [
      list(({ isTwoWay }) => isTwoWay === true),
      'Standard errors of $ treat questions and seeds as crossed random factors (two-way analysis of variance). The variance of a mean is the variance by question plus the variance by seed minus the residual variance, with Satterthwaite’s degrees of freedom. If the variance by question or by seed alone is larger, that variance and its degrees of freedom are used.',
    ],
    [
      list(({ method }, name) => method === 'student' && shares.includes(name)),
      'The intervals of $ are clipped to the range from 0 to 1.',
    ],
    [
      list(
        ({ method, interval, deviation }, name) =>
          method === 'student' && !shares.includes(name) && deviation > 0 && interval.low === 0,
      ),
      'The intervals of $ are clipped at 0, because no value was negative.',
    ],
    [
      list(({ method }) => method === 'wilson'),
      'The 95 % confidence intervals of $ are Wilson score intervals.',
    ],
    [list(({ method }) => method === 'none'), 'No interval is given for $ where there is only one value.'],
  ] as const;
  return sentences
    .flatMap(([names, sentence]) => (names === '' ? [] : sentence.replace('$', () => names)))
    .join(' ');
}

export function describeMethods(
  { about, version, code }: ExperimentRecord,
  summary: Summary,
  runs: readonly FinishedRun[],
): string {
  const { points, runCount, digest } = summary;
  const factors = [...findFactors(runs)].map(
    ([name, levels]) => `${about.labels?.[name] ?? name} (${levels.join(', ')})`,
  );
  const seedList = [...new Set(points.flatMap(({ seeds }) => seeds))];
  const seeds = `the random ${seedList.length === 1 ? 'seed' : 'seeds'} ${describeSeeds(seedList).replaceAll('..', ' to ').replaceAll(',', ', ')}`;
  const design =
    factors.length === 0
      ? `We performed ${runCount === 1 ? 'one run' : `${runCount} runs`}, with ${seeds}.`
      : `We varied ${joinWords(factors)}${factors.length > 1 ? ' in all combinations' : ''}. Each of the ${points.length} settings was run with ${seeds}, for ${runCount} runs in total.`;
  const isTested = points.length > 1 && Object.values(points[0]!.metrics).some(({ count }) => count > 1);
  const hasCategories = [...findFactors(runs).values()].some(
    (levels) => levels.length > 2 && levels.some((level) => typeof level !== 'number'),
  );
  const [metric = ''] = about.metrics;
  const isTwoWay = groupByPoint(runs).every((group) => group.length > 1 && cellsOf(group, metric).length > 1);
  const pairing = isTwoWay ? 'question and seed, with both as crossed random factors' : unitOf(runs, metric);
  const isStepped = runs.every(({ task }) => task.settings.mode === 'stepped');
  const software = `the ${isStepped ? '' : 'discrete-event '}simulator of ampmesh${version === undefined ? '' : ` ${version}`}`;
  const settings = listSettings(runs).map((setting) => setting.settings as Partial<PeersScenario>);
  const hasOwnCode = settings.some(
    (setting) => 'behaviour' in setting || 'program' in setting || 'agents' in setting,
  );
  return [
    about.model.name === 'peers'
      ? `We used ${software}.`
      : `We used ${software}, with its built-in model “${about.model.name}”. This model simulates one mechanism, without full nodes or an LLM.`,
    design,
    ...listModes(runs).map((mode) => modeWords[mode]),
    ...describeSetup(about, settings, {
      questions: runs.flatMap(({ result }) => result.cases?.length ?? []),
      agents: runs.flatMap(({ result }) => result.agentCount ?? []),
    }),
    ...describeLlms(runs),
    describeIntervals(about, summary, runs),
    ...(isTested
      ? [
          `Effects of parameters were tested with t-tests paired by ${pairing}${hasCategories ? ', with Bonferroni’s adjustment when the lowest and highest of several categories are compared' : ''}.`,
        ]
      : []),
    ...(isTested && findFactors(runs).size > 1
      ? ['Interactions were tested as differences of two effects, with p-values adjusted by Holm’s method.']
      : []),
    ...(!isAllRefused(runs) && about.plots?.some(({ x, scale }) => x !== undefined && scale === 'log-log')
      ? ['Exponents were fitted by least squares to the logarithms of single runs.']
      : []),
    ...(points.some(({ metrics }) => Object.values(metrics).some((figure) => 'censored' in figure))
      ? [
          'If an event had not occurred when a run ended, its time is right-censored and counts as the duration of the run, so the reported means are lower bounds.',
        ]
      : []),
    `The scenario’s settings are listed in the file resolved.json${settings.some((setting) => Array.isArray(setting.agents)) ? `, and the agents’ settings ${runs[0]?.result.agentFiles ? 'too' : 'in the agent files that it names'}` : ''}. The checksum of the results is ${digest.slice(0, 16)}, and an exact repetition gives the same checksum.`,
    `The code that produced the results has the hash ${code}, which covers the simulator${hasOwnCode ? ' together with the agents’ code of this study' : ''}.`,
    ...(about.source === undefined ? [] : [`Source of the model: ${about.source}.`]),
  ]
    .filter((sentence) => sentence !== '')
    .join(' ');
}

/** Returns the settings of each grid point, including the defaults from the user's code. */
export function listSettings(runs: readonly FinishedRun[]) {
  return groupByPoint(runs).map(([run]) => {
    const { task, result } = run!;
    const own = result.ownSettings === undefined ? {} : { settings: result.ownSettings };
    return { point: task.point, settings: { ...task.settings, ...own } };
  });
}

/** Formats a citation of this software version. */
export function describeCitation({ version }: ExperimentRecord): string {
  return `ampmesh: a peer-to-peer mesh for AI agents${version === undefined ? '' : `, version ${version}`}. Software, Apache-2.0.`;
}
