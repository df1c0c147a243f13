/** Lists the files of a folder that may be shared: not hidden, not ignored by git, and not behind a link. */
import { existsSync, realpathSync } from 'node:fs';
import { lstat, readdir, readFile, realpath } from 'node:fs/promises';
import { dirname, isAbsolute, join, relative, sep } from 'node:path';
import ignore, { type Ignore } from 'ignore';
import { decodeSavedText } from '../../protocol/text/index.ts';
import type { UnreadFile } from './extract/extracted.ts';

export interface ListedFile {
  /** Relative to the folder, with `/` between folders. */
  readonly file: string;
  readonly path: string;
  readonly bytes: number;
  /** Changes whenever the file does. */
  readonly stamp: string;
}

export interface Listing {
  readonly files: readonly ListedFile[];
  /** Every folder that was entered, to be watched. */
  readonly folders: readonly string[];
  readonly unread: readonly UnreadFile[];
}

interface IgnoreFile {
  readonly folder: string;
  readonly rules: Ignore;
}

/** Never rejects: a folder that cannot be listed is named in `unread`. */
export async function listFolder(given: string): Promise<Listing> {
  const root = existsSync(given) ? realpathSync(given) : given;
  const listing = { files: [] as ListedFile[], folders: [] as string[], unread: [] as UnreadFile[] };

  async function visit(folder: string, inherited: readonly IgnoreFile[]): Promise<void> {
    const entries = await readdir(folder, { withFileTypes: true });
    const hasOwn = entries.some(({ name }) => name === '.gitignore');
    const ignores = hasOwn ? [...inherited, await readIgnoreFile(folder)] : inherited;
    listing.folders.push(folder);
    for (const entry of entries) {
      const path = join(folder, entry.name);
      // Office programs lock an open document with a file called `~$name`.
      if (/^(\.|~\$)/.test(entry.name) || isIgnored(path, entry.isDirectory(), ignores)) continue;
      await add(path, ignores).catch((error: unknown) => noteFailure(path, error));
    }
  }

  async function add(path: string, ignores: readonly IgnoreFile[]): Promise<void> {
    const info = await lstat(path);
    const file = relativeName(root, path);
    if (info.isDirectory()) await visit(path, ignores);
    else if (info.isFile())
      listing.files.push({ file, path, bytes: info.size, stamp: `${info.size} ${info.ctimeMs}` });
    else if (!info.isSymbolicLink()) listing.unread.push({ file, reason: 'is no regular file' });
    else {
      // The target of a link inside the folder is listed under its own name.
      const target = relative(root, await realpath(path));
      if (target.split(sep)[0] === '..' || isAbsolute(target))
        listing.unread.push({ file, reason: 'is a link that leads out of the folder' });
    }
  }

  function noteFailure(path: string, error: unknown): void {
    const { code, message } = error as NodeJS.ErrnoException;
    listing.unread.push({
      file: relativeName(root, path) || '.',
      reason: `cannot be read (${code ?? message})`,
    });
  }

  await readOuterIgnores(root)
    .then((outer) => visit(root, outer))
    .catch((error: unknown) => noteFailure(root, error));
  return listing;
}

const relativeName = (from: string, path: string) => relative(from, path).replaceAll(sep, '/');

/** As in git, the deepest file with a matching rule decides. */
function isIgnored(path: string, isFolder: boolean, ignores: readonly IgnoreFile[]): boolean {
  for (const { folder, rules } of ignores.toReversed()) {
    const { ignored, unignored } = rules.test(`${relativeName(folder, path)}${isFolder ? '/' : ''}`);
    if (ignored || unignored) return ignored;
  }
  return false;
}

async function readIgnoreFile(folder: string): Promise<IgnoreFile> {
  const text = decodeSavedText(await readFile(join(folder, '.gitignore')));
  return { folder, rules: ignore({ allowRelativePaths: true }).add(text) };
}

/** The `.gitignore` files between the repository's top and `root`, except those that ignore `root` itself. */
async function readOuterIgnores(root: string): Promise<readonly IgnoreFile[]> {
  const parents: string[] = [];
  for (let folder = root; !existsSync(join(folder, '.git')); folder = dirname(folder)) {
    if (dirname(folder) === folder) return [];
    parents.unshift(dirname(folder));
  }
  const found = parents.filter((folder) => existsSync(join(folder, '.gitignore')));
  return (await Promise.all(found.map(readIgnoreFile))).filter((one) => !isIgnored(root, true, [one]));
}
