/** The paragraph on methods that a paper needs, from what the results say of themselves. */
import type { ExperimentRecord } from './results-folder.ts';
import type { Summary } from './summary.ts';
import { describeSeeds } from './sweep.ts';

export function describeMethods({ about, version, code }: ExperimentRecord, summary: Summary): string {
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
    'A seed decides all that chance decides, and all settings share the seeds; what they have in common is in resolved.json.',
    'Figures are means over the seeds with 95 % intervals by Student’s t, and by Wilson’s for yes-or-no figures; effects of a parameter are paired by seed.',
    ...(points.some(({ metrics }) => Object.values(metrics).some((figure) => 'censored' in figure))
      ? [
          'Times that had not come when a run ended are right-censored and enter with the length of the run (restricted means).',
        ]
      : []),
    `The runs repeat bit by bit (digest ${digest.slice(0, 16)}).`,
    ...(about.source === undefined ? [] : [`Source of the model: ${about.source}.`]),
  ].join(' ');
}

/** For a list of references. */
export function describeCitation({ version, code }: ExperimentRecord): string {
  return `ampmesh: a peer-to-peer mesh for AI agents${version === undefined ? '' : `, version ${version}`}, code ${code}. Software, Apache-2.0.`;
}
