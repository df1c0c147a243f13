import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';

const committed = `export const limit = 5 + 5;
export function isAdult(age: number): boolean {
  return age >= 18;
}
`;
const changed = `${committed}export function findLeft(spent: number): number {
  return Math.max(0, limit - spent);
}
export function countDown(from: number): number {
  while (from > 0) from -= 1;
  return from;
}
export const double = (value: number) => 2 * value;
`;

/** Returns a repository with a changed file. It lies inside this one, so that its test finds vitest. */
function openProject(checks: string) {
  mkdirSync('.scratch', { recursive: true });
  const cwd = mkdtempSync(resolve('.scratch/mutate-'));
  onTestFinished(() => rmSync(cwd, { recursive: true }));

  const write = (file: string, text: string) => writeFileSync(join(cwd, file), text);
  write('vitest.config.ts', 'export default {};');
  write('budget.ts', committed);
  write(
    'rules.test.ts',
    `import { expect, test } from 'vitest'; import * as budget from './budget.ts'; ${checks}`,
  );
  for (const words of ['init', 'add .', '-c user.name=Ada -c user.email=ada@example.org commit -m Start']) {
    execFileSync('git', words.split(' '), { cwd, stdio: 'ignore' });
  }
  write('budget.ts', changed);

  const command = join(import.meta.dirname, 'mutate.ts');
  return {
    mutate: (...words: string[]) =>
      spawnSync(process.execPath, [command, ...words], { cwd, encoding: 'utf8' }),
    readSource: () => readFileSync(join(cwd, 'budget.ts'), 'utf8'),
  };
}

test('prints the survivors of the changed lines, ends an endless mutant, and changes no file', () => {
  const { mutate, readSource } = openProject(`
    test('left', () => expect(budget.findLeft(0)).toBe(10));
    test('down', () => expect(budget.countDown(3)).toBe(0));`);
  const { status, stdout, stderr } = mutate();

  expect(stdout.trim().split('\n'), stderr).toEqual([
    '7 mutants. Tests: rules.test.ts',
    'budget.ts:6 survived: limit - spent → limit + spent',
    'budget.ts:12 unreached: 2 * value → 2 / value',
    '',
    'budget.ts: 5 of 7 noticed (71 %)',
  ]);
  expect([status, readSource()]).toEqual([0, changed]);
});

test('mutates all lines of a named file, and a test that fails anyway notices nothing', () => {
  const { mutate } = openProject(`
    test('wrong', () => expect(budget.isAdult(18)).toBe(false));
    test('right', () => expect(budget.isAdult(30)).toBe(true));`);
  const { status, stdout, stderr } = mutate('budget.ts');

  expect(stdout).toContain('budget.ts:3 survived: age >= 18 → age > 18');
  expect(stdout).toContain('1 of 9 noticed');
  expect(stderr).toContain('rules.test.ts fails without a mutant. wrong');
  expect(status).toBe(1);
});
