/** Finds the lines to mutate, and the tests that should notice it. */
import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { posix, relative, sep } from 'node:path';
import { longFiles, slowFiles } from '../../test/tier-lists.ts';

export interface Target {
  readonly file: string;
  hasLine(line: number): boolean;
}

const isTest = (file: string) => file.endsWith('.test.ts');
const isProduct = (file: string) => file.endsWith('.ts') && !isTest(file) && !/(^|\/)test\//.test(file);
const isQuick = (file: string) =>
  !/\.(system|long)\.test\.ts$/.test(file) && ![...slowFiles, ...longFiles].includes(file);

/** @param words `[BASE] [FILES]` */
export function chooseTargets(words: readonly string[]): { targets: Target[]; testFiles: string[] } {
  const base = words[0]?.endsWith('.ts') ? undefined : words[0];
  const files = words
    .slice(base === undefined ? 0 : 1)
    .map((file) => relative('.', file).replaceAll(sep, '/'));
  const missing = files.find((file) => !file.endsWith('.ts') || !existsSync(file));
  if (missing !== undefined) {
    throw new Error(`${missing} is no TypeScript file. Use: npm run mutate [BASE] [FILES]`);
  }

  const named = files.filter((file) => !isTest(file));
  const targets =
    base === undefined && named.length > 0 ? named.map(toWhole) : listChanged(base ?? 'HEAD', named);
  return { targets, testFiles: files.some(isTest) ? files.filter(isTest) : findTests(targets) };
}

const toWhole = (file: string): Target => ({ file, hasLine: () => true });

function listChanged(base: string, files: readonly string[]): Target[] {
  const diff = ['diff', '--no-color', '--no-ext-diff', '--merge-base', base];
  const changed = git(...diff, '--name-only', '--diff-filter=d', '--', ...files).filter(isProduct);
  const untracked = git('ls-files', '--others', '--exclude-standard', '--', ...files).filter(isProduct);

  const targets = changed.map((file) => {
    const hunks = git(...diff, '--unified=0', '--', file).flatMap((line) => {
      const [, first, count = 1] = /^@@ \S+ \+(\d+)(?:,(\d+))?/.exec(line) ?? [];
      return first === undefined ? [] : { first: Number(first), end: Number(first) + Number(count) };
    });
    return { file, hasLine: (line: number) => hunks.some(({ first, end }) => line >= first && line < end) };
  });
  return [...targets, ...untracked.map(toWhole)];
}

/** Returns the quick tests that have the name of a target, or import one. */
function findTests(targets: readonly Target[]): string[] {
  const files = new Set(targets.map(({ file }) => file));
  const tests = git('ls-files', '--cached', '--others', '--exclude-standard', '--', '*.test.ts');

  return tests
    .filter(isQuick)
    .filter(existsSync)
    .filter((test) => {
      const imports = readFileSync(test, 'utf8').match(/(?<=from ')\.[^']+/g) ?? [];
      const tested = imports.map((path) => posix.join(posix.dirname(test), path));
      return [test.replace(/\.test\.ts$/, '.ts'), ...tested].some((file) => files.has(file));
    });
}

function git(...words: string[]): string[] {
  return execFileSync('git', words, { encoding: 'utf8' }).split('\n').filter(Boolean);
}
