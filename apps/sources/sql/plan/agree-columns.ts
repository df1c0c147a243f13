/** Gives a table one list of columns, although its sources differ. */
import type { DuckDBConnection } from '@duckdb/node-api';
import type { Column } from '../../../../protocol/sources/index.ts';
import type { Layout } from '../../client/whole/plan.ts';
import { describeResult } from '../syntax/parser.ts';
import { lower } from '../syntax/tree.ts';

export interface AgreedColumn extends Column {
  /** The column is `machine` or `source`. The asker fills it in, so that no source can speak for another. */
  readonly isSender?: boolean;
  /** The types of its sources, if the common type may change their values. */
  readonly mixedTypes?: readonly string[];
}

export interface AgreedTable {
  readonly name: string;
  readonly columns: readonly AgreedColumn[];
  readonly layouts: readonly Layout[];
  /** Every source has the same types, at all times. */
  readonly isFixed: boolean;
}

/** A value of such a type is the same after a cast to text and back. */
export const scalarType =
  /^(?:BOOLEAN|U?(?:TINYINT|SMALLINT|INTEGER|BIGINT|HUGEINT)|FLOAT|DOUBLE|DECIMAL\(\d+,\d+\)|VARCHAR|JSON|DATE|TIME|TIMESTAMP(?: WITH TIME ZONE)?|INTERVAL|UUID)$/;

/** A type comes from a peer, and becomes a part of SQL. So it must be exactly what DuckDB writes for a type. */
export async function isValidType(db: DuckDBConnection, type: string): Promise<boolean> {
  if (scalarType.test(type) && !type.startsWith('DECIMAL')) return true;
  const columns = await describeResult(db, `SELECT CAST(NULL AS ${type})`).catch(() => []);
  return columns[0]?.type === type;
}

/** Columns are matched by name, in any case. A column without values has no say in the type. */
export async function agreeColumns(
  db: DuckDBConnection,
  layouts: readonly Layout[],
): Promise<AgreedColumn[]> {
  const agreed: AgreedColumn[] = [];
  for (const namesakes of Map.groupBy(layouts.flat(), ({ name }) => lower(name)).values()) {
    const filled = namesakes.filter(({ isEmpty }) => !isEmpty);
    const typed = namesakes.filter(({ type }) => type !== 'VARCHAR');
    const voters = [filled, typed, namesakes].find(({ length }) => length > 0)!;
    const types = [...new Set(voters.map(({ type }) => type))];

    const type = types.length === 1 ? types[0]! : await findCommonType(db, types);
    const isMixed = types.length > 1 && (type === 'VARCHAR' || types.includes('BOOLEAN'));
    agreed.push({ name: namesakes[0]!.name, type, ...(isMixed && { mixedTypes: types }) });
  }
  return agreed;
}

/** Types that have no implicit cast, such as a date and a number, meet as text. */
async function findCommonType(db: DuckDBConnection, types: readonly string[]): Promise<string> {
  // A wider enum or struct would show one source's labels to another.
  if (!types.every((type) => scalarType.test(type.replace(/(?:\[\])+$/, '')))) return 'VARCHAR';
  if (types.includes('VARCHAR')) return 'VARCHAR';

  const sql = `SELECT coalesce(${types.map((type) => `NULL::${type}`).join()})`;
  const [column] = await describeResult(db, sql).catch(() => []);
  const scales = types.map((type) => Number(/^DECIMAL\(\d+,(\d+)/.exec(type)?.[1] ?? 0));
  // For wide decimals, DuckDB would keep the smaller scale, and round.
  return column?.type.replace(/^DECIMAL\(\d+,\d+\)/, `DECIMAL(38,${Math.max(...scales)})`) ?? 'VARCHAR';
}

export function describeMixed(table: string, { name, type, mixedTypes }: AgreedColumn): string[] {
  if (mixedTypes === undefined) return [];
  return [
    `${table}: the sources' types of ${name} differ (${mixedTypes.join(', ')}), so it is compared as ${type}, and a number may be written differently from its file. TRY_CAST gives it another type.`,
  ];
}
