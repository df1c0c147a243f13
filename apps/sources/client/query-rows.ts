/** Turns the rows that sources send into the values of a result. */
import type {
  Column,
  Gap,
  QueryResult,
  QueryValue,
  Rows,
  SourceName,
} from '../../../protocol/sources/index.ts';
import type { Part } from './collect-parts.ts';

export interface Computed {
  /** Empty if nothing could be computed. */
  readonly results: readonly Rows[];
  readonly parts: readonly Part[];
  /** The asker's own. */
  readonly gaps: Gap[];
}

export const integerType = /^U?(?:TINYINT|SMALLINT|INTEGER|BIGINT|HUGEINT)$/;
/** A double holds every decimal number with this many digits. */
const exactDigitsMax = 15;

/** Adds the columns `machine` and `source`, where they are missing. */
export function nameRows(from: SourceName, { columns, rows }: Rows): Rows {
  const added = (['machine', 'source'] as const).filter((name) =>
    columns.every((column) => column.name.toLowerCase() !== name),
  );
  const values = added.map((name) => from[name]);
  return {
    columns: [...added.map((name) => ({ name, type: 'VARCHAR' })), ...columns],
    rows: rows.map((row) => [...values, ...row]),
  };
}

/** Stacks parts by column name, in any case. A column that a part lacks is null there. */
export function stackRows(parts: readonly Rows[]): Pick<QueryResult, 'columns' | 'rows'> {
  const keyOf = ({ name }: Column) => name.replace(/[A-Z]/g, (letter) => letter.toLowerCase());
  const known = new Map<string, Column>();
  for (const column of parts.flatMap((part) => part.columns)) {
    if (!known.has(keyOf(column))) known.set(keyOf(column), column);
  }

  const columns = [...known.values()];
  const rows = parts.flatMap((part) => {
    const own = part.columns.map(keyOf);
    const positions = columns.map((column) => own.indexOf(keyOf(column)));
    return part.rows.map((row) => positions.map((at) => toValue(row[at] ?? null, part.columns[at]?.type)));
  });
  return { columns, rows };
}

function toValue(text: string | null, type = ''): QueryValue {
  if (text === null) return null;
  if (type === 'BOOLEAN') return text === 'true';
  if (type.startsWith('TIMESTAMP')) return text.replace(/^([\d-]+) ([\d:.]+)(?:\+00)?$/, '$1T$2Z');

  const number = Number(text);
  if (!Number.isFinite(number)) return text;
  if (integerType.test(type)) return Number.isSafeInteger(number) ? number : text;
  if (type.startsWith('DECIMAL')) return text.replaceAll(/\D/g, '').length <= exactDigitsMax ? number : text;
  return type === 'DOUBLE' || type === 'FLOAT' ? number : text;
}
