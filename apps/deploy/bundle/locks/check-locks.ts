/** Checks, before the upload, that a host can install a bundle. */

import { posix } from 'node:path';
import { decodeSavedText } from '../../../../protocol/text/decode-text.ts';
import type { BundleFile } from '../archive.ts';
import { refuseProject } from '../omitted.ts';
import { type Ecosystem, ecosystems, findLock, hasDependencies, type Lock, lockFiles } from './managers.ts';
import { packageJson, type ReadText, readManifest } from './manifests.ts';
import { checkRequirements, checkUvLock } from './stale-locks.ts';

const missingLock: Readonly<Record<Ecosystem, readonly [string, string]>> = {
  node: [
    'The project has no package-lock.json or pnpm-lock.yaml.',
    'Run "npm install" or "pnpm install" in it.',
  ],
  python: [
    'The project has no uv.lock, poetry.lock or requirements.txt.',
    'Run "uv lock", "poetry lock", or "pip freeze > requirements.txt".',
  ],
};

/** Captures the path of a local requirement: `-e ./lib`, `vendor/a.whl` or `name @ file:///opt/lib`. */
const localRequirement = /^(?:-e +|\S+ *@ *file:(?:\/\/)?)?((?:\.{0,2}|vendor)\/[^\s[;]*)/gm;

/** Returns warnings. @throws AmpError AMP-1502 if a lock file is missing or stale, or names a file that does not travel */
export function checkLocks(
  files: readonly BundleFile[],
  entries: readonly string[],
  member = '.',
): readonly string[] {
  function readIn(folder: string): ReadText {
    return (name) => {
      const wanted = posix.join(folder, name);
      const file = files.find(({ path }) => path === wanted);
      return file && decodeSavedText(file.content);
    };
  }

  function requireInside(list: string, given: string): void {
    const path = posix.join(member, given).replace(/\/$/, '');
    const isBundled = path === '.' || files.some((file) => `${file.path}/`.startsWith(`${path}/`));
    if (posix.isAbsolute(given) || !isBundled) {
      throw refuseProject(
        `${list} names ${given}, which is not in the bundle.`,
        'Copy it into vendor/, and install it from there.',
      );
    }
  }

  function checkLock({ name, folder }: Lock): readonly string[] {
    const read = readIn(folder);
    if (name === 'uv.lock') return checkUvLock(read);
    if (!name.startsWith('requirements')) return [];

    for (const [, path] of read(name)!.matchAll(localRequirement)) requireInside(name, path!);
    return checkRequirements(read, name);
  }

  const warnings: string[] = [];
  for (const ecosystem of ecosystems) {
    const lock = findLock(readIn('.'), ecosystem, member);
    if (lock === undefined && hasDependencies(readIn(member), ecosystem)) {
      throw refuseProject(...missingLock[ecosystem]);
    }
    if (lock === undefined) continue;

    const last = lockFiles[ecosystem].at(-1)!;
    if (lock.name !== last && readIn(lock.folder)(last) !== undefined) {
      warnings.push(`Hosts install from ${lock.name}. To install from ${last} instead, remove ${lock.name}.`);
    }
    warnings.push(...checkLock(lock));

    const hasPythonAgents = ecosystem === 'python' && entries.some((entry) => entry.endsWith('.py'));
    if (hasPythonAgents && !/\bcryptography\b/i.test(readIn(lock.folder)(lock.name) ?? '')) {
      warnings.push(
        `${lock.name} does not list cryptography. Without that package, the name of each Python agent gets a suffix, so a call to AGENT/SKILL does not find it.`,
      );
    }
  }

  // A host supplies its own client.
  const { dependencies } = readManifest(readIn(member), 'package.json', packageJson);
  for (const [name, source] of Object.entries(dependencies)) {
    if (name !== 'ampmesh' && /^(file|link):/.test(String(source))) {
      requireInside('package.json', String(source).slice(5));
    }
  }

  return warnings;
}
