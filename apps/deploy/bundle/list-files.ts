/** Lists the files of a project that may belong in its bundle, and names all others. It reads only ignore files. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { decodeSavedText } from '../../../protocol/text/index.ts';
import { type IgnoreFile, isIgnored, readOuterIgnores } from '../../documents/host/list-folder.ts';
import { openExit } from '../../host/release/exit.ts';
import { compilePatterns } from '../../host/release/withheld.ts';
import { bundleLimits } from './archive.ts';
import { type Omission, type Omitted, refuseProject } from './omitted.ts';

export interface Listing {
  /** Files and links, relative to the root. */
  readonly paths: string[];
  readonly omitted: Omitted[];
}

/** A host cannot install without these, so no ignore file applies to them. */
export const alwaysBundled = /^(vendor(\/|$)|package-lock\.json$|uv\.lock$|requirements\.(txt|lock)$)/;
/** Many tools keep credentials in hidden files. */
const hiddenName = /^\.(?!python-version$)/;
const generatedName = /^(node_modules|__pycache__|\.git|\.installed)$/;

/** @throws AmpError AMP-1502 if there are too many files */
export function listFiles(root: string): Listing {
  const listing: Listing = { paths: [], omitted: [] };
  const exit = openExit('mesh', { root, isCode: true });

  function judge(path: string, rules: readonly IgnoreFile[]): Omission | undefined {
    const isFolder = path.endsWith('/');
    const file = join(root, path.replace(/\/$/, ''));
    if (generatedName.test(basename(file)) || existsSync(join(file, 'pyvenv.cfg')))
      return { rule: 'generated', reason: 'is made by a tool' };

    const withheld = exit.check(file, isFolder);
    if (withheld !== undefined) return withheld;

    if (hiddenName.test(basename(file))) return { rule: 'hidden', reason: 'is hidden' };
    if (alwaysBundled.test(path) || !isIgnored(file, isFolder, rules)) return undefined;
    return { rule: 'ignored', reason: 'is ignored' };
  }

  function walk(base: string, outer: readonly IgnoreFile[]): void {
    const folder = join(root, base);
    const patterns = [...readLines(folder, '.gitignore'), ...readLines(folder, '.deployignore')];
    const rules = [...outer, { folder, rules: compilePatterns(patterns) }];
    const entries = readdirSync(folder, { withFileTypes: true });

    for (const entry of entries.sort((a, b) => (a.name < b.name ? -1 : 1))) {
      const path = `${base}${entry.name}${entry.isDirectory() ? '/' : ''}`;
      const omission = judge(path, rules);
      if (omission !== undefined) listing.omitted.push({ path, ...omission });
      else if (entry.isDirectory()) walk(path, rules);
      else listing.paths.push(path);

      checkLimits(path, listing.paths.length, 0);
    }
  }

  walk('', readOuterIgnores(root));
  return listing;
}

/** @throws AmpError AMP-1502 */
export function checkLimits(lastPath: string, fileCount: number, bytes: number): void {
  if (bytes > bundleLimits.bytesMax || fileCount > bundleLimits.filesMax)
    throw refuseProject(
      `With ${lastPath}, the project exceeds ${bundleLimits.bytesMax / 2 ** 20} MiB or ${bundleLimits.filesMax} files.`,
      'Name data and build output in .deployignore.',
    );
}

function readLines(folder: string, name: string): readonly string[] {
  const file = join(folder, name);
  return existsSync(file) ? decodeSavedText(readFileSync(file)).split(/\r?\n/) : [];
}
