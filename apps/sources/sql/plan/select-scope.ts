/** One SELECT while the rules rewrite it, and what each of its references to a table asks of the owners. */
import type { DuckDBConnection } from '@duckdb/node-api';
import { type Column, quoteName } from '../../../../protocol/sources/index.ts';
import { explainFailure } from '../database.ts';
import { isAggregate, isPure, isVolatile } from '../syntax/functions.ts';
import { describeResult, printExpression } from '../syntax/parser.ts';
import { createColumnTest, dependsOnContext, listUnpadded, readsAllColumns } from '../syntax/selects.ts';
import {
  collectNames,
  columnNameOf,
  groupsByAll,
  isColumn,
  keyOf,
  listAll,
  listOwn,
  lower,
  readTree,
  type Select,
  type Syntax,
} from '../syntax/tree.ts';
import { type AgreedColumn, type AgreedTable, scalarType } from './agree-columns.ts';

export interface Planning {
  /** This database has the tables, without rows. */
  readonly db: DuckDBConnection;
  readonly tables: ReadonlyMap<string, AgreedTable>;
  /** No name of the statement or its tables begins with it. */
  readonly prefix: string;
  createName(): string;
}

/** A value that the owners compute. */
export interface Cell extends Column {
  readonly sql: string;
}

/**
 * The data that the owners send for one reference, and how the asker turns it into the view that replaces the
 * table.
 */
export interface Demand {
  readonly table: AgreedTable;
  readonly view: string;
  columns: readonly AgreedColumn[];
  /** The columns that the owners' expressions read. */
  readonly inputs: Set<string>;
  readonly filters: string[];
  /** The filters that read only `machine` and `source`. The asker applies them again. */
  readonly senderFilters: string[];
  readonly expressions: Map<string, Cell>;
  readonly aggregates: Map<string, Cell>;
  /** Further columns of the view. */
  readonly windows: string[];
  /** ORDER BY and LIMIT. */
  firstRows?: string;
  isExpanded: boolean;
}

export interface Reference extends Demand {
  readonly node: Syntax;
  /** A star would show any column that a rule added. */
  readonly readsAll: boolean;
  hasColumn(node: Syntax): boolean;
}

export interface SelectScope extends Planning {
  readonly select: Select;
  readonly references: readonly Reference[];
  /** The references to whose owners work may move. */
  readonly movable: readonly Reference[];
  /** Set if the SELECT reads nothing but this movable reference. */
  readonly only: Reference | undefined;
  /** The clauses that are evaluated after grouping, besides the outputs. */
  readonly lateClauses: object;
  readonly isGrouped: boolean;
  /** The aggregates that no rule has replaced yet. */
  readonly aggregates: Set<Syntax>;
}

export const createDemand = (table: AgreedTable, view: string): Demand => ({
  table,
  view,
  columns: table.columns,
  inputs: new Set(),
  filters: [],
  senderFilters: [],
  expressions: new Map(),
  aggregates: new Map(),
  windows: [],
  isExpanded: true,
});

export function openScope(planning: Planning, select: Select, nodes: readonly Syntax[]): SelectScope {
  const references = nodes.map((node): Reference => {
    const table = planning.tables.get(lower(node.table_name!))!;
    const names = table.columns.map(({ name }) => name);
    return {
      ...createDemand(table, planning.createName()),
      node,
      readsAll: readsAllColumns(select, node),
      hasColumn: createColumnTest(select, node, names),
    };
  });
  const isSteady = !dependsOnContext(select) && !listAll(select).some(isVolatile);
  const unpadded = isSteady ? listUnpadded(select.from_table) : [];
  const movable = references.filter(({ node }) => unpadded.includes(node));

  const lateClauses = [select.having, select.qualify, select.modifiers];
  const aggregates = new Set(listOwn([select.select_list, lateClauses]).filter(isAggregate));
  return {
    ...planning,
    select,
    references,
    movable,
    only: movable.find(({ node }) => node === select.from_table),
    lateClauses,
    isGrouped:
      aggregates.size > 0 || select.group_sets.length > 0 || groupsByAll(select) || select.having !== null,
    aggregates,
  };
}

/** The reference whose owners can compute this alone. An expression without columns belongs to `forConstant`. */
export function findOwner(expression: object, among: readonly Reference[], forConstant?: Reference) {
  const nodes = listAll(expression);
  if (!nodes.every(isPure)) return undefined;
  const columns = nodes.filter(isColumn);
  return columns.length === 0 ? forConstant : among.find(({ hasColumn }) => columns.every(hasColumn));
}

export const isSenderColumn = ({ table }: Reference, node: Syntax) =>
  isColumn(node) && table.columns.some(({ name, isSender }) => isSender && name === columnNameOf(node));

/** The text has no alias of a table, so that equal references get equal parts. */
export function printForOwner({ db }: Planning, reference: Reference, node: Syntax): Promise<string> {
  for (const name of collectNames(listAll(node))) reference.inputs.add(name);
  return printExpression(db, readTree(keyOf(node)));
}

/** @throws SqlError if the expression has no meaning outside its statement */
export async function readType({ db }: Planning, { table }: Reference, sql: string): Promise<string> {
  const query = `SELECT ${sql} FROM ${quoteName(table.name)}`;
  try {
    return (await describeResult(db, query))[0]!.type;
  } catch (error) {
    throw await explainFailure(undefined, error);
  }
}

/** Lets the owners compute `node`. Returns `undefined` if its value cannot travel. */
export async function addCell(
  planning: Planning,
  reference: Reference,
  kind: 'expressions' | 'aggregates',
  node: Syntax,
): Promise<Cell | undefined> {
  if (reference.readsAll || listAll(node).some((syntax) => isSenderColumn(reference, syntax))) {
    return undefined;
  }
  const cells = reference[kind];
  const key = keyOf(node);
  if (!cells.has(key)) {
    const sql = await printForOwner(planning, reference, node);
    const type = await readType(planning, reference, sql);
    if (scalarType.test(type)) cells.set(key, { name: planning.createName(), sql, type });
  }
  return cells.get(key);
}
