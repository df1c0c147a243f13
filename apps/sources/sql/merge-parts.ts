/** Runs the asker's second query over the results of all sources. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { DuckDBConnection } from '@duckdb/node-api';
import * as z from 'zod';
import {
  describeMaskedComparison,
  type Gap,
  hasMask,
  isOnlyMask,
  queryLimits,
  quoteName,
  type Rows,
  rowsSchema,
  sqlSchema,
} from '../../../protocol/sources/index.ts';
import { runLocked, selectCsv, toCsv } from './database.ts';
import { inspectSql, type SqlNames } from './inspect-sql.ts';
import { describeTextOrder, holdsNumbers } from './numeric-texts.ts';
import { describeMixed } from './plan/agree-columns.ts';
import { isCompared } from './syntax/compared-names.ts';
import { SqlError } from './syntax/parser.ts';

/** `tables` has the parts of each table. They are stacked by column name. */
export const mergeSchema = z.object({
  sql: sqlSchema,
  tables: z.record(z.string(), z.array(rowsSchema).min(1)),
});

/** @throws SqlError */
export async function mergeParts(
  db: DuckDBConnection,
  { sql, tables }: z.infer<typeof mergeSchema>,
  scratch: string,
) {
  const known = Object.keys(tables).map((name) => name.toLowerCase());
  const names = await inspectSql(db, sql);
  const unknown = [...names.tables].find((name) => !known.includes(name));
  if (unknown !== undefined) throw new SqlError(`It can read only ${known.join(', ')}, and not ${unknown}`);

  const gaps: Gap[] = [];
  for (const [name, parts] of Object.entries(tables)) {
    gaps.push(...settleTypes(name, parts, names), ...findMasked(parts, names));
    gaps.push(...findNumericTexts(name, parts, names));
    const layouts = Map.groupBy(parts, ({ columns }) => JSON.stringify(columns));
    const selects = [...layouts.values()].map((alike, at) => {
      const file = join(scratch, `${at}.csv`);
      writeFileSync(file, alike.map(({ rows }) => toCsv(rows)).join(''));
      return selectCsv(file, alike[0]!.columns);
    });
    await db.run(`CREATE TABLE ${quoteName(name)} AS ${selects.join(' UNION ALL BY NAME ')}`);
  }
  return { ...(await runLocked(db, sql, { files: [], bytesMax: queryLimits.totalBytesMax, gaps })), gaps };
}

/**
 * Gives a column without values the type of a column of the same name that has values. Returns a notice wherever
 * text meets another type.
 */
function settleTypes(table: string, parts: readonly Rows[], { usesColumn }: SqlNames): Gap[] {
  const all = parts.flatMap(({ columns, rows }) =>
    columns.map((column, at) => ({ column, hasValues: rows.some((row) => row[at] !== null) })),
  );
  const notices: string[] = [];

  for (const [name, namesakes] of Map.groupBy(all, ({ column }) => column.name.toLowerCase())) {
    const types = [...new Set(namesakes.flatMap(({ column, hasValues }) => (hasValues ? column.type : [])))];
    for (const { column, hasValues } of namesakes) if (!hasValues) column.type = types[0] ?? column.type;
    if (types.length > 1 && types.includes('VARCHAR') && usesColumn(name)) {
      notices.push(...describeMixed(table, { name, type: 'VARCHAR', mixedTypes: types }));
    }
  }
  return notices.map((text) => ({ severity: 'assumed', text }));
}

function findNumericTexts(table: string, parts: readonly Rows[], { ordered }: SqlNames): Gap[] {
  const verdicts = new Map<string, boolean | undefined>();
  for (const { columns, rows } of parts) {
    for (const [at, { name, type }] of columns.entries()) {
      if (isCompared(ordered, name) && verdicts.get(name) !== false) {
        verdicts.set(name, type === 'VARCHAR' && (holdsNumbers(rows, at) ?? verdicts.get(name)));
      }
    }
  }
  return [...verdicts].flatMap(([name, isNumeric]) => (isNumeric ? describeTextOrder(table, name) : []));
}

function findMasked(parts: readonly Rows[], { comparesColumn, filtersColumn }: SqlNames): Gap[] {
  const masked = parts.flatMap(({ columns, rows }) =>
    columns.filter(({ name }, at) => {
      const comparesMask = comparesColumn(name) && rows.some((row) => hasMask(row[at]));
      const filtersMask = () => filtersColumn(name) && rows.some((row) => isOnlyMask(row[at]));
      return comparesMask || filtersMask();
    }),
  );
  return describeMaskedComparison(masked.map(({ name }) => name));
}
