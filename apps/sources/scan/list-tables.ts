/** Gives each table of a share the name that SQL knows it by. */

import type { Gap } from '../../../protocol/sources/index.ts';
import { type Input, kindOf } from '../kinds/index.ts';
import { parquetName } from '../kinds/table/index.ts';
import type { Table } from '../source.ts';
import { describeUnreadInput } from './order.ts';

export interface NamedTable {
  /** Standard tables of several inputs have the same name, and are stacked. */
  readonly name: string;
  readonly table: Table;
  readonly input: Input;
}

export const lineTables: readonly string[] = ['lines', 'requests'];
const standardNames = [...lineTables, 'commits', 'commit_files', 'diffs'];

/** Tables with the same name are not stacked, because one may be a backup. They get their file's name as a prefix. */
export async function listTables(inputs: readonly Input[]): Promise<{ tables: NamedTable[]; gaps: Gap[] }> {
  const found: Omit<NamedTable, 'name'>[] = [];
  const gaps: Gap[] = [];
  for (const input of inputs.toSorted((a, b) => a.file.localeCompare(b.file))) {
    try {
      for (const table of (await kindOf(input).listTables?.(input)) ?? []) found.push({ table, input });
    } catch (error) {
      gaps.push(describeUnreadInput(input, error, 'was not read'));
    }
  }

  const namesakes = Map.groupBy(found, ({ table }) => table.name.toLowerCase());
  const taken = new Set([...standardNames, ...namesakes.keys()]);
  const tables = found.map(({ table, input }) => {
    const lower = table.name.toLowerCase();
    // A Parquet export does not take the name from the table beside it.
    const rivals = namesakes
      .get(lower)!
      .filter((namedTable) => parquetName.test(input.file) || !parquetName.test(namedTable.input.file));
    const isUnique = rivals.length === 1 && !standardNames.includes(lower);
    if (table.isStandard || isUnique) return { name: table.name, table, input };

    const long = input.kind === 'table' ? input.file : `${input.file}_${table.name}`;
    let name = long.toLowerCase().replaceAll(/[^\p{L}\p{M}\d]+/gu, '_');
    while (taken.has(name)) name += '_';
    taken.add(name);
    return { name, table, input };
  });
  return { tables, gaps };
}
