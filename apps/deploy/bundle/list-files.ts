/** Lists the files of a project that may belong in its bundle, and names all others. It reads only ignore files. */
import { existsSync, readdirSync } from 'node:fs';
import { basename, join, resolve } from 'node:path';
import { openExit } from '../../masking/exit.ts';
import { bundleLimits } from './archive.ts';
import { findIgnorer, type IgnoreRules, isKeptByGit, isNamed, readIgnoreRules } from './ignore-rules.ts';
import { lockFiles } from './locks/managers.ts';
import type { Workspace } from './locks/workspace.ts';
import { type Omission, type Omitted, refuseProject } from './omitted.ts';

export interface Listing {
  /** Files and links, relative to the root. */
  readonly paths: string[];
  readonly omitted: Omitted[];
  readonly warnings: string[];
}

/** Many tools keep credentials in hidden files. */
const hiddenName = /^\.(?!(python-version|pnpmfile\.cjs)$)/;
const generatedName = /^(node_modules|__pycache__|\.git|\.installed|\.ampmesh-bundle\.json)$/;

/** @throws AmpError AMP-1502 if there are too many files */
export function listFiles(root: string, workspace?: Workspace): Listing {
  const listing: Listing = { paths: [], omitted: [], warnings: [] };
  const warn = (warning: string) => void listing.warnings.push(warning);
  const exit = openExit('mesh', { root, isCode: true });

  function judge(path: string, rules: IgnoreRules): Omission | undefined {
    const isFolder = path.endsWith('/');
    const file = resolve(root, path);
    if (workspace?.needs(path) === false) {
      return { rule: 'workspace', reason: 'is another part of the workspace' };
    }
    if (generatedName.test(basename(file)) || existsSync(join(file, 'pyvenv.cfg'))) {
      return { rule: 'generated', reason: 'is made by a tool' };
    }

    const withheld = exit.check(file, isFolder);
    if (withheld !== undefined) return withheld;

    if (hiddenName.test(basename(file)) && !isNamed(rules, file)) {
      return { rule: 'hidden', reason: 'is hidden' };
    }

    const ignorer = isAlwaysBundled(path, workspace?.member) ? undefined : findIgnorer(rules, file, isFolder);
    return ignorer === undefined ? undefined : { rule: 'ignored', reason: `is ignored by ${ignorer}` };
  }

  function walk(base: string, outer?: IgnoreRules): void {
    const folder = resolve(root, base);
    const rules = readIgnoreRules(folder, outer, warn);
    const entries = readdirSync(folder, { withFileTypes: true });
    if (entries.length === 0 && isKeptByGit(rules, folder)) {
      warn(`${base} is empty. If it is a submodule, run "git submodule update --init".`);
    }

    for (const entry of entries.sort((a, b) => (a.name < b.name ? -1 : 1))) {
      const path = `${base}${entry.name}${entry.isDirectory() ? '/' : ''}`;
      const omission = judge(path, rules);
      if (omission !== undefined) listing.omitted.push({ path, ...omission });
      else if (entry.isDirectory()) walk(path, rules);
      else listing.paths.push(path);

      checkLimits(path, listing.paths.length, 0);
    }
  }

  walk('');
  return listing;
}

/** A host cannot install without these, so no ignore file applies to them. */
export function isAlwaysBundled(path: string, member = '.'): boolean {
  const inside = path.startsWith(`${member}/`) ? path.slice(member.length + 1) : path;
  return (
    /^vendor(\/|$)/.test(inside) ||
    Object.values(lockFiles)
      .flat()
      .some((name) => name === inside)
  );
}

/** @throws AmpError AMP-1502 */
export function checkLimits(lastPath: string, fileCount: number, bytes: number): void {
  if (bytes > bundleLimits.bytesMax || fileCount > bundleLimits.filesMax) {
    throw refuseProject(
      `With ${lastPath}, the project exceeds ${bundleLimits.bytesMax / 2 ** 20} MiB or ${bundleLimits.filesMax} files.`,
      'Name data and build output in .deployignore.',
    );
  }
}
