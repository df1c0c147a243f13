/** What a build takes from its machine and leaves there: the setup's result, toolchains and a node. */
import { execFile } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, afterEach, expect, onTestFinished, test, vi } from 'vitest';
import { testCommit } from '../../../apps/build/board/integrate.ts';
import { withWorkingCopy } from '../../../apps/build/board/with-working-copy.ts';
import { openSandbox, runShell } from '../../../apps/build/sandbox/index.ts';
import { readTestCounts } from '../../../apps/build/team/test-counts.ts';
import { listLocalNodes } from '../../../node/local/local-nodes.ts';
import { ampmesh } from '../../harness/integration-mesh.ts';
import { isLong } from '../../tiers.ts';
import { commitFiles, createRepository, runGit } from '../board/repositories.ts';
import { startPlayedModel } from './played-model.ts';
import { hasSandbox } from './sandbox-probe.ts';

vi.setConfig({ testTimeout: 400_000 });
const folder = mkdtempSync(join(tmpdir(), 'ampmesh-environment-'));
const limits = { signal: new AbortController().signal, timeoutMs: 400_000 };
afterEach(() => vi.unstubAllEnvs());
afterAll(() => rmSync(folder, { recursive: true, force: true, maxRetries: 5 }));

function write(name: string, content: string): string {
  const path = join(folder, name);
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, content, { mode: 0o755 });
  return path;
}

test('tests are counted in coloured output', () => {
  expect(readTestCounts('Tests \x1b[32m3 passed\x1b[39m | \x1b[33m2 skipped\x1b[39m')).toEqual({
    ran: 3,
    skipped: 2,
  });
});

test.runIf(hasSandbox)('the setup runs again only if its inputs change', async () => {
  const repository = createRepository(folder, { 'packages.txt': 'one', 'code.txt': 'a' });
  const sandbox = await openSandbox({});
  const setup =
    'git describe --always --dirty && mkdir out && cat packages.txt /proc/sys/kernel/random/uuid > out/id';
  function setUp(): Promise<string> {
    const commit = runGit(repository, 'rev-parse', 'HEAD');
    return withWorkingCopy(repository, commit, limits.signal, async (copy) => {
      await testCommit(copy, commit, { ...limits, sandbox, setup, test: 'true', base: commit });
      return readFileSync(join(copy.path, 'out/id'), 'utf8');
    });
  }
  const first = await setUp();
  expect(await setUp()).toBe(first);
  commitFiles(repository, 'Edit', { 'code.txt': 'b' });
  const probe = write('probe', 'x');
  utimesSync(probe, 1, 1);
  readFileSync(probe);
  // On a file system without access times, every file is an input.
  expect((await setUp()) === first).toBe(statSync(probe).atimeMs > 1_000);
  commitFiles(repository, 'Upgrade', { 'packages.txt': 'two' });
  expect(await setUp()).toMatch(/^two/);
});

test.runIf(hasSandbox)(
  'toolchains in the home folder run in the sandbox, without their secrets',
  async () => {
    const real = write('.pyenv/versions/3/bin/python3', '#!/bin/sh\necho pyenv');
    const programs = [
      write('.pyenv/shims/python3', `#!/bin/sh\nexec ${real}`),
      write('.cargo/bin/cargo', '#!/bin/sh\ncat $RUSTUP_HOME/name'),
    ];
    write('.rustup/name', 'rustup');
    const secret = write('.cargo/credentials.toml', 'secret');
    vi.stubEnv('HOME', folder).stubEnv('RUSTUP_HOME', undefined);
    vi.stubEnv('PATH', [...programs.map(dirname), process.env.PATH].join(':'));
    const sandbox = await openSandbox({});
    const { log } = await runShell(`python3; cargo; cat ${secret} 2> /dev/null`, {
      ...limits,
      sandbox,
      cwd: createRepository(folder),
    });
    expect([log, sandbox!.toolchains]).toEqual(['pyenv\nrustup', expect.arrayContaining(programs)]);
  },
);

test.runIf(isLong)(
  'the lead gets the setup, a missing program or guard is reported, and "down" stops the node',
  async () => {
    const tasks = [{ id: 'a', text: 'a', files: [], check: 'true' }];
    const model = await startPlayedModel([
      { conversation: 'plan', calls: [['run', { command: 'cat made' }]] },
      { conversation: 'plan', turn: 1, calls: [['plan', { tasks }]] },
    ]);
    onTestFinished(model.stop);
    const agent = write(
      'coder.yaml',
      `can: Codes\nmodel: { url: "${model.url}", name: played, window: 99000, silence: 400 }\nworkspace: { sandbox: ${hasSandbox} }`,
    );
    vi.stubEnv('HOME', folder).stubEnv('AMPMESH_HOME', join(folder, 'home')).stubEnv('AMPMESH_PORT', '0');
    vi.stubEnv('AMPMESH_LISTEN', '/ip4/127.0.0.1/tcp/0').stubEnv('XDG_CONFIG_HOME', folder);
    const cwd = createRepository(folder);
    const run = (...words: string[]) => promisify(execFile)(ampmesh[0], [ampmesh[1], ...words], { cwd });
    const plan = (...words: string[]) => run('build', 'a', '--agent', agent, '--dry-run', ...words);
    try {
      expect((await plan('--test', 'true', '--setup', 'expr 4000 + 321 > made')).stdout).toContain(
        'go unnoticed',
      );
      expect(JSON.stringify(model.calls.at(-1)!.prompt.results)).toContain('4321');
      await expect(plan('--test', 'no-such-runner test')).rejects.toThrow('AMP-1502');
      expect(listLocalNodes()).toHaveLength(1);
      await run('down');
      expect(listLocalNodes()).toEqual([]);
    } finally {
      for (const { pid } of listLocalNodes()) process.kill(pid, 'SIGKILL');
    }
  },
);
