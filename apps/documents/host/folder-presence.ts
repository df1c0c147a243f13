/** Tells a folder that was emptied from one whose drive is not mounted, and recognises one that has moved. */
import { hash } from 'node:crypto';
import { existsSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { basename, dirname, join, sep } from 'node:path';
import { writePrivateFile } from '../../../node/internal.ts';
import type { Listing } from './list-folder.ts';

/**
 * Returns why the folder is not available, if so. A mount point without its drive is an empty folder too, but another
 * one than before, so `markFile` remembers which folder had the files.
 */
export function findAbsence(folder: string, listing: Listing, markFile: string): string | undefined {
  if (listing.folders.length === 0)
    return existsSync(folder)
      ? `${folder} cannot be read.`
      : `${folder} is missing. Is its drive mounted? If you moved it, run: ampmesh add NEW_PATH --name "${basename(dirname(markFile)).replace(/-\d+$/, '')}"`;
  const { dev, ino } = statSync(folder, { bigint: true });
  const mark = `${dev} ${ino} ${folder}`;
  const before = existsSync(markFile) ? readFileSync(markFile, 'utf8') : '';
  if (listing.files.length > 0) saveSample(listing, markFile);
  if (mark === before) return undefined;
  if (listing.files.length === 0 && before.endsWith(` ${folder}`))
    return `${folder} is empty, and is not the folder that was indexed. Is its drive mounted?`;
  if (listing.files.length > 0) writeFileSync(markFile, mark, { mode: 0o600 });
  return undefined;
}

/** Enough files to tell folders apart. */
const sampleSize = 32;
const sampleFileOf = (markFile: string) => `${markFile}-sample`;
const digestOf = (text: string) => hash('sha256', text).slice(0, 16);
/** For each file, a digest of its size and name, and one of its name alone. */
const digestFiles = ({ files }: Listing) =>
  files.map(({ file, bytes }) => `${digestOf(`${bytes} ${basename(file)}`)} ${digestOf(basename(file))}`);
const readSample = (markFile: string) =>
  existsSync(sampleFileOf(markFile)) ? readFileSync(sampleFileOf(markFile), 'utf8') : '';

function saveSample(listing: Listing, markFile: string): void {
  const sample = digestFiles(listing).sort().slice(0, sampleSize).join('\n');
  try {
    if (sample !== readSample(markFile)) writePrivateFile(sampleFileOf(markFile), sample);
  } catch (error) {
    // The scan must go on to count the new files, so that searches report them. The next one saves the sample.
    if ((error as NodeJS.ErrnoException).code !== 'ENOSPC') throw error;
  }
}

/** Whether `listing` has most of the files that the folder of `markFile` last had. That also holds on another drive. */
export function hasSameFiles(listing: Listing, markFile: string): boolean {
  const [sample, found] = [readSample(markFile).split('\n'), new Set(digestFiles(listing))];
  return sample.filter((digest) => found.has(digest)).length > sample.length / 2;
}

/** The subfolders of `listing` that hold most of the files that the folder of `markFile` last had. */
export function findHolders(listing: Listing, markFile: string): readonly string[] {
  if (!hasSameFiles(listing, markFile)) return [];
  const [sample, digests] = [new Set(readSample(markFile).split('\n')), digestFiles(listing)];
  const found = listing.files.filter(({ file }, at) => sample.has(digests[at]!) && file.includes('/'));
  // Each top-level subfolder is judged alone, so that one stray match does not hide the whole share.
  return [...Map.groupBy(found, ({ file }) => file.split('/')[0]).values()].map((files) => {
    let holder = dirname(files[0]!.path);
    while (!files.every(({ path }) => path.startsWith(`${holder}${sep}`))) holder = dirname(holder);
    return holder;
  });
}

/** Whether `listing` has a file name that the folder of `markFile` last had, however that file has changed. */
export function hasCommonName({ files }: Listing, markFile: string): boolean {
  const sample = new Set(readSample(markFile).split(/\s/));
  return files.some(({ file }) => sample.has(digestOf(basename(file))));
}

export const markFileOf = (agentFolder: string) => join(agentFolder, 'indexed-folder');
