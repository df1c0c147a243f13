/** The downloads of a release, on a machine without Node.js. The long tier also runs the whole sweep and the embedding model. */
import { execFile, execFileSync } from 'node:child_process';
import { cpSync, globSync, mkdirSync, readdirSync, statSync, symlinkSync } from 'node:fs';
import { homedir } from 'node:os';
import { basename, join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { readProjectVersion } from '../../node/package-info.ts';
import {
  listAbsentLines,
  openShell,
  readTutorial,
  root,
  timesAndScores,
} from '../cli/timeline/tutorial-shell.ts';
import { ownPortFlags } from '../harness/service-machine.ts';
import { expectSurveyAndBatch } from '../package/survey-and-batch.ts';
import { isLong } from '../tiers.ts';

const timeout = 1_200_000;
const version = readProjectVersion();
const [installation, ...steps] = readTutorial('tutorial-python');
const shell = openShell();
const { home } = shell.machine;

async function buildDownloads(): Promise<void> {
  const run = promisify(execFile);
  const copy = join(home, 'clone');
  const isSource = (path: string) => !/^(node_modules|dist|\.git|\.scratch|.*_cache)$/.test(basename(path));
  cpSync(root, copy, { recursive: true, filter: isSource });
  symlinkSync(join(root, 'node_modules'), join(copy, 'node_modules'));

  await run('npm', ['pack', '--offline', '--pack-destination', home], { cwd: copy });
  await run(process.execPath, [
    join(root, 'scripts/build-downloads.ts'),
    join(home, `ampmesh-${version}.tgz`),
  ]);
}

/** Returns a folder with the system's programs, apart from those of Node.js. */
function linkPrograms(): string {
  const folder = join(home, 'programs');
  mkdirSync(folder);
  for (const name of readdirSync('/usr/bin')) {
    if (!/^(node|np[mx]|ampmesh|python3$)/.test(name)) {
      symlinkSync(join('/usr/bin', name), join(folder, name));
    }
  }

  const python = execFileSync('python3', ['-c', 'import sys; print(sys.executable)'], { encoding: 'utf8' });
  symlinkSync(python.trim(), join(folder, 'python3'));
  return folder;
}

beforeAll(async () => {
  await buildDownloads();

  const forDownloads = Object.entries(process.env).filter(([name]) =>
    /^(PIP_|HF_|SSL_|NODE_EXTRA_CA)|_(PROXY|CA_BUNDLE)$/i.test(name),
  );
  for (const [name, value] of [...forDownloads, ['PATH', linkPrograms()]]) {
    await shell.type(`export ${name}='${value}'`);
  }
  // pip needs this user's configuration.
  await shell.type(`HOME='${homedir()}'\n${installation!.commands}\nHOME='${home}'`);
}, timeout);
afterAll(shell.close);

test('the client’s wheel is pure and small, and its extra names the node’s wheel', async () => {
  const client = `ampmesh-${version}-py3-none-any.whl`;
  expect(statSync(join(home, client)).size).toBeLessThan(1e6);
  expect(await shell.type(`pip install --no-index './${client}[node]'`)).toContain('satisfied: ampmesh-node');
});

test('the command takes a suitable Node.js from the PATH, and otherwise that of pip', async () => {
  const pretend = (release: string) =>
    shell.type(`mkdir -p other; printf '#!/bin/sh\\necho ${release}' > other/node; chmod +x other/node
      PATH=$PWD/other:$PATH ampmesh --version`);

  expect(await shell.type('command -v node || python -m ampmesh --version')).toContain(version);
  expect(await pretend('v25.9.0')).toContain(version);
  expect(await pretend('v26.0.0')).toContain('v26.0.0');
});

test('the archive runs by itself', async () => {
  const printed = await shell.type(`mkdir server; tar -xzf ampmesh-*.tar.gz -C server --strip-components=1
    ln -s server/bin/ampmesh linked; ./linked --version; ./linked agent new project --python`);
  expect(printed).toContain(version);
  expect(globSync('project/vendor/*.whl', { cwd: home })).toHaveLength(1);
});

test('the Python tutorial gives the results that the page shows', { timeout }, async () => {
  for (const { commands, shown } of steps) {
    const isShortened = commands.startsWith('ampmesh sim sweep') && !isLong;
    const output = await shell.type(isShortened ? `${commands.trim()} --seeds 1 --set crashed=0` : commands);

    if (isShortened) expect(output).toMatch(/watered 1.*report.html/s);
    else expect.soft(listAbsentLines(shown, output, timesAndScores), output).toEqual([]);
    expect(output).not.toContain('differed');
  }
});

test('the service answers a query and a search, and runs the README’s program and a batch', {
  timeout,
}, async () => {
  shell.machine.write('office/sales.csv', 'item,count\nrake,1200\nhoe,34\n');
  shell.machine.write('office/leave.md', 'Employees get thirty days of paid vacation each year.');
  shell.machine.write('office/parking.md', 'Cars belong behind the barn.');
  const embedder = isLong ? 'auto' : 'builtin';
  const retry = (command: string) => shell.type(`for _ in $(seq 40); do ${command} && break; sleep 3; done`);

  onTestFinished(async () => void (await shell.machine.try('down')));
  await shell.type(
    `AMPMESH_EMBEDDER=${embedder} ampmesh up ${(await ownPortFlags()).join(' ')}; ampmesh add office --yes`,
  );

  expect(await retry('ampmesh query --whole "SELECT sum(count) FROM sales"')).toMatch(/1,?234/);
  if (isLong) expect(await retry('ampmesh status --json | grep minilm')).toContain('minilm');
  const question = isLong ? 'how long may staff go on holiday' : 'paid vacation';
  expect(await retry(`ampmesh search "${question}" --limit 1`)).toContain('leave.md');

  await expectSurveyAndBatch(shell.machine, (...words) => shell.type(`ampmesh ${words.join(' ')}`));
});

/** Prints the CPU time of a command. As a subreaper, it also counts the processes that end after their parent. */
const cpuTimer = `import contextlib, ctypes, os, subprocess, sys
PR_SET_CHILD_SUBREAPER = 36
ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
subprocess.run(sys.argv[1:], check=True, capture_output=True)
with contextlib.suppress(ChildProcessError):
    while True:
        os.wait()
print(os.times().children_user + os.times().children_system)`;

test.runIf(isLong)('measures the CPU time of both tutorials’ sweeps', { timeout }, async () => {
  const timer = shell.machine.write('cpu_timer.py', cpuTimer);

  async function measure(page: string): Promise<number> {
    const files = readTutorial(page).flatMap(({ commands }) =>
      commands.startsWith('cat >') ? commands : [],
    );
    const sweep = `python ${timer} ampmesh sim sweep crashes.yaml --jobs 1`;
    return Number(await shell.type(`(mkdir for-${page}; cd for-${page}\n${files.join('\n')}\n${sweep})`));
  }

  const typescript = await measure('tutorial');
  const python = await measure('tutorial-python');
  console.log('CPU seconds of the sweep:', { typescript, python, ratio: python / typescript });
});
