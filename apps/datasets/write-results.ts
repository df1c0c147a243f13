/** Writes the results of a batch to one file, in the format that its name ends with. */
import { accessSync, constants, statSync } from 'node:fs';
import { open, rm, writeFile } from 'node:fs/promises';
import { dirname, extname, resolve } from 'node:path';
import { renameFlushed } from '../../node/internal.ts';
import { type BatchInput, tabulateResults, toResultLine, toResultsCsv } from '../runs/index.ts';
import { refuse } from './dataset.ts';
import { writeParquet, writeWorkbook } from './write-table.ts';

type Results = AsyncIterable<BatchInput> | Iterable<BatchInput>;
type Writer = (path: string, results: Results) => Promise<void>;

async function writeLines(path: string, results: Results): Promise<void> {
  async function* listLines() {
    for await (const result of results) yield toResultLine(result);
  }
  await writeFile(path, listLines());
}

/** A table needs all rows at once, because any of them can add a column. */
const writers: Readonly<Record<string, Writer>> = {
  '.jsonl': writeLines,
  '.ndjson': writeLines,
  '.csv': async (path, results) => writeFile(path, toResultsCsv(await Array.fromAsync(results))),
  '.xlsx': async (path, results) => writeWorkbook(path, tabulateResults(await Array.fromAsync(results))),
  '.parquet': async (path, results) => writeParquet(path, tabulateResults(await Array.fromAsync(results))),
};

const writerOf = (path: string) =>
  writers[extname(path).toLowerCase()] ?? refuse(`${path} must end with .csv, .jsonl, .xlsx or .parquet.`);

/** Call it before the batch starts. @throws AmpError AMP-1502 */
export function checkResultsFile(path: string): void {
  writerOf(path);
  if (statSync(path, { throwIfNoEntry: false })?.isDirectory()) refuse(`${path} is a folder.`);
  try {
    accessSync(dirname(path), constants.W_OK);
  } catch (cause) {
    refuse(`${path} cannot be written: its folder is missing or read-only.`, undefined, cause);
  }
}

/** The file is replaced only once it is whole. @throws AmpError AMP-1502 if its format cannot hold a value */
export async function writeResults(path: string, results: Results): Promise<void> {
  const draft = resolve(`${path}.${process.pid}.tmp`);
  try {
    await writerOf(path)(draft, results);
    const file = await open(draft, 'r+');
    await file.sync().finally(() => file.close());
    renameFlushed(draft, path);
  } finally {
    await rm(draft, { force: true });
  }
}
