/** Work that git keeps outside a commit, and unusual git settings, with a worker and a merge queue on a real node. */
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { serveBoard } from '../../../apps/build/board/board-worker.ts';
import { uploadBundle } from '../../../apps/build/board/branch.ts';
import { findBoard, openBoardSession } from '../../../apps/build/board/index.ts';
import { openLocalBranch } from '../../../apps/build/board/local-branch.ts';
import { runMergeQueue } from '../../../apps/build/board/merge-queue.ts';
import { TaskLease } from '../../../apps/build/board/task-lease.ts';
import { ampmesh, useIntegrationMesh } from '../../harness/integration-mesh.ts';
import { cloneRepository, createRepository, runGit } from './repositories.ts';

const { mesh, envFor } = useIntegrationMesh();
const signal = new AbortController().signal;
const exec = promisify(execFile);
const sh = async (cwd: string, script: string) => (await exec('sh', ['-ec', script], { cwd })).stdout.trim();
const commit = (message: string) => `git add -A; git commit -qm "${message}"`;
const trackLfs = `git lfs install --local; git lfs track "*.bin"`;

function useGitConfig(more = ''): void {
  const file = join(mesh.folder, 'gitconfig');
  writeFileSync(file, `[user]\nname=Ada\nemail=ada@example.org\n[protocol "file"]\nallow=always\n${more}`);
  vi.stubEnv('GIT_CONFIG_GLOBAL', file);
}

beforeAll(async () => {
  useGitConfig();
  vi.stubEnv('GIT_CONFIG_NOSYSTEM', '1');
  vi.stubEnv('AMPMESH_HOME', join(mesh.folder, 'home'));
  await mesh.start();
});

async function openScene(home: string, ...ids: string[]) {
  const agent = await mesh.attach(0, 'coder');
  const session = await openBoardSession(home, { agent: async () => agent }, () => undefined);
  await session.add(ids.map((id) => ({ id, text: `Do ${id}` })));
  return {
    session,
    /** Runs a worker in `folder` for one task, with a shell script as its agent. Returns the worker's log. */
    async work(script: string, { setup = undefined as string | undefined, folder = home } = {}) {
      const drain = new AbortController();
      const lines = [] as string[];
      const before = process.cwd();
      process.chdir(folder);
      await serveBoard(session.board, {
        setup,
        signal,
        name: 'worker',
        concurrency: 1,
        timeoutMs: 60_000,
        drain: drain.signal,
        work: ({ cwd }) => sh(cwd, script),
        note(line) {
          lines.push(line);
          drain.abort();
        },
      }).finally(() => process.chdir(before));
      return lines.join('\n');
    },
    async land(test = 'true', { setup = undefined as string | undefined, repository = home } = {}) {
      const lines: string[] = [];
      await runMergeQueue(session.board, {
        test,
        setup,
        repository,
        signal,
        timeoutMs: 60_000,
        isOnce: true,
        localBranch: await openLocalBranch(repository, 'integration'),
        onEvent: (event) =>
          event.type !== 'notice' && lines.push(event.type === 'landed' ? 'landed' : event.reason),
      });
      return lines.join('\n');
    },
  };
}

const keptIn = (log: string) => /kept in (.+?) on /.exec(log)?.[1] ?? expect.unreachable(log);

/** A clone of a repository whose submodule `lib` has a relative URL. */
async function createSuperproject() {
  const library = createRepository(mesh.folder);
  const origin = createRepository(mesh.folder);
  await sh(origin, `git submodule -q add "../${library.split('/').at(-1)}" lib; ${commit('Add lib')}`);
  return { library, home: cloneRepository(origin) };
}

test('LFS content reaches the tests, later tasks on other machines, and the remote', async () => {
  await sh(mesh.folder, 'git lfs install --skip-repo');
  onTestFinished(() => useGitConfig());
  const home = createRepository(mesh.folder);
  const other = cloneRepository(home);
  const remote = mkdtempSync(join(mesh.folder, 'remote-'));
  await sh(home, `${trackLfs}; ${commit('Use LFS')}; git init -q --bare "${remote}"`);
  await sh(other, `git lfs install --local; git remote add server "file://${remote}"`);
  const { work, land } = await openScene(home, 'one', 'two');
  expect(await work(`echo one > a.bin; ${commit('One')}; echo two > b.bin`)).toContain('handed in');
  expect(await land('test ! -e a.bin || grep -qx one a.bin')).toBe('landed');
  expect(await work('cat a.bin b.bin > c.bin', { folder: other })).toContain('handed in');
  // The next landing replaces the first bundle, which now holds the only copy.
  rmSync(join(home, '.git/lfs'), { recursive: true });
  expect(await land()).toBe('landed');
  await (await openScene(other)).session.list();
  await sh(other, 'git switch -qc result ampmesh/board; git push -q server result');
  expect(await sh(other, 'git show HEAD:c.bin')).toContain('oid sha256:');
  expect(await sh(other, 'cat a.bin c.bin')).toBe('one\none\ntwo');
  expect(await sh(remote, 'find lfs/objects -type f | wc -l')).toBe('3');
});

test('commits that lack LFS content or the files of a nested repository are neither handed in nor landed', async () => {
  const home = createRepository(mesh.folder);
  const { session, land } = await openScene(home, 'lfs', 'nested');
  for (const [id, script, reason] of [
    ['lfs', `${trackLfs}; echo x > a.bin; ${commit('LFS')}; rm -r .git/lfs`, 'LFS content of a.bin'],
    ['nested', `git init -q app; (cd app; echo x > x; ${commit('X')}); ${commit('App')}`, 'app is a git'],
  ] as const) {
    const { base } = (await session.take({ id }))!;
    await sh(home, `git switch -qf --detach ${base}; ${script}`);
    await expect(session.handIn(id, {})).rejects.toThrow(reason);
    await session.giveBack(id, {});
    // Clients of release 0.3.0 hand in without a check.
    const tip = runGit(home, 'rev-parse', 'HEAD');
    const lease = (await TaskLease.claim(session.board, { id, stage: 'work' }))!;
    await lease.checkpoint({ commit: tip }, [await uploadBundle(session.board, home, tip, base)]);
    await lease.end('release', { stage: 'land' });
    expect(await land()).toContain(reason);
  }
});

test('the files of nested repositories land, and their histories are kept', async () => {
  const home = createRepository(mesh.folder);
  const { work, land } = await openScene(home, 'one');
  const log = await work(`git init -q app; (cd app; echo x > x; ${commit('Inner')}); ${commit('Link')}
    git init -q app/deep; echo y > app/deep/y; git init -q fresh; echo z > fresh/z`);
  expect(await land()).toBe('landed');
  expect(runGit(home, 'diff', '--name-only', 'main', 'integration')).toBe('app/deep/y\napp/x\nfresh/z');
  expect(runGit(join(keptIn(log), 'app'), 'log', '--format=%s')).toBe('Inner');
});

test.each([
  ['an uncommitted edit', 'git submodule -q update --init; echo work > lib/new'],
  ['an unpushed commit', `git submodule -q update --init; (cd lib; echo work > new; ${commit('Work')})`],
  ['a file in its empty folder', 'echo work > lib/new'],
])('a submodule with %s blocks the task, and the working copy is kept', async (_name, script) => {
  const { library, home } = await createSuperproject();
  const { session, work } = await openScene(home, 'one');
  const log = await work(`git config submodule.lib.url "${library}"; echo b > b.txt; ${script}`);
  expect((await session.list()).tasks).toMatchObject([{ state: 'blocked' }]);
  expect(readFileSync(join(keptIn(log), 'lib/new'), 'utf8')).toBe('work\n');
  expect(existsSync(join(keptIn(log), '.git/objects/info/alternates'))).toBe(false);
  expect(runGit(keptIn(log), 'log', '-1', '--format=%s')).toBe('Add lib');
});

test('setup fetches a submodule with a relative URL, and an update to a pushed commit survives a rejection', async () => {
  const { library, home } = await createSuperproject();
  const newer = await sh(library, `echo new > new; ${commit('Newer')}; git rev-parse HEAD`);
  const { work, land } = await openScene(home, 'one');
  const setup = 'git submodule update --init && touch lib/built';
  expect(await work(`git -C lib checkout -q ${newer}; rm lib/built; touch broken`, { setup })).toContain(
    'handed in',
  );
  expect(await land('test ! -e broken', { setup })).toContain('exit code 1');
  expect(await work('rm broken', { setup })).toContain('handed in');
  expect(await land('test -e lib/a.txt', { setup })).toBe('landed');
  expect(runGit(home, 'rev-parse', 'integration:lib')).toBe(newer);
});

test('setup fetches LFS content that the clone lacks', async () => {
  const origin = createRepository(mesh.folder);
  await sh(origin, `${trackLfs}; echo old > old.bin; ${commit('Old')}`);
  const home = cloneRepository(origin);
  await sh(home, 'git lfs install --local');
  const { work, land } = await openScene(home, 'one');
  expect(await work('cp old.bin copy.txt', { setup: 'git lfs pull' })).toContain('handed in');
  expect(await land('grep -qx old old.bin', { setup: 'git lfs pull' })).toBe('landed');
  expect(runGit(home, 'diff', '--name-only', 'HEAD', 'integration')).toBe('copy.txt');
  expect(runGit(home, 'show', 'integration:copy.txt')).toBe('old');
});

test('an ignored file that the agent staged lands, and its other branch is kept', async () => {
  const home = createRepository(mesh.folder, { '.gitignore': '*.lock\n' });
  const { work, land } = await openScene(home, 'one');
  const log = await work(`git switch -qc idea; touch idea; ${commit('Idea')}; git switch -q task
    echo 1 > a.lock; git add -f a.lock`);
  expect(await land()).toBe('landed');
  expect(runGit(home, 'show', 'integration:a.lock')).toBe('1');
  expect(runGit(keptIn(log), 'log', '-1', '--format=%s', 'idea')).toBe('Idea');
});

test('an ignored build file of one commit does not let the next commit pass', async () => {
  const home = createRepository(mesh.folder, { '.gitignore': 'build/\n', 'src/greet.sh': 'echo hello\n' });
  const { work, land } = await openScene(home, 'one');
  await work(`touch README; ${commit('Readme')}; git mv src/greet.sh src/hello.sh; ${commit('Rename')}`);
  expect(await land('mkdir -p build && cp src/*.sh build && sh build/greet.sh')).toContain('"Rename"');
});

test('the worker and the merge queue see the tags of the clone', async () => {
  const home = createRepository(mesh.folder);
  const { work, land } = await openScene(home, 'one');
  runGit(home, 'tag', '-am', 'First', 'v1');
  expect(await work('git describe > version')).toContain('handed in');
  expect(await land('git describe | grep ^v1')).toBe('landed');
});

test('a worker runs under safe.bareRepository=explicit', async () => {
  useGitConfig('[safe]\nbareRepository=explicit\n');
  onTestFinished(() => useGitConfig());
  const { work, land } = await openScene(createRepository(mesh.folder), 'one');
  expect(await work('touch new', { folder: mesh.folder })).toContain('handed in');
  expect(await land()).toBe('landed');
});

test('a partial clone is told how to start a board, and gets its missing files from an existing one', async () => {
  const origin = createRepository(mesh.folder);
  await sh(origin, `git config uploadpack.allowFilter true; echo b > a.txt; ${commit('Second')}`);
  const home = cloneRepository(origin, '--filter=blob:none');
  const other = cloneRepository(origin, '--filter=tree:0', '--no-checkout');
  await expect(openScene(home, 'one')).rejects.toThrow('git fetch --refetch --no-filter');
  await sh(home, 'git fetch --refetch --no-filter');
  const { work, land } = await openScene(home, 'one');
  await work('echo c >> a.txt');
  expect(await land('grep b a.txt', { repository: other })).toBe('landed');
});

test("another user's repository is reported with the command that trusts it", async () => {
  const home = createRepository(mesh.folder);
  // Git's own switch for this case, because only root could change the owner.
  vi.stubEnv('GIT_TEST_ASSUME_DIFFERENT_OWNER', '1');
  onTestFinished(() => void vi.stubEnv('GIT_TEST_ASSUME_DIFFERENT_OWNER', undefined));
  await expect(findBoard(home)).rejects.toThrow('--add safe.directory');
});

test('task add --from adds only the open items of a Markdown file', async () => {
  const text = '# Plan\n\n<!-- note -->\n- [x] Done\n- [ ] Open\n\n```sh\nnpm test\n```\n';
  const cwd = createRepository(mesh.folder, { 'TODO.md': text });
  const args = [ampmesh[1], 'task', 'add', '--from', 'TODO.md'];
  const { stderr } = await exec(ampmesh[0], args, { cwd, env: envFor(mesh.nodes[0]!) });
  expect((await (await openScene(cwd)).session.list()).tasks).toMatchObject([{ title: 'Open' }]);
  expect(stderr).toContain('Skipped 2');
});

test('the commits of an agent that fails are kept, but an unchanged copy is not', async () => {
  const { work } = await openScene(createRepository(mesh.folder), 'one', 'two');
  expect(await work('exit 1')).not.toContain('kept in');
  const log = await work(`touch half; ${commit('Half')}; exit 1`);
  expect(log).toContain('failed');
  expect(runGit(keptIn(log), 'log', '-1', '--format=%s')).toBe('Half');
});

test.each(['throws', 'returns'])(
  'the changes of an agent that %s after losing its lease are kept',
  async (end) => {
    const { board } = (await openScene(createRepository(mesh.folder), 'one')).session;
    const drain = new AbortController();
    const lines = [] as string[];
    await serveBoard(board, {
      setup: undefined,
      signal,
      name: 'worker',
      concurrency: 1,
      timeoutMs: 60_000,
      drain: drain.signal,
      async work({ cwd, signal: lost }) {
        drain.abort();
        await sh(cwd, 'echo half > half');
        await Promise.all([
          once(lost, 'abort'),
          TaskLease.resume(board, await board.call('show', { id: 'one' })).releaseQuietly(),
        ]);
        if (end === 'throws') throw lost.reason;
        return 'Done';
      },
      note: (line) => lines.push(line),
    });
    expect(readFileSync(join(keptIn(lines.join('\n')), 'half'), 'utf8')).toBe('half\n');
  },
);
