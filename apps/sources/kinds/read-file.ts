/** Reads a listed file. It may have been replaced by a link or a pipe since the listing. */
import { closeSync, constants, lstatSync, openSync, readSync } from 'node:fs';

export const openListed = (path: string) =>
  openSync(path, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK);

export function readStart(path: string, bytes: number): Buffer {
  const fd = openListed(path);
  try {
    const buffer = Buffer.allocUnsafe(bytes);
    let filled = 0;
    for (let count = 1; count > 0 && filled < bytes; filled += count) {
      count = readSync(fd, buffer, filled, bytes - filled, filled);
    }
    return buffer.subarray(0, filled);
  } finally {
    closeSync(fd);
  }
}

/** @throws Error if it is larger than `bytesMax` */
export function readWhole(path: string, bytesMax: number): Buffer {
  const { size } = lstatSync(path);
  if (size > bytesMax) throw new Error(`it is larger than ${bytesMax / 2 ** 20} MiB`);
  return readStart(path, size);
}

/** Changes whenever the file does. */
export function readStamp(path: string, time: 'ctimeMs' | 'mtimeMs' = 'ctimeMs'): string {
  const info = lstatSync(path, { throwIfNoEntry: false });
  return `${info?.ino} ${info?.size} ${info?.[time]}`;
}
