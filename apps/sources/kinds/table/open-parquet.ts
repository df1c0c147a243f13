/** The rows of a Parquet file as texts, so that they are masked as those of any table are. It runs in the SQL process. */
import { closeSync } from 'node:fs';
import type { DuckDBConnection } from '@duckdb/node-api';
import { type Column, quoteName, quoteText } from '../../../../protocol/sources/index.ts';
import type { OpenTable, Row } from '../../source.ts';
import { withDatabase } from '../../sql/database.ts';
import { openListed, readStamp } from '../read-file.ts';

const exactType =
  /^(?:BOOLEAN|U?(?:TINY|SMALL|BIG|HUGE)INT|U?INTEGER|FLOAT|DOUBLE|DECIMAL\(\d+,\d+\)|DATE|TIME|TIMESTAMP(?:_\w+)?|INTERVAL|UUID|VARCHAR)$/;
const zonedType = 'TIMESTAMP WITH TIME ZONE';
/** Each read opens the file again, and holds at most this many cells. */
const cellsAtOnce = 1_000_000;
const batchRows = 2_000;

const isBinary = ({ type }: Column) => /\bBLOB\b/.test(type);
const isJson = (column: Column) =>
  !exactType.test(column.type) && column.type !== zonedType && !isBinary(column);

export const readParquetColumns = (path: string): Promise<Column[]> => withFile(path, describeColumns);

/** `stored` are the file's own columns. */
export function openParquet(path: string, stored: readonly Column[]): OpenTable {
  const columns = stored.map(({ name, type }) => ({
    name,
    type: loadedTypeOf(type),
  }));
  const position = columns.findIndex(({ type }) => type.startsWith('TIMESTAMP'));
  const rowsAtOnce = Math.ceil(cellsAtOnce / columns.length);

  return {
    columns,
    time: position < 0 ? undefined : { position, read: (cell) => Date.parse(`${cell}Z`) || undefined },
    async *read(report) {
      for (const { name } of stored.filter(isBinary)) {
        report({
          severity: 'assumed',
          text: `${name} has blobs, which are not shared, and is null.`,
          columns: [name],
        });
      }
      for (const { name } of stored.filter(isJson)) {
        report({ severity: 'assumed', text: `${name} is JSON text.`, columns: [name] });
      }

      const stamp = readStamp(path);
      for (let offset = 0; ; offset += rowsAtOnce) {
        const select = `SELECT ${stored.map(selectText).join()} LIMIT ${rowsAtOnce} OFFSET ${offset}`;
        const rows = await withFile(
          path,
          async (db, from) => (await db.runAndReadAll(`${from} ${select}`)).getRows() as Row[],
        );
        if (readStamp(path) !== stamp) throw new Error('it changed while it was read');

        for (let at = 0; at < rows.length; at += batchRows) yield rows.slice(at, at + batchRows);
        if (rows.length < rowsAtOnce) return;
      }
    },
  };
}

function selectText(column: Column): string {
  const cell = quoteName(column.name);
  if (isBinary(column)) return 'NULL::VARCHAR';
  if (isJson(column)) return `to_json(${cell})::VARCHAR`;
  return column.type === zonedType ? `${cell}::TIMESTAMP::VARCHAR` : `${cell}::VARCHAR`;
}

async function describeColumns(db: DuckDBConnection, from: string): Promise<Column[]> {
  const described = await db.runAndReadAll(`DESCRIBE ${from}`);
  return described.getRows().map(([name, type]) => ({ name: String(name), type: String(type) }));
}

/** The asker's SQL never runs in this database. */
async function withFile<Result>(
  path: string,
  use: (db: DuckDBConnection, from: string) => Promise<Result>,
): Promise<Result> {
  const fd = openListed(path);
  // DuckDB would follow a link, and take a name for a pattern.
  const name = process.platform === 'linux' ? `/dev/fd/${fd}` : path.replaceAll(/[*?[]/g, '[$&]');
  try {
    return await withDatabase((db) =>
      use(db, `FROM read_parquet(${quoteText(name)}, hive_partitioning = false)`),
    );
  } catch (cause) {
    if (/Unsupported compression codec/i.test(String(cause))) {
      throw new Error('its compression is not supported. Write it with Snappy, zstd, gzip or LZ4_RAW', {
        cause,
      });
    }
    // The library's message may quote the path or a value, so replace it.
    throw new Error('it is no valid Parquet file, or its rows are too large', { cause });
  } finally {
    closeSync(fd);
  }
}

function loadedTypeOf(storedType: string): string {
  if (exactType.test(storedType)) return storedType;
  return storedType === zonedType ? 'TIMESTAMP' : 'VARCHAR';
}
