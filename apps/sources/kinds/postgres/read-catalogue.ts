/** The tables and views that a PostgreSQL user may read, with their columns and indexes. */
import { quoteName, type TimeWindow } from '../../../../protocol/sources/index.ts';
import { openSession, type Server, type Session } from './session.ts';

export interface RelationColumn {
  readonly name: string;
  /** PostgreSQL's name, such as `int8`. */
  readonly type: string;
  readonly declared: string;
  /** It is the first column of an index. */
  readonly isIndexed: boolean;
  /** It is the whole primary key. */
  readonly isKey: boolean;
}

export interface Relation {
  /** With its schema, unless that is `public`. */
  readonly name: string;
  readonly quoted: string;
  /** On disk, with its partitions. A view has 0. */
  readonly bytes: number;
  readonly columns: readonly RelationColumn[];
}

const catalogue = `
  SELECT json_build_object(
    'name', name,
    'quoted', format('%I.%I', nspname, relname),
    'bytes', coalesce((SELECT sum(pg_relation_size(relid)) FROM pg_partition_tree(c.oid)), pg_relation_size(c.oid)),
    'columns', (
      SELECT json_agg(json_build_object(
        'name', attname,
        'type', typname,
        'declared', format_type(atttypid, atttypmod),
        'isIndexed', EXISTS (
          SELECT FROM pg_index WHERE indrelid = c.oid AND indkey[0] = attnum AND indisvalid AND indpred IS NULL),
        'isKey', EXISTS (
          SELECT FROM pg_index WHERE indrelid = c.oid AND indkey[0] = attnum AND indisprimary AND indnkeyatts = 1)
      ) ORDER BY attnum)
      FROM pg_attribute JOIN pg_type t ON t.oid = atttypid
      WHERE attrelid = c.oid AND attnum > 0 AND NOT attisdropped AND typname != 'bytea'
        AND has_column_privilege(c.oid, attnum, 'SELECT')))
  FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace,
    concat(nullif(nspname, 'public') || '.', relname) AS name
  WHERE relkind IN ('r', 'p', 'v', 'm') AND NOT relispartition AND nspname !~ '^(pg_|information_schema$)'
    AND has_schema_privilege(n.oid, 'USAGE') AND ($1::text[] IS NULL OR name = ANY($1))
  ORDER BY name`;

/** Without `names`, it lists all. */
export async function readCatalogue(
  server: Server,
  deadlineAtMs: number,
  names?: readonly string[],
): Promise<Relation[]> {
  const session = await openSession(server, deadlineAtMs);
  return selectCatalogue(session, names).finally(session.close);
}

export async function selectCatalogue(session: Session, names?: readonly string[]): Promise<Relation[]> {
  const rows = await session.select(catalogue, [names]);
  return rows.map(([json]) => JSON.parse(json!)).filter(({ columns }) => columns !== null);
}

export const isTime = ({ type }: RelationColumn) => type.startsWith('timestamp');

/** The session's zone is UTC. */
export const readTime = (cell: string) =>
  Date.parse(`${cell.replace(' ', 'T').replace(/\+00$/, '')}Z`) || undefined;

/** Collects the values of a statement, so that none becomes part of its text. */
export function createBindings() {
  const values: unknown[] = [];
  const bind = (value: unknown, type: string) => `$${values.push(value)}::${type}`;

  function selectWindow({ name, type }: RelationColumn, { since, until }: TimeWindow): string {
    const toTime = (ms: number) => `to_timestamp(${bind(ms / 1_000, 'float8')})::${type}`;
    // The server has microseconds.
    return `${quoteName(name)} >= ${toTime(since ?? -Infinity)} AND ${quoteName(name)} < ${toTime((until ?? Infinity) + 1)}`;
  }
  return { values, bind, selectWindow };
}
