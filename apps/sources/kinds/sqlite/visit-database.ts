/**
 * Reads from another program's SQLite file without creating or changing a file beside it.
 *
 * Even a read-only connection creates a missing `-wal` and `-shm`, which the program then cannot write. Checking for
 * them first is not enough, because the program deletes them when it closes. So a guard connection takes SQLite's shared
 * lock first, which prevents that deletion. In WAL mode the lock delays no write. In other modes a commit waits for it.
 *
 * POSIX drops a process's locks when it closes any descriptor of the file. So do not open a database in other ways.
 */
import { constants, copyFileSync, fstatSync, lstatSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { fieldsOf } from '../../../../protocol/fields-of.ts';

const codes = { busy: 5, readOnly: 8, cannotOpen: 14, protocol: 15, lockFailed: 3850 } as const;
/** What a reader gets while a writer commits, opens or recovers the file. */
const passingCodes: readonly number[] = [codes.busy, codes.readOnly, codes.cannotOpen, codes.protocol];
const retryMs = { total: 3_000, pauseMax: 4 } as const;

const codeOf = (error: unknown): number => Number(fieldsOf(error).errcode ?? 0);
const stat = (path: string) => lstatSync(path, { throwIfNoEntry: false });

export function createDatabaseVisitor(path: string) {
  let scratch: string | undefined;
  let copy: DatabaseSync | undefined;

  function attempt<Result>(read: (db: DatabaseSync) => Result): Result {
    if (copy !== undefined) return read(copy);
    const info = lstatSync(path);
    if (!info.isFile()) throw new Error('it is not a regular file');
    // SQLite would delete a write-ahead log beside an empty file.
    if (info.size === 0) throw new Error('it is empty');

    return connect(path, '', (guard) => {
      if (lockShared(guard, path) === 'rollback') return read(guard);
      const log = stat(`${path}-wal`);
      if (log && stat(`${path}-shm`)) return connect(path, 'readonly_shm=1', read);
      if (!log?.size) {
        return whileUnchanged(path, (hasLog) =>
          hasLog ? refuseChange() : connect(path, 'immutable=1', read),
        );
      }

      // A backup may have the log without its index, which SQLite has to build in a folder of ours.
      scratch ??= mkdtempSync(join(tmpdir(), 'ampmesh-database-'));
      const target = join(scratch, 'copy');
      whileUnchanged(path, () => {
        for (const ending of ['-wal', '']) {
          copyFileSync(path + ending, target + ending, constants.COPYFILE_FICLONE);
        }
      });
      copy = open(target, '');
      return read(copy);
    });
  }

  return {
    /** `read` must be brief, and may run again. No lock is held between visits. */
    async visit<Result>(read: (db: DatabaseSync) => Result): Promise<Result> {
      const deadlineAtMs = Date.now() + retryMs.total;
      for (;;) {
        try {
          return attempt(read);
        } catch (error) {
          if (!passingCodes.includes(codeOf(error) & 0xff) || Date.now() > deadlineAtMs) throw error;
        }
        // No event says that a lock is free.
        await sleep(Math.random() * retryMs.pauseMax);
      }
    },
    close(): void {
      copy?.close();
      if (scratch !== undefined) rmSync(scratch, { recursive: true, force: true });
    },
  };
}

function open(path: string, parameters: string): DatabaseSync {
  const db = new DatabaseSync(`${pathToFileURL(path)}?${parameters}`, { readOnly: true });
  db.exec('PRAGMA trusted_schema = OFF');
  return db;
}

function connect<Result>(path: string, parameters: string, use: (db: DatabaseSync) => Result): Result {
  const db = open(path, parameters);
  try {
    return use(db);
  } finally {
    db.close();
  }
}

/**
 * In exclusive locking mode, a connection keeps its shared lock. The connection asks for a write lock before it
 * opens a log (`pagerOpenWal`), and a read-only descriptor cannot get a write lock.
 */
function lockShared(guard: DatabaseSync, path: string): 'rollback' | 'wal' {
  // Windows would grant that lock. Without a guard, a file at rest is read as immutable, and checked afterwards.
  if (process.platform === 'win32') return stat(`${path}-journal`) ? 'rollback' : 'wal';
  try {
    guard.exec('PRAGMA locking_mode = EXCLUSIVE; PRAGMA schema_version');
    return 'rollback';
  } catch (error) {
    if (codeOf(error) === codes.lockFailed) return 'wal';
    // Beside another connection of this process, SQLite refuses the write lock without asking the system.
    if (codeOf(error) === codes.busy && isOpenHere(`${path}-shm`)) return 'wal';
    throw error;
  }
}

function isOpenHere(path: string): boolean {
  const wanted = stat(path);
  if (wanted === undefined) return false;
  return readdirSync('/dev/fd').some((fd) => {
    try {
      const { dev, ino } = fstatSync(Number(fd));
      return dev === wanted.dev && ino === wanted.ino;
    } catch {
      // The descriptor was closed after the listing.
      return false;
    }
  });
}

/** A change during `read` voids its result, and also its error. */
function whileUnchanged<Result>(path: string, read: (hasLog: boolean) => Result): Result {
  const look = () => [stat(path), stat(`${path}-wal`)];
  const describe = (files: ReturnType<typeof look>) =>
    files.map((file) => `${file?.size} ${file?.ctimeMs}`).join();
  const before = look();
  try {
    return read(Boolean(before[1]?.size));
  } finally {
    if (describe(look()) !== describe(before)) refuseChange();
  }
}

function refuseChange(): never {
  throw Object.assign(new Error('it kept changing while it was read'), { errcode: codes.busy });
}
