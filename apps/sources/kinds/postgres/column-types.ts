/** What each type of PostgreSQL becomes in a query. A type that is not listed is text, with a notice. */
import { quoteName } from '../../../../protocol/sources/index.ts';
import type { TableGap } from '../../source.ts';
import type { Relation, RelationColumn } from './read-catalogue.ts';

/** Values of these types are compared, ordered and grouped as in PostgreSQL. */
const exactTypes = new Map([
  ...['int2', 'int4', 'int8'].map((type) => [type, 'BIGINT'] as const),
  ...['float4', 'float8', 'numeric'].map((type) => [type, 'DOUBLE'] as const),
  ...['text', 'varchar', 'bpchar', 'name', 'uuid'].map((type) => [type, 'VARCHAR'] as const),
  ...['timestamp', 'timestamptz'].map((type) => [type, 'TIMESTAMP'] as const),
  ['bool', 'BOOLEAN'],
  ['date', 'DATE'],
]);

/** How a query gets the meaning back. `x` is the column. */
const casts = new Map([
  ['interval', 'x::INTERVAL'],
  ['time', 'x::TIME'],
  ['timetz', 'x::TIMETZ'],
  ['oid', 'x::BIGINT'],
  ['json', 'x::JSON'],
  ['jsonb', 'x::JSON'],
  ['citext', 'lower(x)'],
  ['money', "regexp_replace(x, '[^0-9-]', '', 'g')::BIGINT for cents"],
  ['inet', "split(x, '.')::INT[] for IPv4"],
]);
const bytewiseCollation = /^(?:C|POSIX|ucs_basic|pg_c_utf8|C\.utf-?8)$/i;
/** PostgreSQL prints the first form, and accepts the second. */
export const uuidForm = /^[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}$/;
const acceptedUuid = /^\{?(?:[\da-f]{4}-?){8}\}?$/i;

export const isUtc = (zone: string) => /^(?:Etc\/)?(?:UTC|GMT)$/i.test(zone);

export function toType({ type, declared }: RelationColumn): string {
  const [, digits, scale] = /^numeric\((\d+),(\d+)\)$/.exec(declared) ?? [];
  return Math.max(Number(digits), Number(scale)) <= 38
    ? `DECIMAL(38,${scale})`
    : (exactTypes.get(type) ?? 'VARCHAR');
}

/** The session has the server's zone, on which views depend, but a time leaves in UTC. A `char(n)` loses its padding. */
export function selectCell({ name, type }: Pick<RelationColumn, 'name' | 'type'>): string {
  const cell = quoteName(name);
  if (type === 'bpchar') return `${cell}::text`;
  if (type !== 'timestamptz') return cell;
  return `((${cell} AT TIME ZONE 'UTC')::text || CASE WHEN isfinite(${cell}) THEN '+00' ELSE '' END)`;
}

/** Where a query over these columns can differ from the same query in psql. */
export function describeConversions(used: readonly RelationColumn[], { zone }: Relation): TableGap[] {
  return [...Map.groupBy(used, (column) => describeConversion(column, zone))].flatMap(([text, own]) =>
    text === undefined
      ? []
      : {
          severity: 'assumed',
          text: `${own.map(({ name }) => name).join(', ')} ${own.length > 1 ? 'each ' : ''}${text}.`,
        },
  );
}

/** A notice if the query writes a UUID in a way that equals no text of these columns. */
export function describeUuidSpellings(
  used: readonly RelationColumn[],
  constants: readonly string[],
): TableGap[] {
  const names = used.filter(({ type }) => type === 'uuid').map(({ name }) => name);
  const hasOtherSpelling = constants.some(
    (constant) => acceptedUuid.test(constant) && !uuidForm.test(constant),
  );
  if (names.length === 0 || !hasOtherSpelling) return [];

  const text = `a UUID in ${names.join(', ')} is text in lower case, with four hyphens. Write it so, or use ${quoteName(names[0]!)}::UUID.`;
  return [{ severity: 'assumed', text }];
}

function describeConversion(column: RelationColumn, zone: string): string | undefined {
  const { type, declared, collation } = column;
  if (!exactTypes.has(type)) {
    const cast = adviseCast(column)?.replace(/\bx\b/, () => quoteName(column.name));
    return `is compared as text, and not as ${declared}${cast === undefined ? '' : `. Use ${cast}`}`;
  }

  if (type === 'numeric' && toType(column) === 'DOUBLE') {
    return 'has no fixed scale, and is rounded to 15 digits';
  }
  if (type === 'timestamptz' && !isUtc(zone)) return `is in UTC, but psql shows ${zone}`;
  if (collation !== null && !bytewiseCollation.test(collation)) {
    return `is compared by code point, and not by the collation ${collation}`;
  }
  return undefined;
}

function adviseCast({ type, declared, isEnum }: RelationColumn): string | undefined {
  if (isEnum) return 'list_position([its labels in order], x)';
  if (declared.endsWith('[]')) {
    return `translate(x, '{}', '[]')::${exactTypes.get(type.slice(1)) ?? 'VARCHAR'}[]`;
  }
  return casts.get(type);
}
