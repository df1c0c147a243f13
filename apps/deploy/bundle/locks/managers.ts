/** Which lock files a project installs from. The deployer's checks and the host both decide with this. */
import { posix } from 'node:path';
import { packageJson, pnpmLock, pyproject, type ReadText, readManifest } from './manifests.ts';
import { lacksPoetryDependency } from './stale-locks.ts';

export const lockFiles = {
  node: ['package-lock.json', 'pnpm-lock.yaml'],
  python: ['uv.lock', 'requirements.lock', 'requirements.txt', 'poetry.lock'],
} as const;

export type Ecosystem = keyof typeof lockFiles;
export type LockFile = (typeof lockFiles)[Ecosystem][number];

export const ecosystems: readonly Ecosystem[] = ['node', 'python'];

export interface Lock {
  readonly name: LockFile;
  /** The member's folder, or `.` for the bundle's root. */
  readonly folder: string;
}

/** A member's own lock file comes before the workspace's lock file. */
export function findLock(read: ReadText, ecosystem: Ecosystem, member = '.'): Lock | undefined {
  return [member, '.']
    .flatMap((folder) => lockFiles[ecosystem].map((name) => ({ name, folder })))
    .find((lock) => read(posix.join(lock.folder, lock.name)) !== undefined && isNeeded(read, lock));
}

/** Whether the manifest in this folder asks for packages at run time. */
export function hasDependencies(read: ReadText, ecosystem: Ecosystem, folder = '.'): boolean {
  if (ecosystem === 'node') {
    const { dependencies } = readManifest(read, posix.join(folder, 'package.json'), packageJson);
    return Object.keys(dependencies).length > 0;
  }

  const { project, tool } = readManifest(read, posix.join(folder, 'pyproject.toml'), pyproject);
  return [...project.dependencies, ...Object.keys(tool.poetry.dependencies)].some(
    (dependency) => dependency !== 'python',
  );
}

/** A host needs no pnpm or Poetry for a project that has only development dependencies. Stale requirements yield to Poetry. */
function isNeeded(read: ReadText, { name, folder }: Lock): boolean {
  if (name === 'poetry.lock') return hasDependencies(read, 'python', folder);
  if (name.startsWith('requirements') && read(posix.join(folder, 'poetry.lock')) !== undefined) {
    return !lacksPoetryDependency(read, posix.join(folder, name));
  }
  if (name !== 'pnpm-lock.yaml') return true;

  const { importers } = readManifest(read, posix.join(folder, name), pnpmLock);
  return ['.', ...Object.keys(importers)].some((importer) =>
    hasDependencies(read, 'node', posix.join(folder, importer)),
  );
}
