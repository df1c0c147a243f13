/** Writes the results of a batch to one file, in the format that its name ends with. */
import { accessSync, constants, statSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { dirname, extname } from 'node:path';
import { type BatchInput, batchLimits, tabulateResults, toResultLine, toResultsCsv } from '../runs/index.ts';
import { refuse } from './dataset.ts';
import { replaceFile } from './replace-file.ts';
import { writeParquet, writeWorkbook } from './write-table.ts';

type Results = AsyncIterable<BatchInput> | Iterable<BatchInput>;
type Writer = (path: string, results: Results) => Promise<void>;

/** Each write is a system call. */
const chunkCharsMin = 2 ** 16;

async function writeLines(path: string, results: Results): Promise<void> {
  async function* listChunks() {
    let chunk = '';
    for await (const result of results) {
      chunk += toResultLine(result);
      if (chunk.length < chunkCharsMin) continue;

      yield chunk;
      chunk = '';
    }
    yield chunk;
  }
  await writeFile(path, listChunks());
}

/** A table needs all rows at once, because any of them can add a column. */
async function collectRows(results: Results): Promise<readonly BatchInput[]> {
  const rows: BatchInput[] = [];
  for await (const row of results) {
    rows.push(row);
    if (rows.length > batchLimits.inputsMax) {
      refuse(
        `A table has at most ${batchLimits.inputsMax.toLocaleString('en')} results.`,
        'Write JSON Lines.',
      );
    }
  }
  return rows;
}

const writers: Readonly<Record<string, Writer>> = {
  '.jsonl': writeLines,
  '.ndjson': writeLines,
  '.csv': async (path, results) => writeFile(path, toResultsCsv(await collectRows(results))),
  '.xlsx': async (path, results) => writeWorkbook(path, tabulateResults(await collectRows(results))),
  '.parquet': async (path, results) => writeParquet(path, tabulateResults(await collectRows(results))),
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
  const write = writerOf(path);
  await replaceFile(path, (draft) => write(draft, results));
}
