/** Copies a SQLite database with a write-ahead log that another process has locked and goes on writing to. */
import { existsSync, rmSync, statSync } from 'node:fs';
import { copyFile, open } from 'node:fs/promises';
import { DatabaseSync } from 'node:sqlite';
import { AmpError } from '../../protocol/errors.ts';

/** The log's header, whose salt changes whenever the log starts again. */
const headerBytes = 32;
const attemptsMax = 50;

/**
 * Only checkpoints change the database file, with pages that the log holds until it starts again. So a copy of the file,
 * followed by a copy of the same log, recovers to a committed state, even if a checkpoint has torn the first.
 * @throws AmpError AMP-2302 if the log starts again during every attempt
 */
export async function copyOpenDatabase(file: string, target: string): Promise<void> {
  const log = `${file}-wal`;
  const copiedLog = `${target}-wal`;

  /** An empty log has no salt, and then the file must not change at all. */
  const readGeneration = async () => (await readHeader(log)) || statSync(file, { bigint: true }).mtimeNs;

  for (let attempt = 0; attempt < attemptsMax; attempt++) {
    const generation = await readGeneration();
    rmSync(copiedLog, { force: true });
    await copyFile(file, target);
    await copyFile(log, copiedLog).catch(ignoreAbsence);
    if ((await readGeneration()) !== generation) continue;

    using copy = new DatabaseSync(target);
    if (existsSync(copiedLog)) copy.exec('PRAGMA wal_checkpoint(TRUNCATE)');
    return;
  }
  throw new AmpError(
    'AMP-2302',
    `${file} changes faster than it can be copied.`,
    { file },
    undefined,
    'Pause that agent, and repeat the command.',
  );
}

async function readHeader(log: string): Promise<string> {
  await using handle = await open(log).catch(ignoreAbsence);
  const read = await handle?.read(Buffer.alloc(headerBytes), 0, headerBytes, 0);
  return read?.buffer.toString('hex', 0, read.bytesRead) ?? '';
}

/** SQLite deletes the log when it closes the database. */
function ignoreAbsence(error: NodeJS.ErrnoException): undefined {
  if (error.code !== 'ENOENT') throw error;
}
