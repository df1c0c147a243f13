/** Lets one process at a time write its result into an output folder. */
import { readFile, rm, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { isAlive } from '../../protocol/machines/is-alive.ts';

/** No event tells that another process has finished. */
const pollMs = 50;
/** An older lock is taken over, because its process id may belong to another program by now. */
const staleMs = 120_000;

/** Runs `write` while this process holds the folder's lock. */
export async function withFolderLock<T>(folder: string, write: () => Promise<T>): Promise<T> {
  const lock = join(folder, '.ampmesh-lock');
  for (;;) {
    try {
      await writeFile(lock, String(process.pid), { flag: 'wx' });
      break;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error;
    }
    if (await isStale(lock)) await rm(lock, { force: true });
    else await sleep(pollMs);
  }
  return write().finally(() => rm(lock, { force: true }));
}

async function isStale(lock: string): Promise<boolean> {
  try {
    const holder = await readFile(lock, 'utf8');
    const hasHolderDied = Number(holder) > 0 && !isAlive(Number(holder));
    const isLeft = hasHolderDied || Date.now() - (await stat(lock)).mtimeMs > staleMs;
    // The holder may have finished and ended meanwhile, and another process may hold the lock now.
    return isLeft && (await readFile(lock, 'utf8')) === holder;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
    return false;
  }
}
