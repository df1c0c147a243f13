/** Runs the asker's second query over the results of all sources. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { DuckDBConnection } from '@duckdb/node-api';
import { queryLimits, quoteName, type Rows } from '../../../protocol/sources/index.ts';
import { runLocked, selectCsv, toCsv } from './database.ts';
import { inspectSql, SqlError } from './inspect-sql.ts';

export interface MergeOrder {
  readonly sql: string;
  /** The parts of each table. They are stacked by column name. */
  readonly tables: Readonly<Record<string, readonly Rows[]>>;
}

/** @throws SqlError */
export async function mergeParts(db: DuckDBConnection, { sql, tables }: MergeOrder, scratch: string) {
  const names = Object.keys(tables).map((name) => name.toLowerCase());
  const unknown = [...(await inspectSql(db, sql)).tables].find((name) => !names.includes(name));
  if (unknown !== undefined) throw new SqlError(`It can read only ${names.join(', ')}, and not ${unknown}`);

  for (const [name, parts] of Object.entries(tables)) {
    const layouts = Map.groupBy(parts, ({ columns }) => JSON.stringify(columns));
    const selects = [...layouts.values()].map((alike, at) => {
      const file = join(scratch, `${at}.csv`);
      writeFileSync(file, alike.map(({ rows }) => toCsv(rows)).join(''));
      return selectCsv(file, alike[0]!.columns);
    });
    await db.run(`CREATE TABLE ${quoteName(name)} AS ${selects.join(' UNION ALL BY NAME ')}`);
  }
  return runLocked(db, sql, { files: [], bytesMax: queryLimits.totalBytesMax });
}
