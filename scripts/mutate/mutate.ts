/**
 * `mutate.ts [BASE] [FILES]` prints the mutants that the unit tests do not notice. It mutates the lines that differ from
 * `BASE`, by default `HEAD`. With files and no `BASE`, it mutates all their lines. Test files among them replace the usual tests.
 */
import { mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { startVitest } from 'vitest/node';
import { printableLine } from '../../protocol/formatting/printable.ts';
import { chooseTargets } from './choose-targets.ts';
import { instrument, type Mutant } from './instrument.ts';
import { readVerdicts, runFolderVariable, sourcesFile, type Verdict } from './verdicts.ts';

const { targets, testFiles } = chooseTargets(process.argv.slice(2));

const mutants: Mutant[] = [];
const sources: Record<string, string> = {};
for (const { file, hasLine } of targets) {
  const instrumented = instrument(file, readFileSync(file, 'utf8'), hasLine, mutants.length);
  mutants.push(...instrumented.mutants);
  sources[pathToFileURL(file).href] = instrumented.code;
}

if (mutants.length === 0) {
  print('These lines have no mutants.');
} else {
  print(`${mutants.length} mutants. Tests: ${testFiles.join(' ') || 'none'}`);
  report(testFiles.length > 0 ? await runTests() : new Map());
}

async function runTests(): Promise<ReadonlyMap<number, Verdict>> {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'ampmesh-mutate-'));
  writeFileSync(join(folder.path, sourcesFile), JSON.stringify(sources));
  process.env[runFolderVariable] = folder.path;
  // With a tier, the configuration would build the command first.
  delete process.env.AMPMESH_TEST_TIER;

  const vitest = await startVitest([], {
    watch: false,
    include: [...testFiles],
    runner: join(import.meta.dirname, 'mutant-runner.ts'),
    // Node.js must load the files itself, or it would not ask the runner's hook.
    experimental: { viteModuleRunner: false, nodeLoader: false },
    // A later file skips the mutants that an earlier one has noticed.
    maxWorkers: 1,
    maxConcurrency: 1,
    dangerouslyIgnoreUnhandledErrors: true,
    reporters: [{}],
  });
  await vitest.close();

  for (const module of vitest.state.getTestModules()) {
    const failures = [...module.children.allTests('failed')].flatMap((test) =>
      test.result().errors!.map(({ message }) => `${test.fullName}: ${message}`),
    );
    for (const failure of [...module.errors().map(({ message }) => message), ...failures]) {
      console.error(printableLine(`${module.relativeModuleId} fails without a mutant. ${failure}`));
      process.exitCode = 1;
    }
  }
  return readVerdicts(folder.path);
}

function report(verdicts: ReadonlyMap<number, Verdict>): void {
  for (const { id, file, line, change } of mutants) {
    const verdict = verdicts.get(id) ?? 'unreached';
    if (verdict !== 'noticed') print(`${file}:${line} ${verdict}: ${change}`);
  }

  print('');
  for (const [file, own] of Map.groupBy(mutants, (mutant) => mutant.file)) {
    const count = own.filter(({ id }) => verdicts.get(id) === 'noticed').length;
    print(`${file}: ${count} of ${own.length} noticed (${Math.floor((100 * count) / own.length)} %)`);
  }
}

function print(line: string): void {
  console.log(printableLine(line));
}
