/** Writes a table as Parquet or as a workbook. Values keep their types, and a text is never a formula. */
import { writeFile } from 'node:fs/promises';
import type { CellObject } from '@e965/xlsx';
import { quoteName, quoteText } from '../../protocol/sources/index.ts';
import { sheetLibrary } from '../documents/files/spreadsheet.ts';
import { withDatabase } from '../sources/sql/database.ts';
import { refuse } from './dataset.ts';
import { parquetLimits } from './read-parquet.ts';

export interface DataTable {
  readonly columns: readonly string[];
  /** JSON values, in the order of the columns. */
  readonly rows: readonly (readonly unknown[])[];
}

/** Excel's limits. */
const cellCharsMax = 32_767;
const columnsMax = 16_384;

/** A column of lists, objects or mixed types has the type JSON. @throws AmpError AMP-1502 */
export async function writeParquet(path: string, { columns, rows }: DataTable): Promise<void> {
  const [twins] = Map.groupBy(columns, (name) => name.toLowerCase())
    .values()
    .filter(({ length }) => length > 1);
  if (twins !== undefined) {
    refuse(`The columns ${twins.join(' and ')} differ only in case.`, 'Write JSON Lines instead of Parquet.');
  }
  const types = columns.map((_, at) => findType(rows.map((row) => row[at])));

  await withDatabase(async (db) => {
    await db.run(`CREATE TABLE cells (${columns.map((_, at) => `c${at} VARCHAR`).join()})`);
    const appender = await db.createAppender('cells');
    for (const row of rows) {
      for (const [at, type] of types.entries()) {
        const value = row[at];
        if (value == null) appender.appendNull();
        else appender.appendVarchar(type === 'VARCHAR' ? String(value) : JSON.stringify(value));
      }
      appender.endRow();
    }
    appender.closeSync();

    const cells = columns.map((name, at) => `c${at}::${types[at]} AS ${quoteName(name)}`);
    await db.run(
      `COPY (SELECT ${cells.join()} FROM cells) TO ${quoteText(path)} (FORMAT parquet, COMPRESSION zstd)`,
    );
  }, parquetLimits);
}

function findType(cells: readonly unknown[]): string {
  const values = cells.filter((value) => value != null);
  const areAll = (type: string) => values.every((value) => typeof value === type);
  if (areAll('string')) return 'VARCHAR';
  if (areAll('boolean')) return 'BOOLEAN';
  if (areAll('number')) return values.every(Number.isSafeInteger) ? 'BIGINT' : 'DOUBLE';
  return 'JSON';
}

/** A list or an object is JSON in its cell. @throws AmpError AMP-1502 beyond Excel's limits */
export async function writeWorkbook(path: string, { columns, rows }: DataTable): Promise<void> {
  const todo = 'Write Parquet or JSON Lines instead.';
  if (columns.length > columnsMax) refuse(`A workbook has at most ${columnsMax} columns.`, todo);

  function toCell(value: unknown, row: number, column: number): CellObject | undefined {
    if (value == null) return undefined;
    if (typeof value === 'number') return { t: 'n', v: value };
    if (typeof value === 'boolean') return { t: 'b', v: value };

    const text = typeof value === 'string' ? value : JSON.stringify(value);
    if (text.length > cellCharsMax) {
      refuse(
        `Row ${row + 1}, in "${columns[column]}", has more than the ${cellCharsMax} characters of a workbook's cell.`,
        todo,
      );
    }
    // A workbook reads `_x0041_` as a letter, and the library does not escape it. The format `@` keeps an edited cell a text.
    return { t: 's', v: text.replaceAll(/_(?=x[\da-f]{4})/gi, '_x005F_'), z: '@' };
  }

  const { utils, write } = sheetLibrary();
  const data = [columns, ...rows].map((cells, row) =>
    cells.map((value, column) => toCell(value, row, column)),
  );
  const range = utils.encode_range({ r: 0, c: 0 }, { r: rows.length, c: columns.length - 1 });
  const book = utils.book_new({ '!data': data as CellObject[][], '!ref': range }, 'results');
  await writeFile(path, write(book, { type: 'buffer', bookSST: true, compression: true }));
}
