/**
 * Chooses safe local paths for files from other machines. Names are kept where every file system allows it. No path
 * escapes the folder or overwrites another file.
 */
import { lstatSync } from 'node:fs';
import { join } from 'node:path';

export interface FileNames {
  /** Returns an unused path inside the folder for a name, which may contain folders. */
  place(name: string, ...under: readonly string[]): string;
}

/** Name length that ext4, NTFS and APFS all support, leaving space for a numeric suffix. */
const nameBytesMax = 240;
/** Characters to replace: controls, bidirectional marks, and those that Windows reserves. */
const unsafe = /[\p{Cc}\p{Cs}\u2028\u2029\u202a-\u202e\u2066-\u2069<>:"|?*/\\]/gu;
const reservedByWindows = /^(?:con|prn|aux|nul|com\d|lpt\d|conin\$|conout\$)(?=\.|$)/i;

export function createFileNames(folder: string): FileNames {
  /** Maps each used path, normalised as file systems compare it, to its kind and its actual name. */
  const taken = new Map<string, { readonly kind: 'file' | 'folder'; readonly path: string }>();

  function claim(parent: string, wanted: string, kind: 'file' | 'folder'): string {
    for (let number = 1; ; number += 1) {
      const path = join(parent, numbered(wanted, number));
      const key = path.normalize('NFC').toLowerCase();
      const known = taken.get(key);
      if (known?.kind === 'folder' && kind === 'folder') return known.path;
      if (known !== undefined || !isFree(join(folder, path), kind)) continue;
      taken.set(key, { kind, path });
      return path;
    }
  }

  return {
    place(name, ...under) {
      const parts = name.split(/[/\\]/).filter((part) => part !== '' && part !== '.' && part !== '..');
      const folders = [...under, ...parts.slice(0, -1)];
      const parent = folders.reduce((path, part) => claim(path, toSafeName(part), 'folder'), '');
      return claim(parent, toSafeName(parts.at(-1) ?? 'file'), 'file');
    },
  };
}

/** Whether a path is available. Symbolic links count as taken, because they may lead anywhere. */
function isFree(path: string, kind: 'file' | 'folder'): boolean {
  const found = lstatSync(path, { throwIfNoEntry: false });
  return found === undefined || (kind === 'folder' && found.isDirectory());
}

function toSafeName(name: string): string {
  const kept = name
    .normalize('NFC')
    .replaceAll(unsafe, '_')
    .trim()
    .replace(/[. ]+$/, '');
  if (kept === '') return 'file';
  return reservedByWindows.test(kept) ? `_${kept}` : kept;
}

/** Numbers a file name, as in `chart-2.svg`. A long name is shortened before its extension. */
function numbered(name: string, number: number): string {
  const dot = name.lastIndexOf('.');
  const ending = dot > 0 && name.length - dot <= 12 ? name.slice(dot) : '';
  const suffix = `${number === 1 ? '' : `-${number}`}${ending}`;
  let stem = name.slice(0, name.length - ending.length);
  while (Buffer.byteLength(stem) > nameBytesMax - Buffer.byteLength(suffix)) {
    stem = [...stem].slice(0, -1).join('');
  }
  return `${stem}${suffix}`;
}
