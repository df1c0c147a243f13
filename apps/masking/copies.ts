/** Recognises a private folder by its files, after it was copied or moved to another drive. */
import { closeSync, existsSync, globSync, openSync, readSync, statSync } from 'node:fs';
import { basename, join } from 'node:path';
import { nameInside } from './exclusions.ts';
import { findHolders, hasSameFiles, markFileOf } from './file-sample.ts';
import { listPaths, type RegisteredShare } from './registry.ts';

export interface SizedFile {
  readonly path: string;
  readonly bytes: number;
}

/** Files of one name and size count as equal if they start with the same bytes. */
const comparedBytes = 65_536;

/** A private folder often also has a public form or handbook, so a single file is a copy only if it is the younger one. */
export function findCopiedFiles<File extends SizedFile>(
  share: RegisteredShare,
  files: readonly File[],
): File[] {
  const isWhole = hasMostFiles(share, files);
  const originals = Map.groupBy(listOriginals(share), (path) => basename(path));
  return files.filter((file) =>
    originals
      .get(basename(file.path))
      ?.some((path) => (isWhole || createdMs(path) < createdMs(file.path)) && isSameFile(path, file)),
  );
}

function createdMs(path: string): number {
  const info = statSync(path, { throwIfNoEntry: false });
  return info === undefined ? Number.NaN : info.birthtimeMs || info.ctimeMs;
}

/** Without the originals there is nothing to compare, so this returns all files of the subfolders that resemble the share. */
export function findMovedFiles<File extends SizedFile>(
  share: RegisteredShare,
  root: string,
  files: readonly File[],
): File[] {
  if (!hasMostFiles(share, files) || listOriginals(share).length > 0) return [];
  const named = files.map((file) => ({ ...file, file: nameInside(root, file.path) ?? '' }));
  const holders = findHolders({ files: named }, markFileOf(share.agentFolder!));
  return files.filter(({ path }) => holders.some((holder) => nameInside(holder, path)));
}

function hasMostFiles({ agentFolder }: RegisteredShare, files: readonly SizedFile[]): boolean {
  const named = files.map((file) => ({ ...file, file: file.path }));
  return agentFolder !== undefined && hasSameFiles({ files: named }, markFileOf(agentFolder));
}

function listOriginals(share: RegisteredShare): readonly string[] {
  return listPaths(share).flatMap((path) => {
    if (existsSync(path) && statSync(path).isFile()) return path;
    return globSync('**/*', { cwd: path, withFileTypes: true })
      .filter((entry) => entry.isFile())
      .map((entry) => join(entry.parentPath, entry.name));
  });
}

export function isSameFile(original: string, { path, bytes }: SizedFile): boolean {
  try {
    return bytes > 0 && statSync(original).size === bytes && readStart(original).equals(readStart(path));
  } catch (error) {
    // A file that exists and cannot be compared counts as a copy.
    return !['ENOENT', 'ENOTDIR'].includes((error as NodeJS.ErrnoException).code ?? '');
  }
}

function readStart(path: string): Buffer {
  const start = Buffer.alloc(comparedBytes);
  const handle = openSync(path, 'r');
  try {
    return start.subarray(0, readSync(handle, start));
  } finally {
    closeSync(handle);
  }
}
