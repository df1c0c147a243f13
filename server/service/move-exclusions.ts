/** Adapts the exclusions of a shared folder that has moved. */
import ignore from 'ignore';
import { listFolder } from '../../apps/documents/host/list-folder.ts';

/**
 * A pattern with an inner or leading slash counts from the share's root. If its files now lie deeper, it is made to match at any depth.
 * `unmatched` lists the patterns of that kind that still match nothing.
 */
export function moveExclusions(patterns: readonly string[], folder: string) {
  const { files } = listFolder(folder);
  function hasMatch(pattern: string): boolean {
    const rules = ignore({ allowRelativePaths: true }).add(pattern);
    return files.some(({ file }) => rules.ignores(file));
  }
  const unmatched: string[] = [];
  const exclude = patterns.map((pattern) => {
    if (pattern.startsWith('!') || !/\/./.test(pattern) || hasMatch(pattern)) return pattern;
    const deeper = `**/${pattern.replace(/^\//, '')}`;
    if (hasMatch(deeper)) return deeper;
    unmatched.push(pattern);
    return pattern;
  });
  return { exclude, unmatched };
}
