/** Generates a methods paragraph for a paper from an experiment's results. */
import type { ExperimentRecord } from './results-folder.ts';
import type { FinishedRun } from './run-task.ts';
import { groupByPoint, type Summary } from './summary.ts';
import { describeSeeds } from './sweep.ts';

const peersWords =
  'Each peer is a node with its agent. Agents join during bootMs, and figures are taken after runMs and settleMs more, in virtual milliseconds.';

export function describeMethods(
  { about, version, code }: ExperimentRecord,
  summary: Summary,
  runs: readonly FinishedRun[],
): string {
  const { points, runCount, digest } = summary;
  const names = Object.keys(points[0]?.point ?? {});
  const factors = names.map((name) => {
    const values = [...new Set(points.map(({ point }) => point[name]))];
    return `${about.labels?.[name] ?? name} (${values.join(', ')})`;
  });
  const design =
    factors.length === 0
      ? 'one setting'
      : `${points.length} settings, all combinations of ${factors.join(' and ')},`;
  const seeds = describeSeeds(points[0]?.seeds ?? []);
  const software = `ampmesh${version === undefined ? '' : ` ${version}`} (code ${code})`;
  return [
    `We simulated ${design} with the seeds ${seeds}, ${runCount} runs in all, by discrete events in virtual time with the model ${about.model.name} of ${software}.`,
    ...(about.model.name === 'peers' ? [peersWords] : []),
    `All runs share: ${describeSetting(findShared(listSettings(runs).map(({ settings }) => settings)) ?? 'nothing')}.`,
    'A seed decides all that chance decides, and all settings share the seeds; resolved.json lists each setting in full under "points".',
    'Figures are means over the seeds with 95 % intervals by Student’s t, and by Wilson’s for yes-or-no figures. Intervals of shares are cut at 0 and 1, and plots of figures that are never negative cut them at 0.',
    'Effects of a parameter, and interactions as differences of two effects, are tested by t-tests paired by seed; p-values are adjusted by Holm’s method, intervals are not.',
    ...(points.some(({ metrics }) => Object.values(metrics).some((figure) => 'censored' in figure))
      ? [
          'Times that had not come when a run ended are right-censored and enter with the length of the run (restricted means).',
        ]
      : []),
    `The runs repeat bit by bit (digest ${digest.slice(0, 16)}).`,
    ...(about.source === undefined ? [] : [`Source of the model: ${about.source}.`]),
  ].join(' ');
}

/** Of each point, with the defaults of the user's code filled in. */
export function listSettings(runs: readonly FinishedRun[]) {
  return groupByPoint(runs).map(([run]) => {
    const { task, result } = run!;
    const own = result.ownSettings === undefined ? {} : { settings: result.ownSettings };
    return { point: task.point, settings: { ...task.settings, ...own } };
  });
}

/** The parts that are equal in all values; `undefined` when there are none. */
function findShared(values: readonly unknown[]): unknown {
  const [first] = values;
  if (typeof first !== 'object' || first === null)
    return values.every((value) => value === first) ? first : undefined;
  const parts = Object.keys(first)
    .map((key) => [key, findShared(values.map((value) => Object(value)[key]))] as const)
    .filter(([, shared]) => shared !== undefined);
  if (parts.length === 0) return undefined;
  return Array.isArray(first) ? parts.map(([, shared]) => shared) : Object.fromEntries(parts);
}

function describeSetting(value: unknown): string {
  if (Array.isArray(value)) return value.map(describeSetting).join('; ');
  if (typeof value !== 'object' || value === null) return String(value);
  return Object.entries(value)
    .map(([key, part]) => `${key} ${typeof part === 'object' ? `(${describeSetting(part)})` : part}`)
    .join(', ');
}

/** For a list of references. */
export function describeCitation({ version, code }: ExperimentRecord): string {
  return `ampmesh: a peer-to-peer mesh for AI agents${version === undefined ? '' : `, version ${version}`}, code ${code}. Software, Apache-2.0.`;
}
