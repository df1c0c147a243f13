/** Finds the npm, pnpm or uv workspace of a project, and the part of it that the project needs. */
import { posix } from 'node:path';
import { nameInside } from '../../../masking/exclusions.ts';
import { listEnclosing } from '../../../masking/exit.ts';
import { type Ecosystem, ecosystems, findLock, hasDependencies } from './managers.ts';
import {
  folderOf,
  npmLock,
  packageJson,
  pnpmLock,
  type ReadText,
  readFrom,
  readManifest,
  uvLock,
} from './manifests.ts';

export interface Workspace {
  readonly root: string;
  /** The project's folder, relative to the root. */
  readonly member: string;
  /** Whether a path belongs in the bundle. A folder ends with `/`. */
  needs(path: string): boolean;
}

interface Member {
  readonly name: string | undefined;
  readonly folder: string;
  readonly dependencies: readonly string[];
}

/** A manager reads these at the root, and the first one of every member. */
const rootFiles = {
  node: [
    'package.json',
    'package-lock.json',
    'pnpm-lock.yaml',
    'pnpm-workspace.yaml',
    '.pnpmfile.cjs',
    'patches',
  ],
  python: ['pyproject.toml', 'uv.lock', 'uv.toml', '.python-version'],
} as const;

/** A project that can be installed alone has no workspace. */
export function findWorkspace(project: string): Workspace | undefined {
  const own = readFrom(project);
  const unlocked = ecosystems.filter(
    (ecosystem) => findLock(own, ecosystem) === undefined && hasDependencies(own, ecosystem),
  );

  for (const root of listEnclosing(project).slice(1)) {
    const member = nameInside(root, project)!;
    const needed = unlocked.flatMap((manifest) => listNeededPaths(readFrom(root), manifest, member));
    if (needed.length === 0) continue;

    const isOnTheWay = (path: string, to: string) => path.endsWith('/') && to.startsWith(path);
    const needs = (path: string) =>
      needed.some((neededPath) => holds(neededPath, path) || isOnTheWay(path, neededPath));
    return { root, member, needs };
  }
  return undefined;
}

/** The deployed member of a uv workspace, or else its packages that hold these files, unless that is only its root. */
export function findUvPackages(
  read: ReadText,
  files: readonly string[],
  member?: string,
): string[] | undefined {
  const members = listMembers(read, 'python').filter(({ folder }) =>
    member === undefined ? files.some((file) => holds(folder, file)) : folder === member,
  );
  return members.every(({ folder }) => folder === '.') ? undefined : members.map(({ name }) => name!);
}

function holds(folder: string, path: string): boolean {
  return folder === '.' || `${path}/`.startsWith(`${folder}/`);
}

function listNeededPaths(read: ReadText, ecosystem: Ecosystem, member: string): readonly string[] {
  const members = listMembers(read, ecosystem);
  const needed = new Set(members.filter(({ folder }) => folder === member));
  if (needed.size === 0) return [];

  // The loop also visits the members that it adds.
  for (const { dependencies } of needed) {
    for (const other of members) if (dependencies.includes(other.name ?? '')) needed.add(other);
  }

  const manifests = members.map(({ folder }) => posix.join(folder, rootFiles[ecosystem][0]));
  return ['vendor', ...rootFiles[ecosystem], ...manifests, ...[...needed].map(({ folder }) => folder)];
}

/** The lock file has the members as their manager has found them. */
function listMembers(read: ReadText, ecosystem: Ecosystem): readonly Member[] {
  if (ecosystem === 'python') {
    return readManifest(read, 'uv.lock', uvLock).package.flatMap((locked) => {
      const folder = folderOf(locked);
      const dependencies = (locked.metadata?.['requires-dist'] ?? []).map(({ name }) => name);
      return folder === undefined ? [] : { name: locked.name, folder, dependencies };
    });
  }

  const folders = Object.keys({
    ...readManifest(read, 'package-lock.json', npmLock).packages,
    ...readManifest(read, 'pnpm-lock.yaml', pnpmLock).importers,
  });
  return folders
    .filter((folder) => !folder.includes('node_modules/'))
    .map((folder) => {
      const { name, ...lists } = readManifest(read, posix.join(folder, 'package.json'), packageJson);
      const all = { ...lists.dependencies, ...lists.optionalDependencies, ...lists.peerDependencies };
      const dependencies = Object.entries(all).map(
        ([alias, range]) => /^workspace:(.+)@/.exec(String(range))?.[1] ?? alias,
      );
      return { name, folder: folder || '.', dependencies };
    });
}
