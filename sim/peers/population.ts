/** Assigns settings to user-defined agents: common values, overridden per group or per agent from a file. */

import { readFileSync } from 'node:fs';
import { parse as parseCsv } from 'csv-parse/sync';
import { parse as parseYaml } from 'yaml';
import { sniffDelimiter } from '../../analysis/tables/dialect.ts';
import { AmpError } from '../../protocol/errors.ts';
import type { BehaviourSettings } from '../../protocol/programs/behaviour.ts';
import { decodeSavedText } from '../../protocol/text/index.ts';
import type { RandomStream } from '../clock/random.ts';
import {
  type Field,
  integer,
  number,
  optional,
  required,
  type Shape,
  share,
  text,
} from '../scenario/shape.ts';
import { toScalar } from '../scenario/sweep.ts';

/** A group of agents with their own settings. Its size is given by `share` or by `count`. */
export interface Part {
  readonly share?: number;
  readonly count?: number;
  readonly settings: BehaviourSettings;
}

/** Groups of agents, or the path of a file with one row of settings per agent. */
export type Population = readonly Part[] | string;

const settings: Shape = { type: 'table', of: { type: 'either', of: [number(), text, { type: 'boolean' }] } };

export const settingsField: Field = {
  ...optional(settings),
  note: 'overrides for the `settings` that the agents’ code exports; parameters reach the code only this way',
};

export const populationField: Field = {
  ...optional({
    type: 'either',
    of: [
      {
        type: 'list',
        of: {
          type: 'map',
          keys: { share: optional(share), count: optional(integer(0)), settings: required(settings) },
        },
      },
      text,
    ],
  }),
  note: 'groups of agents with their own settings, such as `{ share: 0.2, settings: { stubborn: true } }`, or a file (CSV, JSON, YAML) with one row of settings per agent',
};

export interface Drawing {
  readonly common: BehaviourSettings;
  readonly population: Population;
  readonly agentCount: number;
  readonly random: RandomStream;
  /** Reads the population's file. */
  readonly readFile?: (path: string) => Uint8Array;
}

/**
 * Returns the settings of each agent. Groups do not overlap, and a group gets fewer agents if too few are left.
 * @throws AmpError AMP-1903 for a file that cannot be read or has too few rows
 */
export function drawSettings({
  common,
  population,
  agentCount,
  random,
  readFile = (path) => readFileSync(path),
}: Drawing): readonly BehaviourSettings[] {
  if (typeof population === 'string') {
    const rows = readRows(population, readFile);
    if (rows.length < agentCount) {
      throw badFile(population, `has ${rows.length} rows for ${agentCount} agents`);
    }
    return rows.slice(0, agentCount).map((row) => ({ ...common, ...row }));
  }
  const order = random.shuffle(Array.from({ length: agentCount }, (_, agent) => agent));
  const drawn = Array.from({ length: agentCount }, () => common);
  for (const { share: part = 0, count = Math.round(part * agentCount), settings: own } of population) {
    for (const agent of order.splice(0, count)) drawn[agent] = { ...common, ...own };
  }
  return drawn;
}

function readRows(path: string, readFile: (path: string) => Uint8Array): readonly BehaviourSettings[] {
  let rows: unknown;
  try {
    const content = decodeSavedText(readFile(path));
    rows = /\.[ct]sv$/i.test(path) ? parseTable(content) : parseYaml(content);
  } catch (error) {
    throw badFile(path, `cannot be read: ${error instanceof Error ? error.message : String(error)}`);
  }
  const isRow = (row: unknown) => typeof row === 'object' && row !== null && !Array.isArray(row);
  if (!Array.isArray(rows) || !rows.every(isRow)) {
    throw badFile(path, 'is not a list of rows with names and values');
  }
  return rows as readonly BehaviourSettings[];
}

/**
 * Parses CSV. With another separator than a comma, a comma between digits is a decimal mark.
 */
function parseTable(content: string): unknown {
  const delimiter = sniffDelimiter(content);
  const cast = (cell: string) => {
    if (/^(true|false)$/i.test(cell)) return toScalar(cell.toLowerCase());
    return toScalar(delimiter === ',' ? cell : cell.replace(/^(-?\d+),(\d+)$/, '$1.$2'));
  };
  return parseCsv(content, {
    columns: true,
    delimiter,
    trim: true,
    skip_empty_lines: true,
    skip_records_with_empty_values: true,
    cast,
  });
}

function badFile(path: string, problem: string): AmpError {
  return new AmpError('AMP-1903', `The population ${path} ${problem}.`, { problem: `${path} ${problem}` });
}
