/**
 * Handles tables too large for memory. The first agent on a host streams the file to disk and analyses it in a separate
 * process (`read-large.ts`). Other agents reuse that result.
 */

import { spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { createWriteStream } from 'node:fs';
import { mkdir, readdir, readFile, rename, rm, stat, writeFile } from 'node:fs/promises';
import { extname, join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { fileURLToPath } from 'node:url';
import { deserialize } from 'node:v8';
import type { Corrections } from '../../../apps/documents/files/table/corrections.ts';
import type { TableReading } from '../../../apps/documents/files/table/table.ts';
import { sleep } from '../../../client/connection/index.ts';
import { homeFolder } from '../../../node/local/home-folder.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { isAlive } from '../../../protocol/machines/is-alive.ts';
import type { FileReference } from '../../../protocol/messages.ts';

/** Version of the cache format. Tables cached with an older version are read again. */
const version = 1;
/** How long a table's summary is cached: enough for several questions about the same file. */
const cacheMs = 3_600_000;
const lookAgainMs = 200;

export interface LargeTableInit {
  readonly file: Pick<FileReference, 'sha256' | 'name'>;
  /** The bytes of the file, from the start. */
  readonly stream: () => Promise<AsyncIterable<Uint8Array>>;
  readonly signal: AbortSignal;
  /** The requester's format hints for the table. */
  readonly corrections?: Corrections;
}

/**
 * Summarises a large table, or reuses a summary that another process on this machine made.
 * @throws AmpError AMP-1330 if the downloaded bytes do not match the hash
 */
export async function readLargeTable(told: LargeTableInit): Promise<TableReading> {
  const folder = homeFolder('tables');
  await mkdir(folder, { recursive: true, mode: 0o700 });
  const corrections = JSON.stringify(told.corrections ?? {});
  const said = corrections === '{}' ? '' : `-${createHash('sha256').update(corrections).digest('hex')}`;
  const kept = join(folder, `${told.file.sha256}${said}.v${version}`);
  for (;;) {
    const known = await readFile(kept).catch(ifMissing);
    if (known !== undefined) return named(deserialize(known) as TableReading, told.file.name);
    if (await lock(`${kept}.lock`)) break;
    await sleep(lookAgainMs, told.signal);
  }
  const work = join(folder, `${told.file.sha256}.${process.pid}.work`);
  try {
    await forgetOld(folder);
    await mkdir(work, { recursive: true, mode: 0o700 });
    await download(told, join(work, 'file'));
    const from = [join(work, 'file'), told.file.name, join(work, 'out'), corrections];
    const problem = await runReader(from, told.signal);
    if (problem !== undefined) return { refused: `${told.file.name} could not be read: ${problem}` };
    await rename(join(work, 'out'), kept);
    return deserialize(await readFile(kept)) as TableReading;
  } finally {
    await rm(work, { recursive: true, force: true });
    await rm(`${kept}.lock`, { force: true });
  }
}

/** Renames a cached summary, because the same content may be attached under another name. */
function named(reading: TableReading, name: string): TableReading {
  return 'refused' in reading ? reading : { table: { ...reading.table, name } };
}

function ifMissing(error: NodeJS.ErrnoException): undefined {
  if (error.code !== 'ENOENT') throw error;
}

/** Takes a lock file and returns true on success. A lock left by a dead process is removed. */
async function lock(path: string): Promise<boolean> {
  try {
    await writeFile(path, `${process.pid}`, { flag: 'wx' });
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error;
  }
  const holder = Number(await readFile(path, 'utf8').catch(ifMissing));
  if (holder > 0 && !isAlive(holder)) await rm(path, { force: true });
  return false;
}

async function forgetOld(folder: string): Promise<void> {
  for (const name of await readdir(folder)) {
    const path = join(folder, name);
    const { mtimeMs } = await stat(path).catch(() => ({ mtimeMs: Number.POSITIVE_INFINITY }));
    if (Date.now() - mtimeMs > cacheMs) await rm(path, { recursive: true, force: true });
  }
}

async function download({ file, stream }: LargeTableInit, path: string): Promise<void> {
  const hash = createHash('sha256');
  async function* hashed(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    for await (const chunk of chunks) {
      hash.update(chunk);
      yield chunk;
    }
  }
  await pipeline(hashed(await stream()), createWriteStream(path, { mode: 0o600 }));
  const found = hash.digest('hex');
  if (found !== file.sha256) {
    throw new AmpError('AMP-1330', `The node sent content with the wrong SHA-256: ${found}.`, {
      sha256: file.sha256,
    });
  }
}

/** Runs the reader process. Returns the reason if it fails. */
async function runReader(told: readonly string[], signal: AbortSignal): Promise<string | undefined> {
  const own = fileURLToPath(import.meta.url);
  const program = join(own, '..', `read-large${extname(own)}`);
  const child = spawn(process.execPath, ['--max-semi-space-size=4', program, ...told], {
    stdio: ['ignore', 'ignore', 'pipe'],
    signal,
  });
  let said = '';
  child.stderr.on('data', (text) => {
    said = (said + String(text)).slice(-2_000);
  });
  const [code, ended] = await new Promise<[number | null, string | null]>((resolve, reject) => {
    child.once('error', reject);
    child.once('close', (...how) => resolve(how));
  });
  if (code === 0) return undefined;
  return /Error: (.*)/.exec(said)?.[1]?.slice(0, 300) ?? `its reader ended with ${ended ?? code}`;
}
