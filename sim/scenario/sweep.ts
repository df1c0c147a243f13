/** Defines the runs of an experiment: every combination of parameter values, with every seed. */
import { AmpError } from '../../protocol/errors.ts';
import type { ScalarValue } from './located.ts';

/** Parameter values of one point of the grid, in the order of the sweep's keys. */
export type Point = Readonly<Record<string, ScalarValue>>;

/** The maximum number of runs. A larger grid is almost certainly a mistake. */
const runsMax = 1_000_000;

/** Parses seeds such as `1..30`, `7` or `1,5,10..12`, and removes duplicates. @throws AmpError AMP-1903 */
export function parseSeeds(text: string): readonly number[] {
  const seeds: number[] = [];
  for (const part of text.split(',')) {
    const match = /^\s*(\d+)(?:\.\.(\d+))?\s*$/.exec(part);
    if (match === null) {
      throw new AmpError('AMP-1903', `"${text}" is not a list of seeds. Write 1..30 or 1,2,7.`);
    }
    const first = Number(match[1]);
    const last = Number(match[2] ?? match[1]);
    if (last < first || last - first >= runsMax) {
      throw new AmpError(
        'AMP-1903',
        `The seeds ${part.trim()} must be an ascending range of at most ${runsMax} seeds.`,
      );
    }
    for (let seed = first; seed <= last; seed++) seeds.push(seed);
  }
  return [...new Set(seeds)];
}

/** Formats seeds in the syntax that {@link parseSeeds} reads. */
export function describeSeeds(seeds: readonly number[]): string {
  const parts: [number, number][] = [];
  for (const seed of seeds) {
    const open = parts.at(-1);
    if (open !== undefined && seed === open[1] + 1) open[1] = seed;
    else parts.push([seed, seed]);
  }
  return parts.map(([first, last]) => (first === last ? `${first}` : `${first}..${last}`)).join(',');
}

/**
 * Values of one swept parameter: a list, or `0..0.4 step 0.05`. Duplicates are removed, because their identical runs
 * would narrow the confidence intervals. @throws AmpError AMP-1903
 */
export function parseValues(value: ScalarValue | readonly ScalarValue[]): readonly ScalarValue[] {
  if (Array.isArray(value)) return [...new Set<ScalarValue>(value)];
  if (typeof value !== 'string') return [value as ScalarValue];
  const match = /^\s*(-?[\d.]+)\.\.(-?[\d.]+)(?:\s+step\s+([\d.]+))?\s*$/.exec(value);
  if (match === null) return [...new Set(value.split(',').map((part) => toScalar(part.trim())))];
  const first = Number(match[1]);
  const last = Number(match[2]);
  const step = Number(match[3] ?? 1);
  const count = Math.floor((last - first) / step + 1e-9) + 1;
  const isValidRange = step > 0 && count >= 1 && count <= runsMax;
  if (!isValidRange) {
    throw new AmpError('AMP-1903', `"${value}" is not a range. Write 0..40 step 5.`);
  }
  // Rounded, so that 0.15 is 0.15 and not 0.15000000000000002 in every table.
  return Array.from({ length: count }, (_, i) => Number((first + i * step).toPrecision(12)));
}

/** Parses a command-line word as a boolean, a number or a string, as YAML would. */
export function toScalar(word: string): ScalarValue {
  if (word === 'true' || word === 'false') return word === 'true';
  return word !== '' && Number.isFinite(Number(word)) ? Number(word) : word;
}

/** All combinations; the last key varies fastest. An empty grid is one point. @throws AmpError AMP-1903 */
export function expandGrid(grid: Readonly<Record<string, readonly ScalarValue[]>>): readonly Point[] {
  const size = Object.values(grid).reduce((product, values) => product * values.length, 1);
  if (size < 1 || size > runsMax) {
    throw new AmpError('AMP-1903', `The grid has ${size} points, but must have from 1 to ${runsMax}.`);
  }
  let points: Point[] = [{}];
  for (const [key, values] of Object.entries(grid)) {
    points = points.flatMap((point) => values.map((value) => ({ ...point, [key]: value })));
  }
  return points;
}
