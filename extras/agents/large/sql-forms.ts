/** SQL expressions that make DuckDB parse a column's cells in the same way as the in-memory table reader. */

import type { DateForm } from '../../../analysis/tables/dates.ts';
import type { Column } from '../../../apps/documents/files/table/column.ts';

/** Quotes a string as an SQL literal. */
export function literal(text: string): string {
  return `'${text.replaceAll("'", "''")}'`;
}

/** Common spellings of a missing value. Case-folding every cell instead would double the time. */
const missing = `,NULL,null,Null,None,none,NONE,nil,missing,NA,na,N/A,n/a,#N/A,NaN,nan,\\N, ,-,--,–,—,?,.`
  .split(',')
  .map(literal)
  .join(', ');

/** Whether a cell stands for "no value". A long `IN` would become a join, which loses the order of the rows. */
export function isMissingSql(name: string): string {
  return `(${name} IS NULL OR list_contains([${missing}], ${name}))`;
}

/**
 * Builds the SQL expression that parses a column as a number, timestamp or text. Missing and invalid cells become NULL.
 */
export function expressionOf(column: Column, name: string): string {
  const { form } = column;
  if (form?.kind === 'number') return plainNumberSql(column.cells, name, form.mark) ?? numberSql(name, form);
  if (form?.kind === 'date') return dateSql(name, form.date, column.cells);
  if (form?.kind === 'moment') {
    return `make_timestamp_ms((TRY_CAST(${name} AS DOUBLE) * ${form.unit.ms} + ${form.unit.zero})::BIGINT)`;
  }
  return `nullif(trim(${name}), '')`;
}

/**
 * A fast SQL expression for numbers without thousands separators, trailing signs or units. Returns `null` if the cells
 * have any.
 */
function plainNumberSql(cells: readonly string[], name: string, mark: 'point' | 'comma'): string | null {
  if (cells.every((cell) => /^(?:[-+]?\d*\.?\d*(?:e[-+]?\d+)?)?$/i.test(cell)) && mark === 'point') {
    return `TRY_CAST(${name} AS DOUBLE)`;
  }
  // A point in another row would be a group, so that row is not read this way.
  return cells.every((cell) => /^(?:[-+]?\d*,?\d*)?$/.test(cell)) && mark === 'comma'
    ? `CASE WHEN NOT contains(${name}, '.') THEN TRY_CAST(replace(${name}, ',', '.') AS DOUBLE) END`
    : null;
}

function numberSql(name: string, { mark, unit }: { mark: 'point' | 'comma'; unit: string }): string {
  const [group, decimal] = mark === 'point' ? [',', '\\.'] : ['\\.', ','];
  const bare = unit === '' ? name : `replace(${name}, ${literal(unit)}, '')`;
  const strict = `^\\s*[-+]?\\s*(\\d+|\\d{1,3}([${group} ''\\x{a0}\\x{202f}’]\\d{2,3})+)?(${decimal}\\d*)?([eE][-+]?\\d+)?\\s*-?\\s*$`;
  const digits = `regexp_replace(regexp_replace(${bare}, '[^0-9.,eE+-]', '', 'g'), '^(.+)-$', '-\\1')`;
  const plain =
    mark === 'point' ? `replace(${digits}, ',', '')` : `replace(replace(${digits}, '.', ''), ',', '.')`;
  const written = `CASE WHEN regexp_matches(${bare}, '${strict}') THEN TRY_CAST(${plain} AS DOUBLE) END`;
  // Most cells are what DuckDB reads by itself; only the others take the long way.
  return mark === 'point' ? `coalesce(TRY_CAST(${name} AS DOUBLE), ${written})` : written;
}

function dateSql(name: string, { order }: DateForm, cells: readonly string[]): string {
  const day = {
    'day-first': ['%d', '%m', '%Y'],
    'month-first': ['%m', '%d', '%Y'],
    'year-first': ['%Y', '%m', '%d'],
  };
  const times = ['', ' %H:%M', ' %H:%M:%S', ' %I:%M %p', ' %I:%M:%S %p'];
  const dates = ['/', '.', '-'].flatMap((separator) => {
    const long = day[order].join(separator);
    return [long, long.replace('%Y', '%y')];
  });
  const words = ['%d %b %Y', '%b %d, %Y', '%d-%b-%Y', '%d-%b-%y', '%d %B %Y', '%B %d, %Y'];
  const formats = [...dates, '%Y%m%d', '%Y', '%Y%m', ...words].flatMap((date) =>
    times.map((time) => date + time),
  );
  // Formats are tried in order for each cell, so the ones that this column uses go first.
  const probe = cells.filter((cell) => cell !== '').slice(0, 200);
  const uses = new Map(formats.map((format) => [format, probe.filter(patternOf(format)).length]));
  const list = formats.toSorted((a, b) => uses.get(b)! - uses.get(a)!).map(literal);
  const iso = `TRY_CAST(${name} AS TIMESTAMP)`;
  const written = `try_strptime(${name}, [${list.join(', ')}])`;
  const isWritten = [...uses.values()].some((count) => count > probe.length / 2);
  return `coalesce(${(isWritten ? [written, iso] : [iso, written]).join(', ')})`;
}

const parts: Readonly<Record<string, string>> = { Y: '\\d{4}', b: '\\p{L}{3}', B: '\\p{L}{4,}', p: '[AP]M' };

/** Whether a cell looks as if it were written in this format. */
function patternOf(format: string): (cell: string) => boolean {
  const source = format
    .replaceAll('.', '\\.')
    .replace(/%(\w)/g, (_, part: string) => parts[part] ?? (part === 'y' ? '\\d\\d' : '\\d\\d?'));
  const pattern = new RegExp(`^${source}$`, 'iu');
  return (cell) => pattern.test(cell);
}
