/** Warns about an extreme value that may be a typo and could decide a total or a ranking. The answer names its row. */

import type { Table } from '../../../../apps/documents/files/table/table.ts';
import { figure, plain } from '../markdown.ts';
import type { Query } from './query.ts';
import { filterRows } from './run-query.ts';

/**
 * A value is suspicious if it is this many times the next largest, in a column with at least this many values. A lost
 * decimal point gives a factor of 10 or 100.
 */
const farFactor = 8;
const valuesMin = 20;

export function describeFarValue(
  { measure, aggregate, conditions }: Query,
  table: Table,
): string | undefined {
  const values = measure?.type === 'number' && table.sampleCount === undefined ? measure.values : undefined;
  if (measure === undefined || !values || !/^(?:sum|mean|value|deviation)$/.test(aggregate)) return undefined;
  const sorted = values.filter((value) => value > 0).sort();
  const [next = 0, largest = 0] = sorted.slice(-2);
  if (sorted.length < valuesMin || largest < farFactor * next) return undefined;
  const row = values.indexOf(largest);
  if (!filterRows(conditions, table.rowCount).includes(row)) return undefined;
  return `Check row ${table.rowNumbers[row]}, which is counted here: its ${plain(measure.name)} is ${figure(largest)}, and no other is above ${figure(next)}.`;
}
