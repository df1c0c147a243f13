/** Binds a statement against empty tables, which gives its errors, and the names and types of its result. */
import type { DuckDBConnection } from '@duckdb/node-api';
import { type Column, quoteName } from '../../../../protocol/sources/index.ts';
import type { PlanRequest } from '../../client/whole/plan.ts';
import { explainFailure } from '../database.ts';
import type { SqlNames } from '../inspect-sql.ts';
import { describeResult } from '../syntax/parser.ts';
import { lower } from '../syntax/tree.ts';
import { type AgreedTable, agreeColumns } from './agree-columns.ts';

const senderNames = ['machine', 'source'];
const historyTables = ['commits', 'commit_files', 'diffs'];
const lineNames = [...senderNames, 'kind', 'file', 'line', 'time', 'text'];
const requestNames = ['client', 'username', 'method', 'path', 'query', 'status', 'bytes', 'referer', 'agent'];
const lineTypes: Readonly<Record<string, string>> = {
  line: 'BIGINT',
  time: 'TIMESTAMP',
  status: 'INTEGER',
  bytes: 'BIGINT',
  duration: 'DOUBLE',
};

/** The columns of `lines` and `requests`, for which no source needs to be asked. */
export function findFixedColumns(table: string, { asksFor }: SqlNames): Column[] | undefined {
  if (table !== 'lines' && table !== 'requests') return undefined;
  const more = table === 'lines' ? [] : [...requestNames, ...(asksFor('duration') ? ['duration'] : [])];
  return [...lineNames, ...more].map((name) => ({ name, type: lineTypes[name] ?? 'VARCHAR' }));
}

/** @throws SqlError that lists the columns of the tables */
export async function bindStatement(
  db: DuckDBConnection,
  request: PlanRequest,
  inspected: SqlNames,
  named: ReadonlySet<string>,
) {
  // Another table's `duration` keeps its meaning.
  const hasDuration = request.tables.some(({ layouts }) =>
    layouts.flat().some(({ name }) => lower(name) === 'duration'),
  );
  const agreed: AgreedTable[] = [];
  for (const name of inspected.tables) {
    const fixed = findFixedColumns(name, inspected)?.filter(
      (column) => column.name !== 'duration' || !hasDuration,
    );
    const layouts = fixed ? [fixed] : request.tables.find((table) => table.name === name)!.layouts;
    const hasSenders = fixed !== undefined || historyTables.includes(name);
    const columns = (await agreeColumns(db, layouts)).map((column) => ({
      ...column,
      isSender: hasSenders && senderNames.includes(column.name),
    }));
    agreed.push({ name, columns, layouts, isFixed: fixed !== undefined });
  }

  // `machine` and `source` are added only where they are missed, because they would beat an alias of that name.
  const choices = [[], ['machine'], ['source'], senderNames].filter((names) =>
    names.every((name) => named.has(name)),
  );
  let failure: unknown;
  for (const added of choices) {
    const tables = agreed.map((table) => addSenders(table, added));
    for (const { name, columns } of tables) {
      const definitions = columns.map((column) => `${quoteName(column.name)} ${column.type}`);
      await db.run(`CREATE OR REPLACE TABLE ${quoteName(name)} (${definitions.join()})`);
    }

    try {
      return { tables, columns: await describeResult(db, request.sql), addsSenders: added.length > 0 };
    } catch (error) {
      failure = error;
    }
  }
  throw await explainFailure(db, failure);
}

function addSenders(table: AgreedTable, names: readonly string[]): AgreedTable {
  const missing = names.filter((name) => table.columns.every((column) => lower(column.name) !== name));
  return {
    ...table,
    columns: [...table.columns, ...missing.map((name) => ({ name, type: 'VARCHAR', isSender: true }))],
  };
}
