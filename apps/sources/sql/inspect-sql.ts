/** Finds the tables and columns that a query names, with DuckDB's own parser. */
import type { DuckDBConnection } from '@duckdb/node-api';
import { isCompared, listComparedNames, listFilteredNames } from './syntax/compared-names.ts';
import { listOrderedNames } from './syntax/ordered-names.ts';
import { parseStatement, SqlError } from './syntax/parser.ts';
import { integerOf, isSelect, listAll, type Syntax, textOf } from './syntax/tree.ts';

export interface SqlNames {
  readonly root: Syntax;
  /** The statement may read columns that it does not name. */
  readonly usesAll: boolean;
  /** The statement has `LIMIT 0`, as the question for a table's columns has. */
  readonly isOnlyColumns: boolean;
  /** Whether it joins on this column, or counts its distinct values. */
  comparesColumn(name: string): boolean;
  filtersColumn(name: string): boolean;
  /** The columns that the statement orders without a cast. */
  readonly ordered: readonly string[];
  /** The statement's constant texts. */
  readonly constants: readonly string[];
  /** In lower case, without the query's own common table expressions. */
  readonly tables: ReadonlySet<string>;
  /** Whether the result may depend on this column. */
  usesColumn(name: string): boolean;
  /** Whether the query names this column, and does not define it itself. */
  asksFor(name: string): boolean;
  /** The fields that the query reads with `num`. */
  readonly numericFields: ReadonlySet<string>;
}

/** The others read files, settings or SQL that was not inspected. */
const tableFunctions = ['range', 'generate_series', 'unnest', 'json_each', 'json_tree'];
/** These built-in names would show the owner's paths. */
const internalName = /^(?:current_setting$|getenv$|json_serialize_|pg_|duckdb_|sqlite_|pragma_)/;

interface SyntaxNode {
  readonly type?: unknown;
  readonly alias?: string;
  readonly table_name?: string;
  readonly schema_name?: string;
  readonly schema?: string;
  readonly cte_name?: string;
  readonly ref_type?: string;
  readonly function_name?: string;
  readonly function?: SyntaxNode;
  readonly arguments?: readonly { readonly expression: Syntax }[];
  readonly qualified_name?: { readonly path: readonly string[] };
  readonly column_names?: readonly string[];
  readonly using_columns?: readonly string[];
  readonly column_name_alias?: readonly string[];
  readonly cte_map?: { readonly map?: readonly { readonly key: string; readonly value: unknown }[] };
}

/** @throws SqlError unless `sql` is one SELECT statement that reads only tables */
export async function inspectSql(db: DuckDBConnection, sql: string): Promise<SqlNames> {
  const tables = new Set<string>();
  const columns = new Set<string>();
  const aliases = new Set<string>();
  const references: string[] = [];
  const defined = new Set<string>();
  const numericFields = new Set<string>();
  let usesAll = false;

  function visit(value: unknown, outer: readonly string[]): void {
    if (typeof value !== 'object' || value === null) return;
    const filled = Object.entries(value).filter(([, field]) => field !== null && field.length !== 0);
    const { cte_map: expressions, ...node }: SyntaxNode = Object.fromEntries(filled);
    const namesInScope = node.cte_name === undefined ? [...outer] : [...outer, node.cte_name.toLowerCase()];
    for (const expression of expressions?.map ?? []) {
      visit(expression.value, namesInScope);
      namesInScope.push(expression.key.toLowerCase());
    }

    checkNode(node);
    const table = node.table_name?.toLowerCase();
    if (table !== undefined && !namesInScope.includes(table)) {
      tables.add(table);
      aliases.add(node.alias?.toLowerCase() ?? table);
    }
    for (const name of [...(node.column_names?.slice(-1) ?? []), ...(node.using_columns ?? [])]) {
      columns.add(name.toLowerCase());
    }
    // In `text.lower()`, the column stands in the place of a schema.
    for (const name of node.qualified_name?.path ?? [node.schema ?? []].flat()) {
      columns.add(name.toLowerCase());
    }
    usesAll ||= readsUnnamedColumns(node);

    const field = node.function_name === 'num' && textOf(node.arguments?.[1]?.expression);
    if (typeof field === 'string') numericFields.add(field);

    const earlierCount = references.length;
    if (node.column_names !== undefined) references.push(node.column_names.at(-1)!.toLowerCase());
    for (const child of Object.values(node)) visit(child, namesInScope);
    // `max(duration) AS duration` still needs the column.
    const alias = node.alias?.toLowerCase();
    if (alias !== undefined && !references.includes(alias, earlierCount)) defined.add(alias);
  }

  const root = await parseStatement(db, sql);
  const compared = listComparedNames(root);
  const filtered = listFilteredNames(root);
  visit(root, []);
  const usesWholeRow = [...aliases].some((alias) => columns.has(alias));
  return {
    root,
    usesAll: usesAll || usesWholeRow,
    isOnlyColumns: isSelect(root) && integerOf(root.modifiers.at(-1)?.limit) === 0,
    filtersColumn: (name) => isCompared(filtered, name),
    comparesColumn: (name) => isCompared(compared, name),
    ordered: listOrderedNames(root),
    constants: listAll(root).flatMap((node) => textOf(node) ?? []),
    tables,
    numericFields,
    asksFor: (name) => columns.has(name) && !defined.has(name),
    usesColumn: (name) => usesAll || usesWholeRow || columns.has(name.toLowerCase()),
  };
}

function checkNode(node: SyntaxNode): void {
  const name = (node.function?.function_name ?? node.function_name ?? node.table_name)?.toLowerCase();
  if (name === undefined) return;

  if (internalName.test(name) || (node.type === 'TABLE_FUNCTION' && !tableFunctions.includes(name))) {
    throw new SqlError(`${name} is not available. A query reads only the tables of the catalogue`);
  }
  if (node.table_name !== undefined && node.schema_name !== undefined) {
    throw new SqlError(`${node.schema_name}.${name} has a schema. Name a table as the catalogue does`);
  }
}

function readsUnnamedColumns(node: SyntaxNode): boolean {
  return (
    ['STAR', 'POSITIONAL_REFERENCE', 'PIVOT'].includes(String(node.type)) ||
    node.ref_type === 'NATURAL' ||
    node.column_name_alias !== undefined
  );
}
