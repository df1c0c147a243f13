/** Reads the `package.json` of the installed ampmesh package. */
import { existsSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

export interface PackageInfo {
  /** The folder that holds `package.json`. */
  readonly root: string;
  readonly version: string;
  readonly dependencies?: Readonly<Record<string, string>>;
  readonly optionalDependencies?: Readonly<Record<string, string>>;
  readonly peerDependencies?: Readonly<Record<string, string>>;
  /** Includes the libraries that the build bundles. */
  readonly devDependencies?: Readonly<Record<string, string>>;
}

export function readPackageInfo(): PackageInfo {
  const root = findPackageRoot(fileURLToPath(import.meta.url));
  return { ...JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')), root };
}

export function readProjectVersion(): string {
  return readPackageInfo().version;
}

function findPackageRoot(path: string): string {
  const folder = dirname(path);
  if (folder === path) throw new RangeError('No package.json was found above the ampmesh code.');
  return existsSync(join(folder, 'package.json')) ? folder : findPackageRoot(folder);
}
