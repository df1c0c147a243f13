/** The one way to replace a file: readers never see half of it, and it survives a power cut. */
import { randomUUID } from 'node:crypto';
import {
  closeSync,
  existsSync,
  fsyncSync,
  mkdirSync,
  openSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { isDiskFullError } from './disk-space.ts';

/** Replaces a file atomically and durably. Unless `mode` says otherwise, only this user can read it. */
export function writePrivateFile(file: string, content: string | Uint8Array, mode = 0o600): void {
  mkdirSync(dirname(file), { recursive: true, mode: 0o700 });
  const draft = join(dirname(file), `.${randomUUID()}.new`);
  try {
    writeFileSync(draft, content, { mode, flush: true });
    renameFlushed(draft, file);
  } catch (error) {
    // A start writes several files again as they are, and must succeed on a full disk.
    if (!isDiskFullError(error) || !existsSync(file) || !readFileSync(file).equals(Buffer.from(content))) {
      throw error;
    }
  } finally {
    // On a full disk, the draft would hold the last free blocks.
    rmSync(draft, { force: true });
  }
}

/** Renames a file that was written with `flush: true`, and flushes the folder, which holds the new name. */
export function renameFlushed(draft: string, file: string): void {
  if (process.platform === 'win32') {
    // Windows cannot open a folder.
    replaceOnWindows(draft, file);
    return;
  }
  renameSync(draft, file);
  const folder = openSync(dirname(file), 'r');
  try {
    fsyncSync(folder);
  } catch (error) {
    // Some network file systems cannot flush a folder.
    if (!['EINVAL', 'ENOTSUP'].includes((error as NodeJS.ErrnoException).code ?? '')) throw error;
  } finally {
    closeSync(folder);
  }
}

/** Windows refuses to replace a file that is open. Readers and virus scanners seldom hold one for longer than these waits. */
const replaceWaitsMs = [5, 20, 75, 200, 700];

function replaceOnWindows(draft: string, file: string): void {
  for (const waitMs of replaceWaitsMs) {
    try {
      renameSync(draft, file);
      return;
    } catch (error) {
      const isHeld = ['EPERM', 'EACCES', 'EBUSY'].includes((error as NodeJS.ErrnoException).code ?? '');
      if (!isHeld || !statSync(file, { throwIfNoEntry: false })?.isFile()) throw error;
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, waitMs);
    }
  }
  // A file that Node.js has open can still be renamed. Its name is missing between the two steps.
  const old = join(dirname(file), `.${randomUUID()}.old`);
  renameSync(file, old);
  try {
    renameSync(draft, file);
  } catch (error) {
    renameSync(old, file);
    throw error;
  }
  rmSync(old, { force: true });
}
