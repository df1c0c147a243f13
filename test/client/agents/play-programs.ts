/** Runs the programs of a manual in virtual time. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import type { AgentDefinition } from 'ampmesh';
import { testMesh } from 'ampmesh/testing';
import { expect } from 'vitest';
import { makeFolder } from '../../apps/sources/local-share.ts';
import { ampmesh, fromRoot } from '../../harness/integration-mesh.ts';
import { openSharedVenv } from '../../python/venv.ts';
import { type GuideProgram, shortenLike, withoutName } from './guide-programs.ts';

const llm = ({ prompt }: { prompt: string }) => (prompt.includes('invoice') ? 'billing' : 'repairs');

/** Starts the agents that the program exports, and compares their log with the lines that its guide shows. */
export async function expectTypeScriptOutput({ path, shown }: GuideProgram): Promise<void> {
  const agents = Object.values<AgentDefinition | AgentDefinition[]>(await import(path)).flat();

  await testMesh({ llm }, async (mesh) => {
    await mesh.start(...agents);
    const printed = () => mesh.logs.map(withoutName);
    // After a timeout, the comparison below shows what is wrong.
    await mesh.until(() => printed().includes(shown.at(-1)!), 240_000).catch(() => undefined);
    await mesh.sleep(5_000);

    expect(shortenLike(shown, printed())).toEqual(shown);
  });
}

/**
 * Compares the output of Python programs with their guides, and runs the test files, all in one process. Returns the
 * failures by the program's `file`, or by the test file's name.
 */
export async function runPytest(
  programs: readonly GuideProgram[],
  testFiles: readonly string[] = [],
): Promise<Record<string, string>> {
  const { python } = await openSharedVenv();
  const command = `--ampmesh-command=${ampmesh.map((word) => JSON.stringify(word)).join(' ')}`;
  const words = ['-m', 'pytest', '-vv', '--tb=no', '-rA', '-p', 'no:cacheprovider', command];
  const files = [fromRoot('test/client/agents/play_guide_program.py'), ...testFiles];
  const env = { ...process.env, GUIDE_PROGRAMS: JSON.stringify(programs) };

  const { stdout } = await promisify(execFile)(python, [...words, ...files], {
    cwd: makeFolder(),
    env,
  }).catch((error: { stdout: string }) => error);
  const results = [
    ...stdout.matchAll(/^(PASSED|FAILED|ERROR) .*?(\w+\.py)::\w+(?:\[(.+?)\])?(.*(?:\n .*)*)/gm),
  ].map(([, outcome, testFile, program, reason]) => ({
    outcome,
    name: program ?? testFile!,
    reason: reason!,
  }));
  expect(new Set(results.map(({ name }) => name)).size, stdout).toBe(programs.length + testFiles.length);

  const failures = results.filter(({ outcome }) => outcome !== 'PASSED');
  return Object.fromEntries(failures.map(({ name, reason }) => [name, reason]));
}
