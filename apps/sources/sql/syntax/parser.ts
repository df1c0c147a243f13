/** Parses, prints and binds SQL with DuckDB itself. */
import type { DuckDBConnection } from '@duckdb/node-api';
import { type Column, quoteText } from '../../../../protocol/sources/index.ts';
import { listAll, readTree, type Select, type Syntax } from './tree.ts';

/** A mistake in the asker's SQL. Its message may be sent to the asker. */
export class SqlError extends Error {}

interface Parsed {
  readonly error_type?: string;
  readonly error_message?: string;
  readonly statements?: readonly { readonly node: Syntax }[];
}

const readingNodes = ['SELECT_NODE', 'SET_OPERATION_NODE', 'RECURSIVE_CTE_NODE'];

let emptySelect: Syntax | undefined;

export const readRow = async (db: DuckDBConnection, sql: string, values?: string[]) =>
  (await db.runAndReadAll(sql, values)).getRows()[0]!;

/** @throws SqlError unless `sql` is one SELECT statement */
export async function parseStatement(db: DuckDBConnection, sql: string): Promise<Syntax> {
  if (sql.includes('\0')) throw new SqlError('The query has a null character');
  const [json] = await readRow(db, 'SELECT json_serialize_sql($1::VARCHAR)', [sql]);
  const parsed = readTree<Parsed>(String(json));

  if (parsed.error_type === 'parser') throw new SqlError(parsed.error_message);

  // A common table expression may also insert, update, delete or copy.
  const isReading = listAll(parsed).every(
    (node) => !('modifiers' in node) || readingNodes.includes(node.type!),
  );
  if (parsed.statements?.length !== 1 || !isReading) {
    throw new SqlError('Only one SELECT statement is allowed');
  }
  return parsed.statements[0]!.node;
}

export async function parseExpression(db: DuckDBConnection, sql: string): Promise<Syntax> {
  return ((await parseStatement(db, `SELECT ${sql}`)) as Select).select_list[0]!;
}

/** @throws SqlError if the text would parse to another tree, because DuckDB's printer loses some details */
export async function printStatement(db: DuckDBConnection, node: Syntax): Promise<string> {
  const [sql, json] = await readRow(
    db,
    'SELECT text, json_serialize_sql(text) FROM (SELECT json_deserialize_sql($1::JSON) AS text)',
    [JSON.stringify({ statements: [{ node }] })],
  );
  if (JSON.stringify(readTree<Parsed>(String(json)).statements?.[0]?.node) !== JSON.stringify(node)) {
    throw new SqlError('The statement cannot be printed exactly');
  }
  return String(sql);
}

export async function printExpression(db: DuckDBConnection, node: Syntax): Promise<string> {
  emptySelect ??= await parseStatement(db, 'SELECT 1');
  const select = { ...emptySelect, select_list: [{ ...node, alias: '' }] };
  return (await printStatement(db, select)).slice('SELECT '.length);
}

/** The columns of a query's result. The query is bound, and does not run. */
export async function describeResult(db: DuckDBConnection, sql: string): Promise<Column[]> {
  const described = await db.runAndReadAll(`DESCRIBE FROM query(${quoteText(sql)})`);
  return described.getRows().map(([name, type]) => ({
    name: String(name),
    type: type === '"NULL"' ? 'INTEGER' : String(type),
  }));
}
