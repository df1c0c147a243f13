/** Where a query puts its temporary files. It must not fill the disk of the host that it investigates. */
import { existsSync, statfsSync } from 'node:fs';
import { tmpdir } from 'node:os';

/** A file system in memory, which exists on Linux. */
const memoryFolder = '/dev/shm';
/** A container's has only 64 MiB in all. */
const freeBytesMin = { disk: 256 * 2 ** 20, memory: 8 * 2 ** 20 } as const;
/** The most bytes that one query may store in a scratch folder in memory. */
export const memoryBytesMax = 256 * 2 ** 20;

export const isInMemory = (folder: string) => `${folder}/`.startsWith(`${memoryFolder}/`);

export function hasRoom(folder: string): boolean {
  if (!existsSync(folder)) return false;
  const { bavail, bsize, files, ffree } = statfsSync(folder);
  const hasInodes = files === 0 || ffree > 0;
  const medium = isInMemory(folder) ? 'memory' : 'disk';
  return hasInodes && bavail * bsize >= freeBytesMin[medium];
}

export const chooseScratchRoot = () =>
  !hasRoom(tmpdir()) && hasRoom(memoryFolder) ? memoryFolder : tmpdir();
