/** A sample of the names and sizes of a share's files, by which the folder is recognised in another place. */
import { hash } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { basename, dirname, join, sep } from 'node:path';
import { writePrivateFile } from '../../node/internal.ts';

interface Listing {
  readonly files: readonly { readonly file: string; readonly path: string; readonly bytes: number }[];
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

export function saveSample(listing: Listing, markFile: string): void {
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
  const sample = readSample(markFile).split('\n');
  const found = new Set(digestFiles(listing));
  return sample.filter((digest) => found.has(digest)).length > sample.length / 2;
}

/** The subfolders of `listing` that hold most of the files that the folder of `markFile` last had. */
export function findHolders(listing: Listing, markFile: string): readonly string[] {
  if (!hasSameFiles(listing, markFile)) return [];
  const sample = new Set(readSample(markFile).split('\n'));
  const digests = digestFiles(listing);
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
