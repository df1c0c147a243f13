/** Runs a planned statement over the parts that the sources have sent. */
import { appendFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { DuckDBConnection } from '@duckdb/node-api';
import { queryLimits, quoteName, quoteText } from '../../../../protocol/sources/index.ts';
import type { Assembly, AssemblyReply } from '../../client/whole/plan.ts';
import { explainFailure, lockDatabase, readRows, selectCsv, toCsv } from '../database.ts';
import { inspectSql } from '../inspect-sql.ts';
import { SqlError } from '../syntax/parser.ts';
import { isValidType } from './agree-columns.ts';

type SentPart = Assembly['parts'][number];

export async function assembleParts(
  db: DuckDBConnection,
  order: Assembly,
  scratch: string,
): Promise<AssemblyReply> {
  const { sql, columns, views, parts } = order;
  const files = parts.map((_, at) => join(scratch, `${at}.csv`));
  await lockDatabase(db, files, [order, ...views].map((view) => view.sql).join());
  for (const view of [order, ...views]) await inspectSql(db, view.sql);

  const invalid = new Set<number>();
  for (const [at, part] of parts.entries()) {
    for (const sender of await loadPart(db, part, order, files[at]!)) invalid.add(sender);
  }
  if (invalid.size > 0) {
    for (const { name } of parts) {
      await db.run(`DELETE FROM ${quoteName(name)} WHERE sender IN (${[...invalid]})`);
    }
  }

  try {
    for (const view of views) {
      await db.run(`CREATE VIEW ${quoteName(view.name)} AS FROM query(${quoteText(view.sql)})`);
    }
    const result = await readRows(db, sql, queryLimits.totalBytesMax);
    const listTypes = (all: typeof columns) => all.map(({ type }) => type).join();
    if (listTypes(result.columns) !== listTypes(columns)) {
      return { error: 'The types of the result depend on its rows' };
    }
    return { result: { ...result, columns }, invalidSenders: [...invalid] };
  } catch (cause) {
    const error = await explainFailure(undefined, cause);
    if (error instanceof SqlError) return { error: error.message };
    throw error;
  }
}

/** Returns the senders of values that do not have their cell's type. */
async function loadPart(
  db: DuckDBConnection,
  { name, types, sent }: SentPart,
  { senders }: Assembly,
  file: string,
) {
  for (const type of new Set(types)) if (!(await isValidType(db, type))) throw new Error('a type is invalid');
  writeFileSync(file, '');
  for (const { sender, rows } of sent) {
    appendFileSync(file, toCsv(rows.map((row) => [String(sender), ...row])));
  }

  const texts = types.map((_, at) => ({ name: `t${at}`, type: 'VARCHAR' }));
  const fields = [{ name: 'sender', type: 'INTEGER' }, ...texts, { name: 'copies', type: 'BIGINT' }];
  const names = (['machine', 'source'] as const).map(
    (key) => `([${senders.map((sender) => quoteText(sender[key]))}]::VARCHAR[])[sender + 1] AS ${key}`,
  );
  const cells = types.map((type, at) => `TRY_CAST(t${at} AS ${type}) AS c${at}`);
  const misfits = types.map((_, at) => `(c${at} IS NULL AND t${at} IS NOT NULL)`);
  await db.run(`CREATE TABLE ${quoteName(name)} AS SELECT sender, copies, ${[...names, ...cells].join()},
    ${misfits.join(' OR ') || 'false'} AS is_invalid FROM (${selectCsv(file, fields)})`);

  const invalid = await db.runAndReadAll(`SELECT DISTINCT sender FROM ${quoteName(name)} WHERE is_invalid`);
  return invalid.getRows().map(([sender]) => Number(sender));
}
