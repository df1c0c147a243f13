/** The sandbox, with ordinary commands against a home folder and a listener that the test sets up. */
import { existsSync, mkdirSync, mkdtempSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeAll, describe, expect, test, vi } from 'vitest';
import { openBoardSession } from '../../../apps/build/board/index.ts';
import { withWorkingCopy } from '../../../apps/build/board/with-working-copy.ts';
import {
  openSandbox,
  openScratchTools,
  readWorkspaceFile,
  runShell,
  type SandboxSettings,
} from '../../../apps/build/sandbox/index.ts';
import { mayUseTool } from '../../../apps/llm/agent/confine.ts';
import { ampmesh, untilAble, useIntegrationMesh } from '../../harness/integration-mesh.ts';
import { startModelServer } from '../../harness/model-server.ts';
import { until } from '../../harness/nodes.ts';
import { callLine } from '../../harness/obedient-model.ts';
import { createRepository, runGit } from '../board/repositories.ts';
import { startPlayedModel } from './played-model.ts';
import { hasSandbox } from './sandbox-probe.ts';

const { mesh, serve, launch, atEnd } = useIntegrationMesh();
const { signal } = new AbortController();
const home = join(mesh.folder, 'user');
const diary = join(home, 'diary.txt');
const newFolder = () => mkdtempSync(join(mesh.folder, 'copy-'));
const context = { id: 'job', asker: 'me', request: '', signal };

async function run(command: string, settings: SandboxSettings = {}, more = {}) {
  const sandbox = await openSandbox(settings);
  return runShell(command, { cwd: newFolder(), signal, timeoutMs: 100_000, sandbox, ...more });
}

beforeAll(async () => {
  mkdirSync(home);
  writeFileSync(diary, 'dear diary');
  await mesh.start();
});
afterEach(() => void vi.unstubAllEnvs());

test('without bubblewrap nothing runs, unless the owner consents', async () => {
  vi.stubEnv('PATH', newFolder());
  await expect(run('echo hello')).rejects.toMatchObject({ code: 'AMP-2107' });
  expect(await run('echo hello', { sandbox: false })).toMatchObject({ failure: undefined, log: 'hello' });
});

test('the file tools stay inside the folder and outside .git, and private jobs and guests get no tool', async () => {
  const cwd = newFolder();
  symlinkSync(home, join(cwd, 'link'));
  for (const path of [diary, '../user/diary.txt', 'link/diary.txt', '.git/config']) {
    expect(() => readWorkspaceFile(cwd, path)).toThrow('not a file of your folder');
  }
  const tools = openScratchTools(undefined, 1_000);
  const guest = { folders: [], agents: [], tools: [] };
  const counts = [{}, { isPrivate: true }, { guest }].map(
    (more) => tools.filter((tool) => mayUseTool({ ...context, ...more }, tool)).length,
  );
  expect(counts).toEqual([4, 0, 0]);
});

describe.runIf(hasSandbox)('in the sandbox', () => {
  test('a command reads neither the home folder nor the environment, unless the owner names a path', async () => {
    vi.stubEnv('HOME', home);
    vi.stubEnv('MY_KEY', 'dear key');
    const command = `cat ~/diary.txt ${diary}; echo $MY_KEY`;
    expect((await run(command, { sandbox: false })).log).toBe('dear diarydear diarydear key');
    expect((await run(`${command}; cat /proc/*/environ`)).log).not.toContain('dear');
    expect((await run('echo $MY_KEY', { env: ['MY_KEY'] })).log).toBe('dear key');
    expect((await run(`echo new > ${diary}; cat ${diary}`, { read: [home] })).log).toContain('dear diary');
  });

  test('a command reads its git history, and writes only to the files of its copy', async () => {
    const repository = createRepository(mesh.folder);
    await withWorkingCopy(
      repository,
      runGit(repository, 'rev-parse', 'HEAD'),
      signal,
      async ({ path: cwd }) => {
        const outside = [
          join(cwd, '../new'),
          join(home, 'new'),
          join(cwd, '.git/new'),
          join(repository, '.git/objects/new'),
        ];
        const words = outside.map((path) => `"${path}"`).join(' ');
        const { log } = await run(
          `touch new ../new .git/new ${words}; git show HEAD:a.txt | tr a A`,
          {},
          { cwd },
        );
        expect([log.at(-1), existsSync(join(cwd, 'new')), outside.filter(existsSync)]).toEqual([
          'A',
          true,
          [],
        ]);
      },
    );
  });

  test('a command reaches a listener only if the owner allows its network', async () => {
    let count = 0;
    const url = await serve((_, response) => response.end(String(++count)));
    const command = `node -e "fetch('${url}')"`;
    expect((await run(command)).log).toContain('ECONNREFUSED');
    expect((await run(command, { network: 'setup' })).log).toContain('ECONNREFUSED');
    expect(count).toBe(0);
    await run(command, { network: 'setup' }, { isSetup: true });
    expect(count).toBe(1);
  });

  test('a command that never ends is stopped with its background processes, as is one that prints or uses too much', async () => {
    const cwd = newFolder();
    const endless = "setsid sh -c 'while :; do echo >> ticks; sleep 0.1; done' & sleep 600";
    expect((await run(endless, {}, { cwd, timeoutMs: 5_000 })).failure).toBe('took longer than 5 s');
    const ticks = readFileSync(join(cwd, 'ticks'), 'utf8');
    expect((await run('yes')).failure).toBe('printed more than 64 MiB');
    const hold = '(head -c 40000000 /dev/zero; sleep 600) | tail -c 40000000';
    expect((await run(`${hold} & ${hold} & wait`, { memoryMiB: 64 })).failure).toBe(
      'used more than 64 MiB of memory',
    );
    expect(readFileSync(join(cwd, 'ticks'), 'utf8')).toBe(ticks);
  });

  test('ask runs the code of an agent with a workspace', async () => {
    const server = await startModelServer();
    atEnd(server.stop);
    const file = join(mesh.folder, 'coder.yaml');
    writeFileSync(
      file,
      `can: Writes and runs programs\nmodel: { url: "${server.url}", name: obedient }\nworkspace: true\n`,
    );
    const { child } = launch([...ampmesh, 'agent', 'run', file]);
    await untilAble(await mesh.attach(0, 'watcher'), 'coder-0');
    const calls =
      callLine('write_file', { path: 'a.sh', content: 'echo $((6 * 7)) in $PWD' }) +
      callLine('run', { command: 'sh a.sh' });
    const { stdout, stderr } = await launch([...ampmesh, 'ask', `Write and run a program.\n${calls}`]).ended;
    child.kill('SIGKILL');
    expect(stdout, stderr).toContain('42 in /workspace');
  });

  test('a YAML agent works on a board, and the merge queue tests its code in a sandbox without being told to', async () => {
    const calls = [
      ['write_file', { path: 'test.sh', content: `! cat ${diary}` }],
      ['finish', {}],
    ] as const;
    const server = await startPlayedModel([{ conversation: 'task one', calls }]);
    atEnd(server.stop);
    const file = join(mesh.folder, 'worker.yaml');
    writeFileSync(file, `can: Codes\nmodel: { url: "${server.url}", name: played }\n`);
    const repository = createRepository(mesh.folder, { 'test.sh': 'true' });
    const agent = await mesh.attach(0, 'owner');
    const session = await openBoardSession(repository, { agent: async () => agent }, () => undefined);
    await session.add([{ id: 'one', text: 'Write a test' }]);
    const worker = launch([...ampmesh, 'queue', 'serve', session.board.name, '--agent', file]);
    await until(() => worker.said.stderr.includes('one handed in') || worker.child.exitCode !== null);
    worker.child.kill('SIGKILL');
    const land = [
      'sh',
      '-c',
      'cd "$0" && exec "$@"',
      repository,
      ...ampmesh,
      'land',
      '--once',
      '--test',
      'sh test.sh',
    ];
    const { stdout, stderr } = await launch(land).ended;
    expect(stdout, stderr + worker.said.stderr).toContain('one landed');
  });
});
