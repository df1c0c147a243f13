/**
 * Makes a constant such as `'2026-10-05T14:00:00+02:00'` mean its instant. Times are `TIMESTAMP`s in UTC, and DuckDB's
 * cast to that type drops an offset or a zone. The bound plan shows which constants get that cast, and those are rewritten in UTC.
 */
import type { DuckDBConnection } from '@duckdb/node-api';
import { hasOffsetTime, isOffsetTime, quoteName, readZoneName } from '../../../../protocol/sources/index.ts';
import { readRow, SqlError } from './parser.ts';
import { argumentsOf, listAll, type Syntax } from './tree.ts';

export interface ResolvedSql {
  readonly sql: string;
  /** Not empty if an offset may still be dropped. */
  readonly notices: readonly string[];
}

/** An expression of the syntax tree or of the bound plan. */
interface Located extends Syntax {
  /** In bytes. */
  query_location?: number;
  query_location_length?: number;
  child?: Located | null;
  children?: Located[];
  type_expr?: object;
  /** The bound plan's name of a function, its value of a constant, and its type. */
  qname?: { path: string[] };
  value?: { value?: unknown };
  return_type?: object;
}

/** `zoned`: its type reads the offset, or the statement gives it a zone. `other`: it is no time. */
type Use = 'time' | 'zoned' | 'other';

type ViewRow = [isTemporary: boolean, schema: string, name: string, columns: [name: string, type: string][]];

const zonelessType = /"(?:TIMESTAMP(?:_[MN]?S|_SEC)?|DATETIME)"/i;
const zonedType = /"(?:TIMESTAMPTZ|TIMESTAMP WITH TIME ZONE)"/i;
/** As in `E'` and `$$`. */
const openingBytesMax = 2;
const advice = 'A cast to TIMESTAMP ignores the offset of a computed text. Cast it to TIMESTAMPTZ.';
const textAdvice =
  'A time with an offset is compared with text, letter by letter. Cast that text to TIMESTAMPTZ.';

const textOf = ({ literal, value }: Located) => String(literal?.text ?? value?.value);
const isConstant = ({ type }: Located) => type === 'VALUE_CONSTANT';
const isCandidate = (node: Located) => isConstant(node) && isOffsetTime(textOf(node));
const typeOf = (node: Located) => JSON.stringify(node.type_expr ?? node.return_type ?? '');
const operandOf = (cast: Located) => cast.child ?? cast.children?.[0];
const isCastTo = (type: RegExp, node: Located) => node.type === 'OPERATOR_CAST' && type.test(typeOf(node));

/** The statement is bound, but does not run. Its tables must exist. */
export async function resolveOffsets(db: DuckDBConnection, sql: string): Promise<ResolvedSql> {
  if (!hasOffsetTime(sql)) return { sql, notices: [] };

  const parsed = await listNodes(db, 'json_serialize_sql($1::VARCHAR)', sql);
  const bound = await withEmptyViews(db, () =>
    listNodes(db, 'json_serialize_plan($1::VARCHAR, optimize := false)', sql),
  );
  const uses = findUses(parsed, bound);
  const castsComputedText = bound.some(
    (node) => isCastTo(zonelessType, node) && typeOf(operandOf(node)!).includes('"VARCHAR"'),
  );

  let bytes: Buffer = Buffer.from(sql);
  let isUnsure = false;
  for (const [constant, use] of [...uses].sort(([a], [b]) => b.query_location! - a.query_location!)) {
    const zone = readZoneName(textOf(constant));
    // An abbreviation has several meanings: DuckDB takes BST for Bangladesh.
    if ((use === 'time' || use === 'zoned') && zone !== undefined && !zone.includes('/')) refuseZone(zone);
    if (use === 'zoned' || (use === 'other' && !castsComputedText)) continue;

    const rewritten = use === 'time' ? await writeInUtc(db, bytes, constant) : undefined;
    if (rewritten === undefined && zone?.includes('/')) refuseZone(zone);
    if (rewritten === undefined) isUnsure = true;
    else bytes = rewritten;
  }

  const notices = isUnsure ? [advice] : [];
  if (bound.some(ordersAsText)) notices.push(textAdvice);
  return { sql: bytes.toString(), notices };
}

function refuseZone(zone: string): never {
  throw new SqlError(
    `the zone "${zone}" cannot be applied. Write an offset, as in '2027-03-04 14:00:00+01:00', or a zone's full name, as in TIMESTAMPTZ '2027-03-04 14:00:00 Europe/Berlin'`,
  );
}

/** DuckDB cannot serialize a plan that reads a file. So during `read`, each view has only its columns' types. */
async function withEmptyViews<Value>(db: DuckDBConnection, read: () => Promise<Value>): Promise<Value> {
  const views = await db.runAndReadAll(`
    SELECT temporary, views.schema_name, view_name, list([column_name, data_type] ORDER BY column_index)
    FROM duckdb_views() AS views JOIN duckdb_columns() ON table_oid = view_oid
    WHERE NOT views.internal GROUP BY ALL`);

  await db.run('BEGIN');
  try {
    for (const [isTemporary, schema, name, columns] of views.getRowsJS() as ViewRow[]) {
      const view = `${isTemporary ? 'TEMP ' : ''}VIEW ${quoteName(schema)}.${quoteName(name)}`;
      const nulls = columns.map(([column, type]) => `NULL::${type} AS ${quoteName(column)}`);
      await db.run(`CREATE OR REPLACE ${view} AS SELECT ${nulls.join()}`);
    }
    return await read();
  } finally {
    await db.run('ROLLBACK');
  }
}

function ordersAsText(node: Located): boolean {
  if (!/^COMPARE_(LESS|GREATER|BETWEEN)/.test(String(node.type))) return false;
  return node.children!.some((child) =>
    isCandidate(isCastTo(/"VARCHAR"/, child) ? operandOf(child)! : child),
  );
}

/** A statement that fails has no expressions here, and reports its error when it runs. */
async function listNodes(db: DuckDBConnection, serialize: string, sql: string): Promise<Located[]> {
  const [json] = await readRow(db, `SELECT ${serialize}`, [sql]);
  const nodes: Located[] = listAll(JSON.parse(String(json)));
  for (const node of nodes) if (node.type === 'OPERATOR_CAST') locateTypedConstant(node);
  return nodes;
}

/** In `TIMESTAMP '…'`, only the cast has a position. It ends with the constant and its quotes. */
function locateTypedConstant(cast: Located): void {
  const constant = operandOf(cast)!;
  if (!isCandidate(constant) || constant.query_location_length !== 0) return;

  const end = cast.query_location! + cast.query_location_length!;
  constant.query_location = end - Buffer.byteLength(`'${textOf(constant)}'`);
}

/** The use of each constant with an offset, or `undefined` if the plan does not show it. */
function findUses(parsed: readonly Located[], bound: readonly Located[]): Map<Located, Use | undefined> {
  const byLocation = new Map<number | undefined, Use>();
  function mark(node: Located | null | undefined, use: Use): void {
    if (node && isCandidate(node)) byLocation.set(node.query_location, use);
    if (node?.qname?.path.at(-1) !== 'list_value') return;
    for (const item of node.children ?? []) mark(operandOf(item) ?? item, use);
  }

  for (const node of bound) mark(node, 'other');
  for (const node of [...bound, ...parsed]) {
    if (isCastTo(zonelessType, node)) mark(operandOf(node), 'time');
    if (isCastTo(zonedType, node)) mark(operandOf(node), 'zoned');
  }
  for (const node of parsed) {
    if (node.function_name === 'timezone') mark(argumentsOf(node)[1]?.child, 'zoned');
  }

  // The plan has a repeated expression only once, as with GROUP BY.
  const constants = new Map(parsed.filter(isCandidate).map((node) => [node.query_location, node]));
  const uses = new Map<Located, Use | undefined>();
  for (const equal of Map.groupBy(constants.values(), textOf).values()) {
    const known = [
      ...new Set(equal.flatMap((expression) => byLocation.get(expression.query_location) ?? [])),
    ];
    const common = known.length === 1 ? known[0] : undefined;
    for (const expression of equal) uses.set(expression, byLocation.get(expression.query_location) ?? common);
  }
  return uses;
}

/** Returns `undefined` for an invalid time, and for a time that is written with escapes. */
async function writeInUtc(db: DuckDBConnection, sql: Buffer, constant: Located): Promise<Buffer | undefined> {
  const text = textOf(constant);
  const start = sql.indexOf(text, constant.query_location);
  if (start < 0 || start > constant.query_location! + openingBytesMax) return undefined;

  const convert = "SELECT timezone('UTC', TRY_CAST($1::VARCHAR AS TIMESTAMPTZ))::VARCHAR";
  const [utc] = await readRow(db, convert, [text]);
  if (utc === null) return undefined;

  // TIMESTAMPTZ has only microseconds.
  const [fraction = ''] = /\.\d+/.exec(text) ?? [];
  const exact = String(utc).replace(/(\.\d+)?$/, fraction);
  return Buffer.concat([sql.subarray(0, start), Buffer.from(exact), sql.subarray(start + text.length)]);
}
