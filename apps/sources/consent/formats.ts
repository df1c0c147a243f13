/** An upgrade never widens a share: a format that a release has learnt to read waits for the owner's consent. */
import { existsSync } from 'node:fs';
import { basename } from 'node:path';
import { backupName, withoutRotation } from '../../masking/rotations.ts';

/** Each level is the minor version of a release. The formats of `first` need only their inclusions. */
export const formatLevels = { first: 7, wholeHistory: 8, current: 9 } as const;

export interface ReadableFile {
  readonly file: string;
  readonly path: string;
  /** Absent for a document. */
  readonly kind?: string | undefined;
  readonly needs?: string | undefined;
}

/** A share's stored consent of 0.7.0 covers only the logs with these names. */
const firstLogName = /[._-]log$|^[^.]*$|\.(?:out|err|jsonl|ndjson|txt|[ct]sv)$/i;

/** A new reader adds a row. The newest come first. */
const formats: readonly { readonly level: number; matches(file: ReadableFile): boolean }[] = [
  { level: 9, matches: ({ file }) => /\.parquet$|~$/i.test(file) },
  // The share of one file, or a link, did not reach a backup even without its original.
  { level: 9, matches: ({ file, path }) => backupName.test(file) || backupName.test(path) },
  { level: 9, matches: ({ file, kind }) => kind !== undefined && /\.(?:zip|tgz|tar(?:\.\w+)?)$/i.test(file) },
  {
    level: 9,
    matches: ({ path }) => isBesideOriginal(path, /\.(?:bak|orig|save|tmp)$|(?<![._-]log)\.old$/i),
  },
  { level: 8, matches: ({ path }) => isBesideOriginal(path, /\.old$/i) },
  { level: 8, matches: ({ file, kind }) => kind !== undefined && /\.(?:xz|zst|bz2|lz4)$/i.test(file) },
  {
    level: 8,
    matches: ({ file, needs }) =>
      needs === 'logs' &&
      (/\.(?:old|bak)\b/i.test(file) || !firstLogName.test(withoutRotation(basename(file)))),
  },
];

/** Without its original, a backup has always been an ordinary file. */
function isBesideOriginal(path: string, ending: RegExp): boolean {
  return ending.test(path) && existsSync(path.replace(ending, ''));
}

export function isNewFormat(file: ReadableFile, consented: number): boolean {
  return formats.some(({ level, matches }) => level > consented && matches(file));
}
