/** Loads a CSV file or a sheet into DuckDB as the table `t`. The table reader decides what is data; DuckDB guesses nothing. */

import { appendFileSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import type { DuckDBConnection } from '@duckdb/node-api';
import { countOf } from '../../../../protocol/formatting/count-of.ts';
import { credentialMask, type MaskInit } from '../../../masking/credentials.ts';
import { type QueryRequest, tableName } from '../../client/file-schemas.ts';
import { applyEncoding } from '../../files/table/decode.ts';
import { createConverter } from './convert-column.ts';
import { openMaskedTable } from './open-masked-table.ts';
import { type OpenTable, openTable } from './open-table.ts';

export interface TableQuery extends QueryRequest {
  readonly path: string;
  /** For an attachment. `path` then gives only its type. */
  readonly content?: Uint8Array;
  /** If set, credentials are masked before the table is loaded. */
  readonly mask?: MaskInit | undefined;
  readonly encoding?: string | undefined;
  /** An empty folder, which is removed afterwards. */
  readonly scratch: string;
}

export interface LoadedTable {
  /** A description of the table for the author of a query. */
  readonly schema: string;
  /** Notices about anything in the table that may affect the result of this query. */
  readonly notices: string[];
}

export const tableBytesMax = 256 * 2 ** 20;
const noticesMax = 16;

const quote = (text: string, mark = "'") => `${mark}${text.replaceAll(mark, mark + mark)}${mark}`;
const toField = (cell: string) => (/[",\r\n]/.test(cell) ? quote(cell, '"') : cell);

/** @throws Error with the reason */
export async function loadTable(
  db: DuckDBConnection,
  { path, content, scratch, sheet, sql, mask, encoding }: TableQuery,
): Promise<LoadedTable> {
  if (!tableName.test(path)) throw new Error('it is not a CSV file or a spreadsheet');
  if ((content?.length ?? statSync(path).size) > tableBytesMax) {
    throw new Error(`it is larger than ${tableBytesMax / 2 ** 20} MiB`);
  }
  const bytes = applyEncoding(
    path,
    content === undefined ? readFileSync(path) : Buffer.from(content),
    encoding,
  );
  const table = mask ? await openMaskedTable(path, bytes, sheet, mask) : openTable(path, bytes, sheet);
  const maskedColumns = new Set<number>();
  const names = nameColumns(table);
  if (names.length === 0) throw new Error('it has no values');

  /** DuckDB reads a clean copy in the scratch folder, and so never gets a path that it could take for a pattern. */
  async function create(name: string, pieces: OpenTable['pieces']) {
    const copy = join(scratch, `${name}.csv`);
    const converters = table.columns.map(({ column }) => createConverter(column));
    let rowCount = 0;
    for (const rows of pieces) {
      for (const [index, { at }] of table.columns.entries()) {
        if (mask && rows.some((row) => row[at]?.includes(credentialMask))) maskedColumns.add(index);
      }
      // The first field keeps a row of one empty cell from being a blank line.
      const lines = rows.map(
        (row) =>
          `0,${table.columns.map(({ at }, index) => toField(converters[index]!.convert(row[at] ?? ''))).join()}\n`,
      );
      appendFileSync(copy, lines.join(''));
      rowCount += rows.length;
    }
    const columns = converters.map((converter) => converter.finish());
    const types = ['TINYINT', ...columns.map(({ type }) => type)].map((type, at) => `c${at}: ${quote(type)}`);
    const options = `auto_detect = false, header = false, delim = ',', quote = '"', escape = '"', new_line = '\\n', columns = {${types.join(', ')}}`;
    await db.run(`CREATE TABLE ${name}_rows AS FROM read_csv(${quote(copy)}, ${options})`);
    // A product keeps the width of its factors, so narrow decimals would overflow.
    const wide = columns.map(({ type }) => type.replace('DECIMAL(18', 'DECIMAL(38'));
    await db.run(
      `CREATE VIEW ${name} AS SELECT ${names.map((name, at) => `c${at + 1}::${wide[at]} AS ${quote(name, '"')}`).join(', ')} FROM ${name}_rows`,
    );
    return { rowCount, columns: columns.map((column, at) => ({ ...column, type: wide[at]! })) };
  }

  const { rowCount, columns } = await create('t', table.pieces);
  if (table.totals.length > 0) await create('totals', [table.totals]);
  const described = columns.map(
    ({ type, unit }, at) => `${quote(names[at]!, '"')} ${type}${unit && ` in ${unit}`}`,
  );
  const notes = [...new Set(table.notes)]
    .filter((note) => !table.warnings.includes(note))
    .slice(0, noticesMax);
  const schema = [
    `t has ${rowCount} rows and the columns ${described.join(', ').slice(0, 6_000)}.`,
    ...(table.totals.length > 0
      ? ['Rows that hold totals of other rows are in a separate table, named totals.']
      : []),
    ...notes,
  ];
  const lower = sql.toLowerCase();
  const selectsAllColumns = /(?:select|distinct|,|\.)\s*\*|^\s*(?:from|summarize)\b|columns\s*\(/.test(lower);
  const isNamed = (name: string) =>
    new RegExp(
      `(?<![\\p{L}\\d_])${RegExp.escape(name.toLowerCase().replaceAll('"', '""'))}(?![\\p{L}\\d_])`,
      'u',
    ).test(lower);
  const masked = names.filter((_, at) => maskedColumns.has(at)).map((name) => `“${name}”`);
  const maskedNotice = `Credentials in ${masked.join(', ')} are masked. Counts, groups and comparisons of those values may be wrong.`;
  const all = [
    ...new Set([
      ...(masked.length > 0 ? [maskedNotice] : []),
      ...table.warnings,
      ...(await describeRepeats(db, names, rowCount)),
      ...columns.flatMap(({ doubts, warnings }, at) => {
        if (isNamed(names[at]!) || isNamed(`#${at + 1}`)) return [...doubts, ...warnings];
        return selectsAllColumns ? doubts : [];
      }),
    ]),
  ];
  const notices =
    all.length > noticesMax
      ? [...all.slice(0, noticesMax - 1), `There are ${all.length - noticesMax + 1} more notices.`]
      : all;
  return {
    schema: schema.join(' ').slice(0, 8_000),
    notices: notices.map((notice) => notice.slice(0, 1_000)),
  };
}

/** In fewer rows, a column's values differ by chance. */
const keyedRowsMin = 10;
/** An id stands among a table's first columns. */
const keyColumnsMax = 3;

/** Equal rows may be equal purchases. Such rows are suspect if they also share an id, as in two overlapping exports. */
async function describeRepeats(
  db: DuckDBConnection,
  names: readonly string[],
  rowCount: number,
): Promise<readonly string[]> {
  if (names.length < 2) return [];
  const count = async (what: string) =>
    Number((await db.runAndReadAll(`SELECT count(DISTINCT ${what}) FROM t_rows`)).getRows()[0]![0]);
  const distinctCount = await count('hash(t_rows)');
  if (distinctCount === rowCount || distinctCount < keyedRowsMin) return [];
  for (const [at, name] of names.slice(0, keyColumnsMax).entries()) {
    if ((await count(`c${at + 1}`)) === distinctCount) {
      return [
        `The table includes ${countOf(rowCount - distinctCount, 'exact repeat')} of other rows, with the same “${name}”.`,
      ];
    }
  }
  return [];
}

/** SQL's names ignore case. Columns without a name are numbered. */
export function nameColumns({ columns, isSheet, hasHeader }: OpenTable): readonly string[] {
  const taken = new Set<string>();
  return columns.map(({ column, at }) => {
    const isUnnamed = column.name === `column ${at + 1}`;
    const columnNumber = isSheet || !hasHeader ? at + 1 : at;
    const base = isUnnamed ? `column${columnNumber}` : column.name;
    let name = base;
    for (let count = 1; taken.has(name.toLowerCase()); count += 1) name = `${base}_${count}`;
    taken.add(name.toLowerCase());
    return name;
  });
}
