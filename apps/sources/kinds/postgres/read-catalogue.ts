/** The tables and views that a PostgreSQL user may read, with their columns and indexes. */
import { quoteName, type TimeWindow } from '../../../../protocol/sources/index.ts';
import { openSession, type Server, type Session } from './session.ts';

export interface RelationColumn {
  readonly name: string;
  /** PostgreSQL's name, such as `int8`. A domain has the name of its base type. */
  readonly type: string;
  readonly declared: string;
  readonly isEnum: boolean;
  readonly isNullable: boolean;
  readonly collation: string | null;
  /** The column is the first column of an index. */
  readonly isIndexed: boolean;
  /** The column is the whole primary key. */
  readonly isKey: boolean;
}

export interface Relation {
  /** With the table's schema, unless that is `public`. */
  readonly name: string;
  readonly quoted: string;
  /** On disk, with its partitions. A view has 0. */
  readonly bytes: number;
  readonly columns: readonly RelationColumn[];
  readonly foreignKeys: readonly (readonly [column: string, table: string])[];
  /** Row-level security applies to it, or may apply to a table below this view. */
  readonly hasRowSecurity: boolean;
  /** The session's time zone. */
  readonly zone: string;
  /** Set on a standby. `replayedAt` is the time of its last replayed transaction. */
  readonly standby: { readonly replayedAt: string | null } | null;
}

const catalogue = `
  SELECT json_build_object(
    'name', name,
    'quoted', format('%I.%I', nspname, relname),
    'bytes', coalesce((SELECT sum(pg_relation_size(relid)) FROM pg_partition_tree(c.oid)), pg_relation_size(c.oid)),
    'zone', current_setting('TimeZone'),
    'standby', CASE WHEN pg_is_in_recovery() THEN json_build_object('replayedAt', pg_last_xact_replay_timestamp()) END,
    'hasRowSecurity', EXISTS (
      WITH RECURSIVE used(id) AS (
        SELECT c.oid UNION SELECT refobjid FROM used JOIN pg_rewrite r ON ev_class = id
        JOIN pg_depend ON classid = 'pg_rewrite'::regclass AND objid = r.oid AND refclassid = 'pg_class'::regclass)
      SELECT FROM used WHERE row_security_active(id)),
    'foreignKeys', (
      SELECT coalesce(json_agg(json_build_array(attname, concat(nullif(tn.nspname, 'public') || '_', target.relname))), '[]')
      FROM pg_constraint JOIN pg_attribute ON attrelid = conrelid AND attnum = ANY(conkey)
        JOIN pg_class target ON target.oid = confrelid JOIN pg_namespace tn ON tn.oid = target.relnamespace
      WHERE conrelid = c.oid AND contype = 'f' AND has_column_privilege(c.oid, attnum, 'SELECT')),
    'columns', (
      SELECT json_agg(json_build_object(
        'name', attname,
        'type', base.typname,
        'declared', format_type(base.id, base.modifier),
        'isEnum', base.typtype = 'e',
        'isNullable', NOT attnotnull,
        'collation', (
          SELECT CASE WHEN collname != 'default' THEN collname::text
            ELSE coalesce(to_jsonb(d) ->> 'datlocale', to_jsonb(d) ->> 'daticulocale', datcollate::text) END
          FROM pg_collation co, pg_database d WHERE co.oid = attcollation AND datname = current_database()),
        'isIndexed', EXISTS (
          SELECT FROM pg_index WHERE indrelid = c.oid AND indkey[0] = attnum AND indisvalid AND indpred IS NULL),
        'isKey', EXISTS (
          SELECT FROM pg_index WHERE indrelid = c.oid AND indkey[0] = attnum AND indisprimary AND indnkeyatts = 1)
      ) ORDER BY attnum)
      FROM pg_attribute JOIN pg_type t ON t.oid = atttypid, LATERAL (
        WITH RECURSIVE types(id, modifier) AS (
          SELECT atttypid, atttypmod UNION ALL
          SELECT typbasetype, typtypmod FROM types JOIN pg_type d ON d.oid = id AND d.typtype = 'd')
        SELECT id, modifier, b.typname, b.typtype FROM types JOIN pg_type b ON b.oid = id AND b.typtype != 'd' LIMIT 1) AS base
      WHERE attrelid = c.oid AND attnum > 0 AND NOT attisdropped AND t.typname != 'bytea'
        AND has_column_privilege(c.oid, attnum, 'SELECT')))
  FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace,
    concat(nullif(nspname, 'public') || '.', relname) AS name
  WHERE relkind IN ('r', 'p', 'v', 'm') AND NOT relispartition AND nspname !~ '^(pg_|information_schema$)'
    AND has_schema_privilege(n.oid, 'USAGE') AND ($1::text[] IS NULL OR name = ANY($1))
  ORDER BY name`;

/** Reads the relations with these `names`, or all relations if no names are given. */
export async function readCatalogue(
  server: Server,
  deadlineAtMs: number,
  names?: readonly string[],
): Promise<Relation[]> {
  const session = await openSession(server, deadlineAtMs);
  return selectCatalogue(session, names).finally(session.close);
}

export async function selectCatalogue(session: Session, names?: readonly string[]): Promise<Relation[]> {
  // The planner overestimates recursion, and would spend a second on compiling.
  await session.select('SET LOCAL jit = off');
  const rows = await session.select(catalogue, [names]);
  return rows.map(([json]) => JSON.parse(json!)).filter(({ columns }) => columns !== null);
}

/** Why the user may get fewer rows than the table has at its primary. */
export function describeNarrowing({ hasRowSecurity, standby }: Relation): string[] {
  const replay = standby?.replayedAt
    ? `Its last replayed transaction is of ${standby.replayedAt}`
    : 'It has replayed no transaction since its start';
  return [
    ...(hasRowSecurity ? ['row-level security may hide rows from its user.'] : []),
    ...(standby ? [`its server is a standby. ${replay}.`] : []),
  ];
}

export const isTime = ({ type }: RelationColumn) => type.startsWith('timestamp');

/** Reads a time as `selectCell` gives it. */
export const readTime = (cell: string) =>
  Date.parse(`${cell.replace(' ', 'T').replace(/\+00$/, '')}Z`) || undefined;

/** Collects the values of a statement, so that none becomes part of its text. */
export function createBindings() {
  const values: unknown[] = [];
  const bind = (value: unknown, type: string) => `$${values.push(value)}::${type}`;

  function selectWindow({ name, type }: RelationColumn, { since, until }: TimeWindow): string {
    const toMoment = (ms: number) => `to_timestamp(${bind(ms / 1_000, 'float8')})`;
    // A date is in the window if any part of that day is, in the server's zone.
    if (type === 'date') {
      return `${quoteName(name)} BETWEEN ${toMoment(since ?? -Infinity)}::date AND ${toMoment(until ?? Infinity)}::date`;
    }

    const toTime = (ms: number) =>
      type === 'timestamp' ? `(${toMoment(ms)} AT TIME ZONE 'UTC')` : toMoment(ms);
    // The server has microseconds.
    return `${quoteName(name)} >= ${toTime(since ?? -Infinity)} AND ${quoteName(name)} < ${toTime((until ?? Infinity) + 1)}`;
  }
  return { values, bind, selectWindow };
}
