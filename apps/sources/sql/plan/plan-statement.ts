/** Plans one statement over tables whose rows are spread over sources. `apps/sources/README.md` explains the design. */
import type { DuckDBConnection } from '@duckdb/node-api';
import { queryLimits, quoteName } from '../../../../protocol/sources/index.ts';
import type { Plan, PlanReply, PlanRequest } from '../../client/whole/plan.ts';
import { lockDatabase, openDatabase } from '../database.ts';
import { inspectSql, type SqlNames } from '../inspect-sql.ts';
import { listComparedNames, listFilteredNames } from '../syntax/compared-names.ts';
import { printStatement, SqlError } from '../syntax/parser.ts';
import { resolveOffsets } from '../syntax/resolve-offsets.ts';
import { collectNames, copyTree, isSelect, listAll, lower, type Syntax } from '../syntax/tree.ts';
import { type AgreedTable, describeMixed, isValidType } from './agree-columns.ts';
import { bindStatement, findFixedColumns } from './bind-statement.ts';
import { fixClocks, rewriteStatement } from './rewrite-statement.ts';
import { createDemand, type Planning } from './select-scope.ts';
import { writeParts } from './write-parts.ts';

/** These hold every value, outside of DuckDB's memory limit. */
const holdingFunction = /^(?:median|mad|quantile(?:_cont|_disc)?)$/;
const orderedFunction =
  /^(?:first|last|list|array_agg|string_agg|group_concat|listagg|lag|lead|row_number|ntile|(?:first|last|nth)_value)$/;

/** This database never has a row, so all plans of a process share it. Opening one costs more than a plan. */
let shared: DuckDBConnection | undefined;

export async function planStatement(request: PlanRequest): Promise<PlanReply> {
  if (shared === undefined) {
    shared = (await openDatabase()).db;
    await lockDatabase(shared, []);
  }

  let names: SqlNames | undefined;
  try {
    names = await inspectSql(shared, request.sql);
    return await planInspected(shared, request, names);
  } catch (error) {
    if (error instanceof SqlError) return { error: error.message };
    throw error;
  } finally {
    for (const table of names?.tables ?? []) await shared.run(`DROP TABLE IF EXISTS ${quoteName(table)}`);
  }
}

async function planInspected(
  db: DuckDBConnection,
  request: PlanRequest,
  names: SqlNames,
): Promise<PlanReply> {
  const named = collectNames(listAll(names.root));
  const unknownTables = [...names.tables].filter(
    (table) => !findFixedColumns(table, names) && !request.tables.some(({ name }) => name === table),
  );
  if (unknownTables.length > 0) return { unknownTables, names: names.usesAll ? undefined : [...named] };

  const invalidTypes: string[] = [];
  for (const type of new Set(
    request.tables.flatMap(({ layouts }) => layouts.flat().map((column) => column.type)),
  )) {
    if (!(await isValidType(db, type))) invalidTypes.push(type);
  }
  if (invalidTypes.length > 0) return { invalidTypes };

  const bound = await bindStatement(db, request, names, named);
  const { sql, notices } = await resolveOffsets(db, request.sql);
  const resolvedNames = sql === request.sql ? names : await inspectSql(db, sql);
  const plan = await planBound(db, { ...request, sql }, resolvedNames, bound);
  return { plan: { ...plan, notices: [...plan.notices, ...notices] } };
}

async function planBound(
  db: DuckDBConnection,
  request: PlanRequest,
  names: SqlNames,
  { tables, columns, addsSenders }: Awaited<ReturnType<typeof bindStatement>>,
): Promise<Plan> {
  const planning = startPlanning(db, request, tables);
  const isAsTyped = request.isAsTyped || isDescribe(names.root) || tables.length === 0;
  const attempt = isAsTyped ? undefined : await planRewritten(planning, request, names).catch(keepSqlError);
  const rewritten = attempt instanceof SqlError ? undefined : attempt;
  const { root, demands, sql, directSql } = rewritten ?? planAsTyped(request, tables, names);

  const holdingCount = listAll(root).filter((node) => holdingFunction.test(node.function_name ?? '')).length;
  return {
    ...writeParts(planning, demands, listComparedNames(root), listFilteredNames(root)),
    columns,
    sql,
    isAsTyped: rewritten === undefined,
    ...(attempt instanceof SqlError && { rewriteProblem: attempt.message }),
    directSql: addsSenders ? undefined : directSql,
    compared: listComparedNames(names.root),
    ordered: names.ordered,
    unordered: listUnordered(names.root),
    expandedRowsMax:
      holdingCount === 0 ? queryLimits.expandedRowsMax : Math.floor(queryLimits.heldValuesMax / holdingCount),
    notices: tables.flatMap((table) =>
      table.columns
        .filter(({ name }) => names.usesColumn(name))
        .flatMap((column) => describeMixed(table.name, column)),
    ),
  };
}

function startPlanning(db: DuckDBConnection, request: PlanRequest, tables: readonly AgreedTable[]): Planning {
  const taken = new Set(lower(JSON.stringify(request)).match(/amp\d*_/g));
  let prefix = 'amp_';
  for (let attempt = 0; taken.has(prefix); attempt += 1) prefix = `amp${attempt}_`;

  let nameCount = 0;
  const createName = () => `${prefix}${nameCount++}`;
  return { db, tables: new Map(tables.map((table) => [table.name, table])), prefix, createName };
}

async function planRewritten(planning: Planning, { sql, nowMs }: PlanRequest, names: SqlNames) {
  const root = copyTree(names.root);
  const directSql = (await fixClocks(planning, root, nowMs)) ? await printStatement(planning.db, root) : sql;
  const demands = await rewriteStatement(planning, root);
  return { root, demands, directSql, sql: await printStatement(planning.db, root) };
}

/** If DuckDB cannot print or bind a piece, the statement as typed is still right. Any other error is a bug in a rule. */
function keepSqlError(error: unknown): SqlError {
  if (error instanceof SqlError) return error;
  throw error;
}

function planAsTyped({ sql }: PlanRequest, tables: readonly AgreedTable[], { root, usesColumn }: SqlNames) {
  const demands = tables.map((table) => ({
    ...createDemand(table, table.name),
    columns: table.columns.filter(({ name }) => usesColumn(name)),
    ...(isDescribe(root) && { firstRows: 'LIMIT 0' }),
  }));
  return { root, demands, sql, directSql: isDescribe(root) ? undefined : sql };
}

function isDescribe(root: Syntax): boolean {
  if (!isSelect(root) || root.from_table.show_type !== 'DESCRIBE') return false;
  return listAll({ ...root, from_table: null }).every(({ type }) => type !== 'BASE_TABLE');
}

function listUnordered(root: Syntax): string[] {
  const isUnordered = ({ function_name: name = '', order_bys, orders, arg_orders }: Syntax) =>
    orderedFunction.test(name) && ![order_bys?.orders, orders, arg_orders].some((keys) => keys?.length);
  return [...new Set(listAll(root).flatMap((node) => (isUnordered(node) ? node.function_name! : [])))];
}
