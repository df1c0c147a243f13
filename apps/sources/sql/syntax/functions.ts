/** What DuckDB's catalogue says about the functions in a statement. */
import type { DuckDBConnection } from '@duckdb/node-api';
import { parseExpression } from './parser.ts';
import { bareNameOf, listAll, type Syntax } from './tree.ts';

interface Overload {
  readonly name: string;
  readonly kind: string;
  readonly stability: string | null;
  readonly body: string | null;
  readonly hasParameters: boolean;
}

/** The functions and keywords that read the clock, with their types. */
export const clockTypes: ReadonlyMap<string | undefined, string> = new Map([
  ['now', 'TIMESTAMPTZ'],
  ['current_timestamp', 'TIMESTAMPTZ'],
  ['get_current_timestamp', 'TIMESTAMPTZ'],
  ['localtimestamp', 'TIMESTAMP'],
  ['today', 'DATE'],
  ['current_date', 'DATE'],
]);

const pureClasses = [
  'CONSTANT',
  'COLUMN_REF',
  'CAST',
  'COMPARISON',
  'CONJUNCTION',
  'OPERATOR',
  'CASE',
  'BETWEEN',
];
/** DuckDB calls these consistent, but they read the clock, the session or the query's text, or make rows. */
const impureName =
  /^(?:current_|(?:age|alias|version|getvariable|vector_type|typeof|get_type|unnest|unlist)$)/;

/** Reading the catalogue takes a tenth of a second, so a process does it once. */
let overloads: ReadonlyMap<string | undefined, readonly Overload[]> | undefined;
const pureFunctions = new Map<string | undefined, boolean>();

const overloadsOf = (node: Syntax) => overloads!.get(node.function_name) ?? [];

/** Loads DuckDB's catalogue of functions. Call this before asking about any node of `root`. */
export async function loadFunctions(db: DuckDBConnection, root: Syntax): Promise<void> {
  if (overloads === undefined) {
    const reader = await db.runAndReadAll(`
      SELECT DISTINCT function_name AS name, function_type AS kind, stability, macro_definition AS body,
        len(parameter_types) > 0 AS hasParameters
      FROM duckdb_functions() WHERE function_type IN ('scalar', 'aggregate', 'macro')`);
    overloads = Map.groupBy(reader.getRowObjects() as unknown as Overload[], ({ name }) => name);
  }

  for (const node of listAll(root)) {
    const name = node.function_name;
    if (!overloads.has(name) || pureFunctions.has(name)) continue;
    pureFunctions.set(name, false);
    let isEachPure = !impureName.test(name!);
    for (const overload of overloadsOf(node)) isEachPure &&= await isPureOverload(db, overload);
    pureFunctions.set(name, isEachPure);
  }
}

/** A macro may hide an aggregate, as `geomean` does. */
async function isPureOverload(db: DuckDBConnection, overload: Overload): Promise<boolean> {
  const { kind, stability, body, hasParameters } = overload;
  // With parameters, a function of this stability reads the time zone, which is UTC on every machine. Without
  // parameters, it reads the clock.
  const readsZone = stability === 'CONSISTENT_WITHIN_QUERY' && hasParameters;
  if (kind !== 'macro') return kind === 'scalar' && (stability === 'CONSISTENT' || readsZone);

  const expression = await parseExpression(db, body!);
  await loadFunctions(db, expression);
  return listAll(expression).every((node) => isPure(node) && !clockTypes.has(bareNameOf(node)));
}

/** Whether this node, apart from its children, gives one value for one row, and the same on every machine. */
export function isPure(node: Syntax): boolean {
  if (node.class === undefined) return true;
  // The JSON operator `->` is parsed as a lambda.
  if (node.class === 'LAMBDA') return node.expr!.class === 'CONSTANT';
  if (node.class !== 'FUNCTION') return pureClasses.includes(node.class) && node.type !== 'GROUPING_FUNCTION';
  return ['', 'main'].includes(node.schema!) && pureFunctions.get(node.function_name) === true;
}

export const isAggregate = (node: Syntax) =>
  node.class === 'FUNCTION' && overloadsOf(node).some(({ kind }) => kind === 'aggregate');

export const isVolatile = (node: Syntax) =>
  overloadsOf(node).some(({ stability }) => stability === 'VOLATILE');
