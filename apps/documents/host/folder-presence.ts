/** Tells a folder that was emptied from one whose drive is not mounted, and recognises one that has moved. */
import { existsSync, readFileSync, statSync } from 'node:fs';
import { basename, dirname } from 'node:path';
import { unlessDiskFull, writePrivateFile } from '../../../node/internal.ts';
import { saveSample } from '../../masking/file-sample.ts';
import type { Listing } from './list-folder.ts';

export { hasCommonName, hasSameFiles, markFileOf } from '../../masking/file-sample.ts';

/**
 * Returns why the folder is not available, if so. A mount point without its drive is an empty folder too, but another
 * one than before, so `markFile` remembers which folder had the files.
 */
export function findAbsence(folder: string, listing: Listing, markFile: string): string | undefined {
  if (listing.folders.length === 0) {
    return existsSync(folder)
      ? `${folder} cannot be read.`
      : `${folder} is missing. Is its drive mounted? If you moved it, run: ampmesh add NEW_PATH --name "${basename(dirname(markFile)).replace(/-\d+$/, '')}"`;
  }
  const { dev, ino } = statSync(listing.folders[0]!, { bigint: true });
  const mark = `${dev} ${ino} ${folder}`;
  const before = existsSync(markFile) ? readFileSync(markFile, 'utf8') : '';
  if (listing.files.length > 0) saveSample(listing, markFile);
  if (mark === before) return undefined;
  if (listing.files.length === 0 && before.endsWith(` ${folder}`)) {
    return `${folder} is empty, and is not the folder that was indexed. Is its drive mounted?`;
  }
  if (listing.files.length > 0) unlessDiskFull(() => writePrivateFile(markFile, mark));
  return undefined;
}
