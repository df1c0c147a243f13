import type { ReadableFile } from '../consent/formats.ts';
import { type ClassifiedFile, sidecar } from './classify-file.ts';

/** All listed files, each with its kind if it has one. A database's journals are no files of their own. */
export function listReadable(
  files: readonly ReadableFile[],
  found: readonly ClassifiedFile[],
): ReadableFile[] {
  const byPath = new Map(found.map((file) => [file.path, file]));
  return files.flatMap(
    (file) => byPath.get(file.path) ?? (byPath.has(file.path.replace(sidecar, '')) ? [] : file),
  );
}
