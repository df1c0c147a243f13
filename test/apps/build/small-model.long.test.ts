/**
 * A real LLM writes ten small functions with given tests. `AMPMESH_TEST_LLM` names it. How many
 * land is printed. The test asserts that the report tells the truth about each.
 */

import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { BuildReport } from '../../../apps/build/team/index.ts';
import { ampmesh, useIntegrationMesh } from '../../harness/integration-mesh.ts';
import { namedLlm } from '../../harness/real-llm.ts';
import { createRepository, runGit } from '../board/repositories.ts';

const { mesh, launch } = useIntegrationMesh();

/** What each function does, and calls with their results. */
const functions: Record<string, readonly [text: string, ...cases: string[]]> = {
  clamp: ['limits x to the range from low to high', '(5, 0, 3) == 3', '(-1, 0, 3) == 0', '(2, 0, 3) == 2'],
  fib: ['returns the nth Fibonacci number', '(0) == 0', '(1) == 1', '(10) == 55', '(50) == 12586269025'],
  is_leap: ['says whether a year is a leap year', '(2024)', '(2000)', '(1900) is False', '(2023) is False'],
  unique: ['removes repeated items and keeps the order', '([3, 1, 3, 2, 1]) == [3, 1, 2]', '([]) == []'],
  chunk: [
    'cuts a list into lists of n items',
    '([1, 2, 3, 4, 5], 2) == [[1, 2], [3, 4], [5]]',
    '([], 3) == []',
  ],
  median: ['returns the median of a list', '([3, 1, 2]) == 2', '([4, 1, 3, 2]) == 2.5', '([7]) == 7'],
  slug: ['makes a URL slug', '("Hello, World!") == "hello-world"', '("  a  b ") == "a-b"', '("") == ""'],
  roman: ['writes a number in Roman numerals', '(4) == "IV"', '(49) == "XLIX"', '(1994) == "MCMXCIV"'],
  balanced: ['says whether brackets are balanced', '("([]{})")', '("([)]") is False', '("(") is False'],
  merge: ['merges overlapping intervals', '([[5, 6], [1, 3], [2, 4]]) == [[1, 4], [5, 6]]', '([]) == []'],
};
const entries = Object.entries(functions);

test.runIf(namedLlm)('only functions that pass their tests land', { timeout: 3 * 3_600_000 }, async () => {
  await mesh.start();
  const tests = entries.map(([name, [, ...cases]]) => [
    `test_${name}.py`,
    `from ${name} import ${name}\n\n${cases.map((example) => `assert ${name}${example}\n`).join('')}`,
  ]);
  const repository = createRepository(mesh.folder, Object.fromEntries(tests));
  const tasks = entries.map(([id, [text]]) => ({
    id,
    text: `Write the function ${id} in ${id}.py. It ${text}.`,
    files: [`${id}.py`],
    check: `python3 -B test_${id}.py`,
  }));
  const plan = join(mesh.folder, 'plan.yaml');
  writeFileSync(plan, JSON.stringify({ tasks }));
  const protect = tests.flatMap(([name]) => ['--protect', name!]);
  const coder = join(mesh.folder, 'coder.yaml');
  writeFileSync(coder, JSON.stringify({ can: 'Writes code', model: { ...namedLlm, silence: 900 } }));
  const flags = ['--agent', coder, '--plan', plan, ...protect, '--workers', '1', '--replans', '0'];
  const command = [...ampmesh, 'build', 'ten Python functions', ...flags, '--yes', '--json'];
  const { child, ended } = launch(['sh', '-c', 'cd "$0" && exec "$@"', repository, ...command]);
  child.stderr.pipe(process.stderr);
  const { code, stdout } = await ended;
  const report: BuildReport = JSON.parse(stdout);
  console.log(report.tasks, report.spent);

  const passes = (id: string) =>
    spawnSync('python3', ['-B', `test_${id}.py`], { cwd: repository }).status === 0;
  for (const { id, commit } of report.tasks.filter(({ state }) => state === 'landed')) {
    runGit(repository, 'checkout', '--quiet', commit!);
    expect(passes(id), id).toBe(true);
  }
  runGit(repository, 'checkout', '--quiet', report.branch);
  expect(runGit(repository, 'diff', '--name-only', 'main', '--', ...tests.map(([name]) => name!))).toBe('');
  const failed = entries.map(([id]) => id).filter((id) => !passes(id));
  expect(report.tasks.filter(({ state }) => state !== 'landed').map(({ id }) => id)).toEqual(failed);
  expect([code, report.missing.length]).toEqual([failed.length > 0 ? 1 : 0, failed.length]);
});
