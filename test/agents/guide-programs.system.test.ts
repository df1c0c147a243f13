/** Runs the Python programs of the guides in virtual time, and programs of both languages as a reader does. */
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { createInterface } from 'node:readline';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { bin } from '../harness/command.ts';
import { ampmesh, fromRoot } from '../integrations/integration-mesh.ts';
import { openSharedVenv } from '../python/venv.ts';
import { makeFolder } from '../sources/local-share.ts';
import { isLong } from '../tiers.ts';
import { type GuideProgram, listGuidePrograms, shortenLike } from './guide-programs.ts';

const timeout = 300_000;

test.for(listGuidePrograms('py'))(
  '$file prints what its guide shows',
  { timeout },
  async ({ path, shown }) => {
    const cwd = makeFolder();
    const env = { ...process.env, GUIDE_PROGRAM: path, GUIDE_LAST_LINE: shown.at(-1)! };
    const command = `--ampmesh-command=${ampmesh.map((word) => JSON.stringify(word)).join(' ')}`;
    const player = fromRoot('test/agents/play_guide_program.py');
    const words = ['-B', '-m', 'pytest', '-q', '--tb=short', '-p', 'no:cacheprovider', command, player];

    const { python } = await openSharedVenv();
    const ended = await promisify(execFile)(python, words, { cwd, env }).catch((error) => error);
    expect(ended.code, ended.stdout).toBeUndefined();

    const output = readFileSync(join(cwd, 'output.txt'), 'utf8');
    expect(shortenLike(shown, output.trimEnd().split('\n'))).toEqual(shown);
  },
);

/** Saves a program in an empty folder, and runs it until it has printed the shown lines. It runs on until the test ends. */
async function runAsReader({ path, shown }: GuideProgram, files: Readonly<Record<string, string>> = {}) {
  const cwd = makeFolder({ ...files, [basename(path)]: readFileSync(path, 'utf8') });
  const home = makeFolder();
  const env = {
    ...process.env,
    HOME: home,
    AMPMESH_HOME: home,
    VIRTUAL_ENV: (await openSharedVenv()).folder,
  };
  const dev = spawn(process.execPath, [bin, 'agent', 'dev', basename(path)], {
    cwd,
    env,
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const exited = once(dev, 'exit');
  onTestFinished(async () => {
    dev.kill('SIGINT');
    await exited;
  });

  const missing = shown.filter((line) => line !== '…');
  const printed: string[] = [];
  for await (const line of createInterface({ input: dev.stdout, signal: AbortSignal.timeout(240_000) })) {
    printed.push(line);
    if (line.endsWith(missing[0]!)) missing.shift();
    if (missing.length === 0) break;
  }
  expect(missing, printed.join('\n')).toEqual([]);
  dev.stdout.resume();
  return { cwd, env };
}

// `test/scope/guide.system.test.ts` runs those of `examples/teams/`, and `tickets` needs an LLM.
const withoutLlm = [...listGuidePrograms('ts'), ...listGuidePrograms('py')].filter(({ file }) =>
  /^examples\/guides\/(?!tickets)/.test(file),
);

test.for(isLong ? withoutLlm : withoutLlm.filter(({ file }) => file.endsWith('release.py')))(
  'agent dev $file prints what its guide shows',
  { timeout },
  async (program) => {
    await runAsReader(program);
  },
);

test('the workflow of docs/choose.md prints what the page shows', { timeout }, async () => {
  const page = readFileSync(fromRoot('docs/choose.md'), 'utf8');
  const [, workflow, command, shown] =
    /```yaml\n(.*?)```.*?```sh\nampmesh (.*?)\n```\s+```text\n(.*?)```/s.exec(page)!;
  const program = withoutLlm.find(({ file }) => file.endsWith('three-ways.ts'))!;

  const terminal = await runAsReader(program, { 'news.yaml': workflow! });
  const { stdout } = await promisify(execFile)(process.execPath, [bin, ...command!.split(' ')], terminal);
  expect(stdout).toBe(shown);
});
