/** A bundle cannot hold a link, so it gets a copy of the link's target. */
import { existsSync, realpathSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { nameInside } from '../../masking/exclusions.ts';
import { isSafePath } from './archive.ts';
import { checkLimits, type Listing } from './list-files.ts';
import { findOmission, leaveOut, refuseProject } from './omitted.ts';

/** Returns the paths of files. @throws AmpError AMP-1502 for a link that leads elsewhere, a bad name, or too much data */
export function followLinks(root: string, { paths, omitted }: Listing): readonly string[] {
  const listed = new Set(paths);
  const files: string[] = [];
  let bytes = 0;

  const refuse = (path: string) =>
    refuseProject(`${path} is neither a file nor a link to files of the bundle.`, leaveOut);
  const isOnlyIgnored = (target: string) =>
    findOmission(omitted, target)?.rule === 'ignored' && !target.includes('/.');

  function add(path: string, followed: readonly string[]): void {
    const file = join(root, path);
    const target = existsSync(file) ? nameInside(root, realpathSync(file)) : undefined;
    if (!target || followed.includes(target)) throw refuse(path);

    const info = statSync(file);
    if (info.isDirectory()) {
      const inside = paths.filter((path) => path.startsWith(`${target}/`));
      if (inside.length === 0) throw refuse(path);
      for (const innerPath of inside) add(path + innerPath.slice(target.length), [...followed, target]);
      return;
    }

    const mayFollow = () => listed.has(target) || isOnlyIgnored(target);
    if (!info.isFile() || !mayFollow()) throw refuse(path);
    if (!isSafePath(path)) {
      throw refuseProject(`Not every system allows the name ${JSON.stringify(path)}.`, leaveOut);
    }

    files.push(path);
    bytes += info.size;
    checkLimits(path, files.length, bytes);
  }

  for (const path of paths) add(path, []);
  return files;
}
