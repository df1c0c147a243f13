/** What a file's name and place say about the log that it comes from. */
import { basename, dirname, join } from 'node:path/posix';
import { packedName, toCurrentLog, withoutRotation } from '../../masking/rotations.ts';

/** The endings that a rotation, a backup or an editor appends to a file's name. */
const addedEnding = /(?:\.\d+|[-_.]\d{4}-?\d\d-?\d\d[-_\dT]*|\.(?:bak|backup|old|orig|save)|~)$/i;
/** `worker.1.log` may be a log of its own. */
const innerNumber = /\.\d{1,7}\.[a-z]+$/i;

/** Whether `file` has the name of `log`, with what rotation or a backup adds. */
export function isNamedAfter(file: string, log: string): boolean {
  const name = basename(file);
  const original = basename(log).replace(packedName, '');
  if (name === basename(log)) return false;
  if (name.startsWith(original)) return /^(?:[._~-]|$)/.test(name.slice(original.length));
  return withoutRotation(name) === original;
}

/**
 * The log of which `file` is a rotation or a backup, or else the name of `file` itself. `files` are all files of
 * the share.
 */
export function findOrigin(file: string, files: ReadonlySet<string>): string {
  const unpacked = file.replace(packedName, '');
  let stem = unpacked;
  while (addedEnding.test(stem)) stem = stem.replace(addedEnding, '');

  const undated = innerNumber.test(stem) ? stem : withoutRotation(stem);
  if (files.has(undated)) return undated;
  if (files.has(stem) || stem === unpacked) return stem;

  // logrotate's `olddir` has rotations, but no log of its own.
  const above = join(dirname(stem), '..', basename(stem));
  if (files.has(above)) return above;

  // Files such as `10.0.0.1` and `10.0.0.2` only end in a number. `current` is the log of runit and s6.
  const name = basename(stem);
  return name === 'current' || toCurrentLog(`${name}.1`) === name ? stem : unpacked;
}
