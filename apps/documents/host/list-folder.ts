/** Lists the files of a folder that may be shared: not hidden, not ignored by git, and not behind a link. */

import { existsSync, lstatSync, readdirSync, readFileSync, readlinkSync, realpathSync } from 'node:fs';
import { basename, dirname, isAbsolute, join, relative, resolve, sep } from 'node:path';
import ignore, { type Ignore } from 'ignore';
import { decodeSavedText } from '../../../protocol/text/index.ts';
import { listEnclosing, openExit, type SendingShare, toRealPath } from '../../masking/exit.ts';
import { isNodeFolder } from '../../masking/own-files.ts';
import { hasLogName, toCurrentLog } from '../../masking/rotations.ts';
import type { Withheld } from '../../masking/withheld.ts';
import type { UnreadFile } from '../client/index.ts';

export interface ListedFile {
  /** Relative to the folder, with `/` between folders. */
  readonly file: string;
  readonly path: string;
  readonly bytes: number;
  readonly modifiedAtMs: number;
  /** Changes whenever the file does. */
  readonly stamp: string;
}

export interface Listing {
  readonly files: readonly ListedFile[];
  /** Every folder that was entered, to be watched. */
  readonly folders: readonly string[];
  readonly unread: readonly UnreadFile[];
  /** The paths that the machine protects, except paths that the share's own patterns match now. */
  readonly withheld: readonly Withheld[];
  /** The files and subfolders that a share leaves out by default, relative to the folder. */
  readonly excluded: readonly string[];
}

export interface ShareRules extends SendingShare {
  /** The share is one file, even while that is missing or has been replaced by a folder or a link. */
  readonly isFile?: boolean | undefined;
  /** With `logs`, `app.log.old` is listed. With `links`, so is a log that a link out of the folder leads to. */
  readonly include?: readonly string[] | undefined;
  /** Gets the real path of each subfolder. */
  readonly isSkipped?: (path: string) => boolean;
  /** Patterns as in `.gitignore`. They win over the defaults, so `!node_modules` shares that folder. */
  readonly exclude?: readonly string[] | undefined;
}

/** Deleted files, snapshots, the losing copies of sync conflicts, and installed libraries. */
const excludedByDefault = [
  ...[
    '\\#recycle',
    '$RECYCLE.BIN',
    'RECYCLER',
    '@Recycle',
    'Recycle Bin',
    'Trash',
    'Network Trash Folder',
    'trashbox',
  ].map((name) => `${name}/`),
  ...[
    '\\#snapshot',
    '~snapshot',
    '@Recently-Snapshot',
    '@eaDir',
    'lost+found',
    'System Volume Information',
    'FOUND.[0-9][0-9][0-9]',
    '__MACOSX',
  ].map((name) => `${name}/`),
  ...['node_modules', 'bower_components', '__pycache__', 'site-packages'].map((name) => `${name}/`),
  // Syncthing; Dropbox and Nextcloud; ownCloud; Synology Drive; Seafile; rclone
  ...[
    '*.sync-conflict-*',
    '*(*conflicted copy*)*',
    '*(case conflict*)*',
    '*_conflict-[0-9]*',
    '*_[0-9]*_*conflict.*',
    '*(SFConflict *',
    '*.conflict[0-9]',
  ],
];

export const unlistedReasons = {
  special: 'is not a regular file',
  outerLink: 'is a link that leads out of the folder',
} as const;

/** Packages link to their manuals, as in /var/log/README. Small systems delete the targets. */
const leadsToManual = (link: string) =>
  resolve(dirname(link), readlinkSync(link)).includes('/usr/share/doc/');

export interface IgnoreFile {
  readonly folder: string;
  readonly rules: Ignore;
}

/**
 * A folder that cannot be listed is named in `unread`. Stops at one file more than `filesMax`.
 * Given a file, it lists only that file, and a log's rotations.
 * With the `rules` of a share, it lists only the files that may leave the machine, and no recycle bins or the like.
 * @throws Error if the share's record of its exclusions cannot be read or written
 */
export function listFolder(given: string, filesMax = Number.POSITIVE_INFINITY, rules?: ShareRules): Listing {
  const { isSkipped, exclude = [], include = [] } = rules ?? {};
  const isFile = rules?.isFile ?? (existsSync(given) && lstatSync(given).isFile());
  const root = toRealPath(isFile ? dirname(given) : given);
  const only = isFile ? join(root, basename(given)) : undefined;
  const listing = {
    files: [] as ListedFile[],
    folders: [] as string[],
    unread: [] as UnreadFile[],
    withheld: [] as Withheld[],
    excluded: [] as string[],
  };
  const exit = rules && openExit('mesh', { root, file: only, share: rules });
  const toIgnoreFile = (patterns: readonly string[]): IgnoreFile => ({
    folder: root,
    rules: ignore({ allowRelativePaths: true }).add(patterns),
  });
  const defaults = toIgnoreFile(rules ? excludedByDefault : []);
  const shareExclusions = toIgnoreFile(exclude);

  const isOldLog = (name: string) =>
    name.endsWith('.journal~') ? include.includes('journal') : include.includes('logs') && hasLogName(name);

  function visit(folder: string, inherited: readonly IgnoreFile[]): void {
    const entries = readdirSync(folder, { withFileTypes: true });
    const names = new Set(entries.map(({ name }) => name));
    const ignores = names.has('.gitignore') ? [...inherited, readIgnoreFile(folder)] : inherited;
    listing.folders.push(folder);
    if (isNodeFolder(folder)) return;
    for (const entry of entries) {
      const path = join(folder, entry.name);
      const isEditorLeftover = () =>
        !entry.isDirectory() && isEditorFile(entry.name, names) && !isOldLog(entry.name);
      if (
        exit?.isOwnExclusion(path, entry.isDirectory()) ||
        entry.name.startsWith('.') ||
        isEditorLeftover() ||
        isIgnored(path, entry.isDirectory(), [...ignores, shareExclusions])
      ) {
        continue;
      }
      if (isIgnored(path, entry.isDirectory(), [{ ...defaults, folder }, ...ignores, shareExclusions])) {
        listing.excluded.push(relativeName(root, path));
      } else {
        attempt(path, () => add(path, ignores));
      }
    }
  }

  /** Visits a file that the owner has named, so no `.gitignore` applies. */
  function visitFile(): void {
    const paths = readdirSync(root, { withFileTypes: true })
      .filter((entry) => entry.isFile())
      .map(({ name }) => join(root, name))
      .filter((path) => path === only || toCurrentLog(path) === only);
    if (paths.length > 0) listing.folders.push(root);
    if (!isNodeFolder(root)) for (const path of paths) attempt(path, () => add(path, []));
  }

  function add(path: string, ignores: readonly IgnoreFile[], file = relativeName(root, path)): void {
    // A temporary file can vanish after its folder was read. A log may have been rotated instead.
    const info = hasLogName(file) ? lstatSync(path) : lstatSync(path, { throwIfNoEntry: false });
    if (info === undefined) return;
    if (info.isDirectory() && isSkipped?.(path)) return;

    const verdict = exit?.check(path, info.isDirectory());
    if (verdict !== undefined) {
      listing.withheld.push({ path, ...verdict });
    } else if (info.isDirectory()) {
      visit(path, ignores);
    } else if (info.isFile()) {
      listing.files.push({
        file,
        path,
        bytes: info.size,
        modifiedAtMs: info.mtimeMs,
        stamp: `${info.size} ${info.ctimeMs}`,
      });
    } else if (!info.isSymbolicLink()) {
      listing.unread.push({ file, reason: unlistedReasons.special });
    } else if (!leadsToManual(path)) {
      addLink(file, realpathSync(path));
    }
  }

  function addLink(file: string, target: string): void {
    // The target of a link inside the folder is listed under its own name.
    const steps = relative(root, target);
    if (steps.split(sep)[0] !== '..' && !isAbsolute(steps)) return;

    // Anybody who can write to the folder can make links, so a link that leaves the folder is followed only to a log.
    const isLog =
      include.includes('links') && hasLogName(file) && hasLogName(target) && lstatSync(target).isFile();
    if (isLog && !listEnclosing(dirname(target)).some((folder) => exit?.check(folder, true))) {
      add(target, [], file);
    } else {
      listing.unread.push({ file, reason: unlistedReasons.outerLink });
    }
  }

  function attempt(path: string, list: () => void): void {
    try {
      if (listing.files.length <= filesMax) list();
    } catch (error) {
      const { code, message } = error as NodeJS.ErrnoException;
      listing.unread.push({
        file: relativeName(root, path) || '.',
        reason: `cannot be read (${code ?? message})`,
      });
    }
  }

  attempt(root, () => (isFile ? visitFile() : visit(root, readOuterIgnores(root))));
  if (exit === undefined || rules?.agentFolder === undefined) return listing;

  exit.save();
  const copies = exit.findCopies(listing.files);
  for (const [{ path }, verdict] of copies) listing.withheld.push({ path, ...verdict });
  return { ...listing, files: listing.files.filter((file) => !copies.has(file)) };
}

/** Lock files and automatic backups. A file such as `plan.md.bak` counts only beside its original. */
function isEditorFile(name: string, siblings: ReadonlySet<string>): boolean {
  const original = /^(.+)\.(bak|orig|old|save|tmp)$/i.exec(name)?.[1];
  return /^~\$|^~.*\.tmp$|~$|^#.*#$|\.(sw[op]|wbk|xlk|asd)$/i.test(name) || siblings.has(original ?? '');
}

const relativeName = (from: string, path: string) => relative(from, path).replaceAll(sep, '/');

/** As in git, the deepest file with a matching rule decides. */
export function isIgnored(path: string, isFolder: boolean, ignores: readonly IgnoreFile[]): boolean {
  for (const { folder, rules } of ignores.toReversed()) {
    const { ignored, unignored } = rules.test(`${relativeName(folder, path)}${isFolder ? '/' : ''}`);
    if (ignored || unignored) return ignored;
  }
  return false;
}

function readIgnoreFile(folder: string): IgnoreFile {
  const text = decodeSavedText(readFileSync(join(folder, '.gitignore')));
  return { folder, rules: ignore({ allowRelativePaths: true }).add(text) };
}

/** The `.gitignore` files between the repository's top and `root`, except those that ignore `root` itself. */
export function readOuterIgnores(root: string): readonly IgnoreFile[] {
  const parents: string[] = [];
  for (let folder = root; !existsSync(join(folder, '.git')); folder = dirname(folder)) {
    if (dirname(folder) === folder) return [];
    parents.unshift(dirname(folder));
  }
  const found = parents.filter((folder) => existsSync(join(folder, '.gitignore')));
  return found.map(readIgnoreFile).filter((file) => !isIgnored(root, true, [file]));
}
