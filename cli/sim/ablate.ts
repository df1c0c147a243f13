/** `ampmesh sim ablate`: chooses the variants of a scenario, and tabulates how each differs from the baseline. */
import { AmpError } from '../../protocol/errors.ts';
import { type PeersScenario, peersModel } from '../../sim/peers/index.ts';
import { baseline, mechanisms } from '../../sim/peers/scenario-rules.ts';
import { type Ablation, describeAblation } from '../../sim/scenario/ablation.ts';
import { resolveScenario, type ScenarioFile } from '../../sim/scenario/scenario-file.ts';
import type { Point } from '../../sim/scenario/sweep.ts';

export interface AblateFlags {
  readonly without?: string;
  readonly rules?: readonly string[];
}

/** Without flags, each mechanism that the scenario can use is removed in turn. @throws AmpError AMP-1502 */
export function listVariants(
  file: ScenarioFile,
  point: Point,
  { without, rules = [] }: AblateFlags,
): string[] {
  if (file.model !== peersModel) {
    throw new AmpError(
      'AMP-1502',
      `An ablation needs \`model: peers\`, but ${file.name} has ${file.model.name}.`,
    );
  }
  if ('variant' in file.parameters || 'variant' in point) {
    throw new AmpError(
      'AMP-1502',
      'An ablation sets the parameter `variant` itself. Remove or rename yours.',
    );
  }
  const {
    agents,
    program,
    ask: { vote = 0, share = false } = {},
  } = resolveScenario(file, point) as PeersScenario;
  const usual = [
    ...((agents ?? program) === undefined ? [] : ['bidding']),
    ...['reputation', 'traces'],
    ...(share ? ['graph'] : []),
    ...(vote === 'auto' || vote > 1 ? ['votes'] : []),
  ];
  const removedByDefault = rules.length > 0 ? [] : usual;
  const removed = without?.split(',').map((name) => name.trim()) ?? removedByDefault;
  const unknown = removed.find((name) => !Object.hasOwn(mechanisms, name));
  if (unknown !== undefined) {
    throw new AmpError(
      'AMP-1502',
      `There is no mechanism "${unknown}". There are ${Object.keys(mechanisms).join(', ')}.`,
    );
  }
  return [...new Set([baseline, ...removed.map((name) => `no-${name}`), ...rules])];
}

export function renderAblation(ablation: Ablation): readonly string[] {
  const { tables, notes } = describeAblation(ablation);
  const widths = tables[0]![0]!.map((_, at) => Math.max(...tables.flat().map((row) => row[at]!.length)));
  const align = (row: readonly string[]) =>
    row
      .map((cell, at) => cell.padEnd(widths[at]!))
      .join('  ')
      .trimEnd();
  return [...tables.flatMap((rows) => ['', ...rows.map(align)]), '', ...notes];
}
