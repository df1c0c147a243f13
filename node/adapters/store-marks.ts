/** Files beside a large store that list the checks which it has passed, so that the next start need not wait for them. */
import { existsSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { readPackageInfo } from '../package-info.ts';

/** `open` is what a crash leaves behind. */
type MarkKind = 'closed' | 'open';

/** Checking a file of this size takes no noticeable time. */
const alwaysCheckedBytesMax = 16 * 1024 * 1024;

const isLargeStore = (file: string) => statSync(file).size > alwaysCheckedBytesMax;

export function writeMark(file: string, kind: MarkKind, passed: ReadonlySet<string>): void {
  try {
    if (kind === 'open' || isLargeStore(file)) {
      writeFileSync(`${file}.${kind}`, [describeFile(file, kind), ...passed].join('\n'), { mode: 0o600 });
    }
  } catch {
    // Without the mark, as on a full disk, the next open checks the file.
  }
}

export function removeMark(file: string, kind: MarkKind): void {
  rmSync(`${file}.${kind}`, { force: true });
}

/**
 * Removes the marks, and returns the checks that still hold. After a crash, `integrity` is not among them.
 * Returns `undefined` if the file is small, has failed, or was last used by something other than this release.
 */
export function takeMark(file: string): Set<string> | undefined {
  const kind = (['closed', 'open'] as const).find((suffix) => existsSync(`${file}.${suffix}`));
  if (kind === undefined) return undefined;
  const [described, ...passed] = readFileSync(`${file}.${kind}`, 'utf8').split('\n');
  removeMark(file, 'closed');
  removeMark(file, 'open');
  if (described !== describeFile(file, kind) || !isLargeStore(file)) return undefined;
  return new Set(passed.filter((name) => kind === 'closed' || name !== 'integrity'));
}

function describeFile(file: string, kind: MarkKind): string {
  const { ino, size, mtimeMs } = statSync(file);
  return `${readPackageInfo().version} ${ino}${kind === 'closed' ? ` ${size} ${mtimeMs}` : ''}`;
}
