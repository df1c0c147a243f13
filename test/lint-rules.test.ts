/** The linter refuses each habit that CONTRIBUTING.md names, and accepts its neighbour. */
import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, expect, test } from 'vitest';

const root = fileURLToPath(new URL('..', import.meta.url));
const project = mkdtempSync(join(tmpdir(), 'ampmesh-lint-'));

/** Each sample, with a part of the message that refuses it. */
const refused = [
  ['if (a)\n  run();', 'needs braces'],
  ['if (a) run();\nelse\n  run(b);', 'needs braces'],
  ['for (const item of a)\n  run(item);', 'needs braces'],
  ['run((one) => one);', 'Name the parameter'],
  ['run(([, one]) => one);', 'Name the parameter'],
  ['run(({ one }) => one);', 'Name the parameter'],
  ['run(({ a: one }) => one);', 'Name the parameter'],
  ['run(!(a > 0));', 'Name the comparison'],
  ['run(!(a <= b));', 'Name the comparison'],
  ['run((a === undefined) !== b);', 'Name both conditions'],
  ['run(a === (b !== undefined));', 'Name both conditions'],
  ['const [c, d] = a ? [1, 2] : b;\nrun(c, d);', 'Choose each value'],
  ['a.c = a.d = 0;', 'one assignment'],
  ['const [c, d] = [a, b];\nrun(c, d);', 'one assignment'],
  ['[a.c, a.d] = [1, 2];', 'one assignment'],
  ['run({ ...{ a, b } });', 'outer object'],
  ['run(a ? 1 : b ? 2 : 3);', 'nest ternary'],
  ["run(a.code === 'AMP-2003');", 'isErrorNamed'],
  ["run(['AMP-2003', 'AMP-2004'].includes(a));", 'isErrorNamed'],
  ["switch (a) {\n  case 'AMP-2003':\n    run();\n}", 'isErrorNamed'],
  ['run(Object(a).code);', 'fieldsOf'],
  ['run(Object(a)[b]);', 'fieldsOf'],
  ['const { code } = Object(a);\nrun(code);', 'fieldsOf'],
  ['a.delete(a.keys().next().value);', 'BoundedMap'],
  ['a.delete(a.values().next().value);', 'BoundedMap'],
  ['setTimeout(run, 1);', 'setTimeout'],
  ['run(Date.now());', 'Date.now'],
  ['run(Math.random());', 'Math.random'],
] as const;

const accepted = [
  'if (a) run();',
  'if (a) run();\nelse run(b);',
  'const [c, d] = [...a];\nrun(c, d);',
  'run(({ one: first }) => first);',
  'run(!(a instanceof b), -(a > 0));',
  'run((a ?? b) === undefined);',
  'const [c, d] = a ?? [];\nrun(c, d);',
  'a.c = 0;\na.d = a.c;',
  'run({ ...(a && { b }) });',
  "run(new Error('AMP-2003'), { code: 'AMP-2003' });",
  'run(Object(a) === a);',
  'run(a.values().next().value);',
];

const samples = [...refused.map(([sample]) => sample), ...accepted];
let reports: readonly string[];

beforeAll(() => {
  for (const path of ['biome.json', 'scripts/lint']) {
    cpSync(join(root, path), join(project, path), { recursive: true });
  }
  // The rules for state machines apply in this folder too.
  mkdirSync(join(project, 'protocol'));
  for (const [at, sample] of samples.entries()) {
    writeFileSync(join(project, `protocol/sample-${at}.ts`), `${sample}\n`);
  }

  const biome = join(root, 'node_modules/@biomejs/biome/bin/biome');
  const flags = ['--vcs-enabled=false', '--reporter=github', '--max-diagnostics=none'];
  const { stdout } = spawnSync(process.execPath, [biome, 'lint', ...flags, 'protocol'], { cwd: project });
  reports = String(stdout).split('\n');
});

afterAll(() => rmSync(project, { recursive: true }));

const reportsOn = (sample: string) =>
  reports.filter((report) => report.includes(`sample-${samples.indexOf(sample)}.ts`));

test.for(refused)('the linter refuses %j', ([sample, message]) => {
  expect(reportsOn(sample)).toEqual([expect.stringMatching(new RegExp(`^::error.*${message}`))]);
});

test.for(accepted)('the linter accepts %j', (sample) => {
  expect(reportsOn(sample)).toEqual([]);
});
