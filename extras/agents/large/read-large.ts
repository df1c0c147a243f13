/**
 * A child process that reads one table too large for memory, so that its memory is freed on exit.
 * `node read-large.ts FILE NAME OUT` writes a `TableReading` to OUT. The file's format is inferred from a sample of the
 * rows. DuckDB then computes exact statistics over all rows.
 */
import { createReadStream, createWriteStream, writeFileSync } from 'node:fs';
import { open, readFile, stat } from 'node:fs/promises';
import { Transform } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { serialize } from 'node:v8';
import { createGunzip, createZstdDecompress } from 'node:zlib';
import type { DuckDBConnection } from '@duckdb/node-api';
import iconv from 'iconv-lite';
import { parseRecords, sniffDialect } from '../../../analysis/tables/dialect.ts';
import type { Corrections } from '../../../apps/documents/files/table/corrections.ts';
import { decodeUnpadded, nameBinary } from '../../../apps/documents/files/table/decode.ts';
import { findFrame, usualWidth } from '../../../apps/documents/files/table/frame.ts';
import {
  buildTable,
  readTable,
  type TableReading,
  tableBytesMax,
} from '../../../apps/documents/files/table/table.ts';
import { computeFigures } from './figures.ts';
import { literal } from './sql-forms.ts';

/** How much of the file's start is used to infer its format: preamble, header and first rows. */
const headBytes = 256 * 1024;
const headRows = 100;
/** The sample consists of this many evenly spaced chunks of a few rows, about 20,000 rows in all. */
const pieceCount = 5_000;
const pieceLines = 5;
const pieceBytesMax = 64 * 1024;
/** The limit for the unpacked size of a compressed file. */
const unpackedBytesMax = 16 * 1024 ** 3;
/** DuckDB's memory limit. It spills the rest to disk. */
const memoryMax = '160MB';

const [path = '', name = '', out = '', said = '{}'] = process.argv.slice(2);
const corrections = JSON.parse(said) as Corrections;
writeFileSync(out, serialize(await readLarge()));

async function readLarge(): Promise<TableReading> {
  const duckdb = await import('@duckdb/node-api');
  const settings = { threads: '2', memory_limit: memoryMax, temp_directory: `${path}.spill` };
  const database = await duckdb.DuckDBInstance.create(`${path}.duckdb`, settings);
  const connection = await database.connect();
  try {
    const written = await toText(connection);
    return 'refused' in written ? written : await readText(connection, written);
  } finally {
    connection.closeSync();
    database.closeSync();
  }
}

interface Written {
  /** A text file in UTF-8. */
  readonly path: string;
  readonly notes: readonly string[];
}

/** Converts a compressed, binary or differently encoded table to UTF-8 text. */
async function toText(connection: DuckDBConnection): Promise<Written | { readonly refused: string }> {
  const text = `${path}.txt`;
  const magic = (await readAt(path, 0, 4)).toString('hex');
  if (magic === '50415231') return copy(connection, `read_parquet(${literal(path)})`);
  if (magic.startsWith('1f8b') || magic === '28b52ffd') {
    const unpacked = magic === '28b52ffd' ? createZstdDecompress() : createGunzip();
    await pipeline(createReadStream(path), unpacked, limitTo(unpackedBytesMax), createWriteStream(text));
    return { path: text, notes: [] };
  }
  const head = wholeLines(await readAt(path, 0, headBytes));
  const decoded = decodeUnpadded(head);
  if (decoded === null) return { refused: `${name} is too large to read as ${nameBinary(head)}` };
  if (/^\s*(?:\{\s*"|\[\s*\{)/.test(decoded.text)) {
    return copy(connection, `read_json(${literal(path)}, maximum_object_size=268435456)`);
  }
  if (decoded.encoding.startsWith('utf-8')) return { path, notes: decoded.notes };
  await pipeline(
    createReadStream(path),
    iconv.decodeStream(decoded.encoding),
    iconv.encodeStream('utf-8'),
    createWriteStream(text),
  );
  return { path: text, notes: decoded.notes };
}

async function copy(
  connection: DuckDBConnection,
  source: string,
): Promise<Written | { readonly refused: string }> {
  try {
    await connection.run(`COPY (SELECT * FROM ${source}) TO ${literal(`${path}.txt`)} (FORMAT csv, HEADER)`);
    return { path: `${path}.txt`, notes: [] };
  } catch (cause) {
    return { refused: `${name} cannot be read: ${String(cause).slice(0, 300)}` };
  }
}

async function readText(connection: DuckDBConnection, written: Written): Promise<TableReading> {
  const { size } = await stat(written.path);
  if (size <= tableBytesMax) return readTable({ name, bytes: await readFile(written.path) }, corrections);
  const head = (await readAt(written.path, 0, headBytes)).toString('utf8').replace(/^\ufeff/, '');
  const dialect = sniffDialect(head);
  const { records } = parseRecords(head.slice(0, head.lastIndexOf('\n') + 1), dialect, 4_000);
  const first = corrections.isNamed === true ? 1 : findFrame(records).first;
  const width = usualWidth(records.slice(first));
  const spread = parseRecords(
    await readPieces(written.path, size, head),
    dialect,
    pieceCount * pieceLines * 2,
  );
  const sample = [
    ...records.slice(0, first + headRows),
    ...spread.records.filter((record) => record.length === width),
  ];
  const reading = buildTable(name, {
    ...dialect,
    records: sample,
    notes: written.notes,
    encoding: 'utf-8',
    kind: 'csv',
    isSample: true,
    told: corrections,
  });
  if ('refused' in reading) return reading;
  const { table } = reading;
  const { missing = [] } = corrections;
  const told = { path: written.path, dialect, skip: first, width, columns: table.columns, missing };
  const { rowCount, rejectedCount, columns } = await computeFigures(connection, told);
  const notes = [
    ...table.notes,
    `The table has ${rowCount} rows: figures of single columns are exact, comparisons rest on ${table.rowCount} rows spread over it.`,
    ...(rejectedCount === 0
      ? []
      : [`${rejectedCount} rows could not be split into cells and were left out.`]),
  ];
  return { table: { ...table, rowCount, columns, notes, sampleCount: table.rowCount } };
}

/** Samples whole lines from many evenly spaced positions in a file. */
async function readPieces(from: string, size: number, head: string): Promise<string> {
  const lineBytes = Buffer.byteLength(head) / Math.max(1, head.split('\n').length);
  const bytes = Math.min(pieceBytesMax, Math.ceil(lineBytes * (pieceLines + 1)));
  const handle = await open(from);
  const pieces: string[] = [];
  try {
    const buffer = Buffer.alloc(bytes);
    for (let piece = 0; piece < pieceCount; piece += 1) {
      const at = Math.floor(headBytes + ((size - headBytes - bytes) * piece) / pieceCount);
      const { bytesRead } = await handle.read(buffer, 0, bytes, at);
      const lines = buffer.toString('utf8', 0, bytesRead);
      pieces.push(lines.slice(lines.indexOf('\n') + 1, lines.lastIndexOf('\n') + 1));
    }
  } finally {
    await handle.close();
  }
  return pieces.join('');
}

/** Cuts at a line end without splitting a character, in single-byte, UTF-16 or UTF-8 encodings. */
function wholeLines(head: Buffer): Buffer {
  const end = head.lastIndexOf(10);
  return end < 0 ? head : head.subarray(0, end + (end % 2));
}

async function readAt(from: string, at: number, bytes: number): Promise<Buffer> {
  const handle = await open(from);
  try {
    const { buffer, bytesRead } = await handle.read(Buffer.alloc(bytes), 0, bytes, at);
    return buffer.subarray(0, bytesRead);
  } finally {
    await handle.close();
  }
}

function limitTo(bytesMax: number): Transform {
  let bytes = 0;
  return new Transform({
    transform(chunk: Buffer, _encoding, done) {
      bytes += chunk.length;
      done(bytes > bytesMax ? new Error(`unpacks to more than ${bytesMax / 1024 ** 3} GiB`) : null, chunk);
    },
  });
}
