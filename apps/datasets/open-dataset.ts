/** Opens a file as a stream of rows. */
import { createReadStream } from 'node:fs';
import { extname } from 'node:path';
import { pipeline, type Readable } from 'node:stream';
import { createGunzip, createZstdDecompress } from 'node:zlib';
import { AmpError } from '../../protocol/errors.ts';
import { tableBytesMax } from '../documents/files/table/table.ts';
import { unpack } from '../documents/files/table/unpack.ts';
import { type DataFormat, type Dataset, type DatasetInit, refuse } from './dataset.ts';
import { readCsv } from './read-csv.ts';
import { readJson, readLines } from './read-lines.ts';
import { readParquet } from './read-parquet.ts';
import { readWorkbook } from './read-workbook.ts';
import { collectBytes, streamText, wholeBytesMax } from './stream-text.ts';

export interface OpenDatasetInit extends DatasetInit {
  /** Whether the lines of a file without a known ending are JSON values. */
  readonly isJson?: boolean | undefined;
}

const formatsByEnding: Readonly<Record<string, DataFormat>> = {
  '.csv': 'csv',
  '.tsv': 'tsv',
  '.jsonl': 'jsonl',
  '.ndjson': 'jsonl',
  '.json': 'json',
  '.xlsx': 'xlsx',
  '.xls': 'xlsx',
  '.ods': 'xlsx',
  '.parquet': 'parquet',
};

export function formatOf(path: string): DataFormat | undefined {
  return formatsByEnding[extname(path.toLowerCase().replace(/\.(gz|zst)$/, ''))];
}

/**
 * @param path `-` is stdin
 * @throws AmpError AMP-1502, also while the rows are read
 */
export async function openDataset(path: string, init: OpenDatasetInit): Promise<Dataset> {
  const name = path === '-' ? 'stdin' : path;
  const { innerName, bytes } = await openBytes(path, name, init);
  const format = init.format ?? formatOf(innerName) ?? (init.isJson ? 'jsonl' : 'text');

  if (format === 'parquet') return readParquet(path);
  if (format === 'xlsx') return readWorkbook(name, await collectBytes(name, bytes, tableBytesMax), init);

  const text = await streamText(name, bytes, init);
  if (format === 'csv' || format === 'tsv') return readCsv(name, text, init);
  return format === 'json' ? readJson(name, text) : readLines(name, text, format === 'jsonl');
}

async function openBytes(path: string, name: string, { onNote }: DatasetInit) {
  const bytes = streamBytes(path, name);
  if (!/\.zip$/i.test(path)) return { innerName: path, bytes };

  const found = unpack({ name, bytes: await collectBytes(name, bytes, wholeBytesMax) }, wholeBytesMax);
  if ('refused' in found) refuse(`${found.refused}.`);
  for (const note of found.notes) onNote(note);

  async function* once(content: Uint8Array) {
    yield content;
  }
  return { innerName: found.name, bytes: once(found.bytes) };
}

/** The file is opened at the first read. */
async function* streamBytes(path: string, name: string): AsyncGenerator<Uint8Array> {
  let stream: Readable = path === '-' ? process.stdin : createReadStream(path);
  // The callbacks have nothing to do, because an error also ends the loop below.
  if (/\.gz$/i.test(path)) stream = pipeline(stream, createGunzip(), () => undefined);
  if (/\.zst$/i.test(path)) stream = pipeline(stream, createZstdDecompress(), () => undefined);

  try {
    yield* stream;
  } catch (cause) {
    if (cause instanceof AmpError) throw cause;
    refuse(`${name} cannot be read: ${(cause as Error).message}.`, undefined, cause);
  }
}
