/** What the columns of views, generated columns and inherited columns are computed from. */
import { hash } from 'node:crypto';
import type { ColumnName, TableShape } from '../../consent/judge-tables.ts';
import type { Relation } from './read-catalogue.ts';
import type { Session } from './session.ts';

interface Described {
  readonly id: number;
  readonly name: string;
  /** `expression` is the parse tree of a generated column. */
  readonly columns: readonly {
    readonly number: number;
    readonly name: string;
    readonly expression: string | null;
  }[];
  readonly parents: readonly number[];
  /** The parse tree of a view. */
  readonly tree: string | null;
  /** The relations and column numbers that a view reads. */
  readonly uses: readonly (readonly [number, number])[];
  readonly callsFunction: boolean;
}

const lineage = `
  WITH RECURSIVE dependencies AS NOT MATERIALIZED (
    SELECT ev_class, refclassid, refobjid, refobjsubid FROM pg_rewrite r
    JOIN pg_depend ON classid = 'pg_rewrite'::regclass AND objid = r.oid WHERE ev_type = '1' AND refobjid != ev_class
  ), reached(id) AS (
    SELECT unnest($1::text[]::regclass[])::oid
    UNION SELECT next FROM reached, LATERAL (
      SELECT refobjid FROM dependencies WHERE ev_class = id AND refclassid = 'pg_class'::regclass
      UNION SELECT inhparent FROM pg_inherits WHERE inhrelid = id) AS edges(next))
  SELECT json_build_object(
    'id', id::int8,
    'name', concat(nullif(nspname, 'public') || '.', relname),
    'columns', ARRAY(
      SELECT json_build_object('number', attnum, 'name', attname, 'expression', adbin::text)
      FROM pg_attribute LEFT JOIN pg_attrdef ON adrelid = id AND adnum = attnum AND attgenerated != ''
      WHERE attrelid = id AND attnum > 0 AND NOT attisdropped ORDER BY attnum),
    'parents', ARRAY(SELECT inhparent::int8 FROM pg_inherits WHERE inhrelid = id),
    'tree', (SELECT ev_action::text FROM pg_rewrite WHERE ev_class = id AND ev_type = '1'),
    'uses', ARRAY(SELECT json_build_array(refobjid::int8, refobjsubid) FROM dependencies
      WHERE ev_class = id AND refclassid = 'pg_class'::regclass),
    'callsFunction', EXISTS (SELECT FROM dependencies JOIN pg_proc p ON p.oid = refobjid
      WHERE ev_class = id AND refclassid = 'pg_proc'::regclass AND provolatile != 'i'))
  FROM reached JOIN pg_class c ON c.oid = id JOIN pg_namespace n ON n.oid = relnamespace ORDER BY nspname, relname`;

export const toSqlName = (name: string) => name.replace('.', '_');

/**
 * Describes the given relations, and the relations that they read. Unlike `pg_get_viewdef`, the query takes no lock
 * on them.
 */
export async function readLineage(
  { select }: Session,
  relations: readonly Relation[],
): Promise<TableShape[]> {
  const rows = await select(lineage, [relations.map(({ quoted }) => quoted)]);
  const describedRelations = rows.map(([json]): Described => JSON.parse(json!));
  const byId = new Map(describedRelations.map((relation) => [relation.id, relation]));
  const readable = new Map(relations.map(({ name, columns }) => [name, columns]));

  /** Without a number, all columns. */
  function findColumns(id: number, number?: number): ColumnName[] {
    const { name = '', columns = [] } = byId.get(id) ?? {};
    return columns
      .filter((column) => number === undefined || column.number === number)
      .map((column) => ({ table: toSqlName(name), column: column.name }));
  }

  function traceTable({ id, columns, parents }: Described): NonNullable<TableShape['derived']> {
    const inherited = parents.flatMap((parent) => findColumns(parent));
    return columns.map(({ name, expression }) => {
      const numbers = [...(expression ?? '').matchAll(/:varattno (\d+)/g)].map(([, number]) =>
        Number(number),
      );
      const own = numbers.flatMap((number) => findColumns(id, number));
      return { column: name, from: [...own, ...inherited.filter(({ column }) => column === name)] };
    });
  }

  /** A column that is no plain copy may come from anything that the view reads. */
  function traceView({ columns, tree, uses, callsFunction }: Described): NonNullable<TableShape['derived']> {
    const origins = readOrigins(tree!);
    const readsWholeRow = tree!.includes(':varattno 0 ');
    const used = uses.flatMap(([id, number]) => findColumns(id, readsWholeRow ? undefined : number));
    return columns.map(({ name, number }) => {
      const from = findColumns(...(origins.get(number) ?? [0, 0]));
      if (from.length > 0) return { column: name, from };
      return { column: name, from: callsFunction ? 'unknown' : used };
    });
  }

  /** Changes if a view reads other columns, also through further views, or if one of them is renamed. */
  function hashSources(view: Described): string {
    const reached = new Set([view]);
    for (const { uses } of reached) for (const [id] of uses) reached.add(byId.get(id) ?? view);
    const sources = [...reached]
      .filter(({ tree }) => tree !== null)
      .flatMap(traceView)
      .flatMap(({ column, from }) => [from].flat().map((origin) => JSON.stringify([column, origin])));
    return hash('sha256', sources.sort().join());
  }

  return describedRelations.map((relation) => ({
    name: toSqlName(relation.name),
    columns: (readable.get(relation.name) ?? relation.columns).map(({ name }) => name),
    ...(relation.tree === null
      ? { derived: traceTable(relation) }
      : { derived: traceView(relation), definition: hashSources(relation) }),
  }));
}

/** The relation and the column that each output of a view copies. No catalogue has this, but its parse tree does. */
function readOrigins(tree: string): ReadonlyMap<number, readonly [number, number]> {
  const origins = new Map<number, readonly [number, number]>();
  const part = /\\.|[{}]|:resno (\d+)|:resorigtbl (\d+) :resorigcol (\d+)/gs;
  let depth = 0;
  let output = 0;
  for (const [text, number, id, column] of tree.matchAll(part)) {
    if (text === '{') depth += 1;
    if (text === '}') depth -= 1;
    // Deeper entries belong to subqueries.
    if (depth !== 2) continue;
    if (number !== undefined) output = Number(number);
    if (id !== undefined) origins.set(output, [Number(id), Number(column)]);
  }
  return origins;
}
