/** Reads a Parquet file as a stream, with DuckDB. */
import { resolve } from 'node:path';
import { AmpError } from '../../protocol/errors.ts';
import { quoteText } from '../../protocol/sources/index.ts';
import { openDatabase, withDatabase } from '../sources/sql/database.ts';
import { type DataRow, type Dataset, refuse } from './dataset.ts';
import { parseRow } from './read-lines.ts';

/** A row group is read at once, and one of long texts can have a gigabyte. */
export const parquetLimits = { threads: '1', memory_limit: '4GB' };

export async function readParquet(path: string): Promise<Dataset> {
  // DuckDB would take a name for a pattern or a URL.
  const file = quoteText(resolve(path).replaceAll(/[*?[]/g, '[$&]'));
  const from = `FROM read_parquet(${file}, hive_partitioning = false)`;

  function fail(cause: unknown): never {
    if (cause instanceof AmpError) throw cause;
    const [reason] = (cause as Error).message.split('\n');
    return refuse(`${path} cannot be read as Parquet: ${reason}.`, undefined, cause);
  }

  const described = await withDatabase(async (db) =>
    (await db.runAndReadAll(`DESCRIBE ${from}`)).getRows(),
  ).catch(fail);
  const cells = described.map(
    ([, type], at) => `to_json(${selectCell(`#${at + 1}`, String(type))})::VARCHAR`,
  );

  async function* listRows(): AsyncGenerator<DataRow> {
    const { db, instance } = await openDatabase(parquetLimits);
    try {
      const [[count] = []] = (await db.runAndReadAll(`SELECT count(*) ${from}`)).getRows();
      const result = await db.stream(`SELECT ${cells.join()} ${from}`);
      let number = 0;
      for await (const rows of result.yieldRows()) {
        for (const row of rows) {
          number += 1;
          yield { number, value: parseRow(`[${row.map(String).join()}]`, `Row ${number} of ${path}`) };
        }
      }
      // A stream can end at an error without reporting it, so check the number of rows.
      if (number !== Number(count)) refuse(`${path} is damaged after row ${number} of ${count}.`);
    } catch (cause) {
      fail(cause);
    } finally {
      db.closeSync();
      instance.closeSync();
    }
  }
  return { name: path, unit: 'Row', columns: described.map(([name]) => String(name)), rows: listRows() };
}

/** JSON has no bytes, times or exact decimals, so these become texts. */
function selectCell(cell: string, type: string): string {
  if (type === 'BLOB') return `to_base64(${cell})`;
  if (/^DECIMAL\([\d,]+\)$/.test(type)) return `${cell}::VARCHAR`;
  if (type === 'FLOAT') return `${cell}::VARCHAR::DOUBLE`;
  if (/^TIMESTAMP[\w ]*$/.test(type)) {
    return `regexp_replace(replace(${cell}::VARCHAR, ' ', 'T'), '\\+00$', 'Z')`;
  }
  return cell;
}
