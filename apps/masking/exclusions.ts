/** The exclusions of one share. What a pattern has matched stays excluded after a rename, until the pattern is removed. */

import { isAbsolute, relative, sep } from 'node:path';
import { type Exclusions, identifyPlace } from './registry.ts';
import { toCurrentLog } from './rotations.ts';
import { compilePatterns } from './withheld.ts';

/** Beyond this number, further files are excluded only by their current names. */
const matchedFilesMax = 20_000;

/** What rotation, compression and backups append to a name that has an extension. */
const appended =
  /(?<=[^/]\.[^/]+)(?:[._-]\d[\d_T-]*|\.(?:gz|xz|zst|bz2|lz4|zip|tgz|tar|old|bak|orig|save|tmp)|~)$/i;

export function openExclusions({ folder, patterns, matched: stored }: Exclusions) {
  const rules = compilePatterns(patterns);
  // A pattern such as `*.draft` describes a state, which a rename is meant to end.
  const lasting = compilePatterns(
    patterns.filter((pattern) => /^!|\/./.test(pattern) || !/[*?]/.test(pattern)),
  );
  const matched = new Map(Object.entries(stored).filter(([, name]) => rules.ignores(name)));

  function remember(place: string | undefined, name: string): void {
    const isLasting = name.endsWith('/') || (matched.size < matchedFilesMax && lasting.ignores(name));
    if (place !== undefined && isLasting && !matched.has(place)) matched.set(place, name);
  }

  return {
    /** Whether a pattern matches this real path now, or the log of which it is a rotation. */
    matches(path: string, isFolder: boolean): boolean {
      const inside = patterns.length === 0 ? undefined : nameInside(folder, path);
      if (!inside) return false;

      const name = isFolder ? `${inside}/` : inside;
      const { ignored, unignored } = rules.test(name);
      if (!ignored) {
        return !isFolder && !unignored && listOriginals(name).some((original) => rules.ignores(original));
      }
      remember(identifyPlace(path), name);
      return true;
    },

    /** The name under which a pattern has matched this file or folder. */
    findEarlierName(path: string): string | undefined {
      if (matched.size === 0) return undefined;
      const identity = identifyPlace(path);
      const name = matched.get(path) ?? matched.get(identity ?? '');
      if (name === undefined) return undefined;

      // An editor saves by replacing the file, and git history has only paths.
      remember(path, name);
      remember(identity, name);
      return name;
    },

    /** Whether the patterns exclude this path of the share. */
    excludes: (name: string) => rules.ignores(name),

    toStored: (): Exclusions => ({ folder, patterns, matched: Object.fromEntries(matched) }),
  };
}

function listOriginals(name: string): string[] {
  const shorter = name.replace(appended, '');
  const current = toCurrentLog(name).replaceAll(sep, '/');
  return shorter === name ? [current] : [current, shorter, ...listOriginals(shorter)];
}

/** The path relative to `folder` with `/` between folders, `''` for the folder itself, and `undefined` outside it. */
export function nameInside(folder: string, path: string): string | undefined {
  const steps = relative(folder, path);
  return steps.split(sep)[0] === '..' || isAbsolute(steps) ? undefined : steps.replaceAll(sep, '/');
}
