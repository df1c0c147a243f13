/** The board and its merge queue on a real node with real git, with attention to unusual repositories and hand-ins. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { readBranch, uploadBundle } from '../../../apps/build/board/branch.ts';
import { findBoard, openBoardSession, showBoardTask } from '../../../apps/build/board/index.ts';
import { openLocalBranch } from '../../../apps/build/board/local-branch.ts';
import { type MergeQueueEvent, runMergeQueue } from '../../../apps/build/board/merge-queue.ts';
import { readSavedWork, saveWork } from '../../../apps/build/board/saved-work.ts';
import { TaskLease } from '../../../apps/build/board/task-lease.ts';
import { nodesInProcess } from '../../harness/nodes.ts';
import { cloneRepository, commitFiles, createRepository, runGit } from './repositories.ts';

const mesh = nodesInProcess();
beforeAll(async () => {
  vi.stubEnv('GIT_CONFIG_GLOBAL', join(mesh.folder, 'no-config'));
  await mesh.start();
});
afterAll(() => mesh.stop());

async function openSession(folder: string) {
  const agent = await mesh.attach(0, 'coder');
  return openBoardSession(folder, { agent: async () => agent }, (problem) =>
    expect.unreachable(String(problem)),
  );
}

/** The user's repository, where the merge queue runs, and a coding agent in a clone. */
async function openScene(...ids: string[]) {
  const home = createRepository(mesh.folder);
  const clone = cloneRepository(home);
  const user = await openSession(home);
  const coder = await openSession(clone);
  await user.add(ids.map((id) => ({ id, text: `Do ${id}` })));
  return {
    home,
    clone,
    user,
    coder,
    async start(id: string) {
      const task = (await coder.take({ id }))!;
      runGit(clone, 'switch', '--quiet', '--detach', task.base);
      return task;
    },
    async land(test = 'test ! -e broken', allowsFailingBase = false) {
      const events: MergeQueueEvent[] = [];
      const localBranch = await openLocalBranch(home, 'integration');
      const init = {
        test,
        allowsFailingBase,
        localBranch,
        repository: home,
        timeoutMs: 30_000,
        isOnce: true,
        signal: new AbortController().signal,
      };
      await runMergeQueue(user.board, { ...init, onEvent: (event) => events.push(event) });
      return events
        .map((event) =>
          event.type === 'notice'
            ? event.text
            : `${event.id} ${event.type === 'landed' ? 'landed' : event.reason}`,
        )
        .join('\n');
    },
  };
}

test('commits land with their messages and authors, and the working tree and hooks of the user stay untouched', async () => {
  const { home, clone, coder, start, land } = await openScene('one', 'two');
  writeFileSync(join(home, 'a.txt'), 'uncommitted\n');
  for (const hook of ['reference-transaction', 'post-checkout', 'pre-rebase']) {
    writeFileSync(join(home, '.git/hooks', hook), `#!/bin/sh\ntouch "${home}/hook-ran"\n`, { mode: 0o755 });
  }
  const odd = '-- ü "q" $(x)\n*.bin';
  await start('one');
  commitFiles(clone, 'One', { [odd]: Buffer.from([0, 255, 10]) });
  await coder.handIn('one', {});
  await start('two');
  commitFiles(clone, 'Two\n\n# not a comment\n', { 'b.txt': 'b\n' });
  await coder.handIn('two', {});
  expect((await coder.list()).tasks.map(({ state }) => state)).toEqual(['held', 'held']);
  expect(await land()).toContain('one landed\ntwo landed');
  expect(runGit(home, 'log', '--format=%an: %B', 'main..integration')).toMatch(
    /^Ada: Two\n\n# not a comment\n+Ada: One$/,
  );
  expect(runGit(home, 'cat-file', '-s', `integration:${odd}`)).toBe('3');
  expect(runGit(home, 'status', '--short', '--branch')).toBe('## main\n M a.txt');
  expect(existsSync(join(home, 'hook-ran'))).toBe(false);
});

test('a conflict or any failing commit reopens the task with its commits and the log, and a merge keeps its resolution', async () => {
  const { home, clone, user, coder, start, land } = await openScene('first', 'rival', 'flawed');
  const commits: Record<string, string> = {};
  for (const id of ['first', 'rival', 'flawed']) {
    await start(id);
    commits[id] = commitFiles(clone, id, id === 'flawed' ? { broken: '' } : { 'a.txt': `${id}\n` });
    if (id === 'flawed') {
      commits[id] = runGit(clone, 'rm', '-q', 'broken') || commitFiles(clone, 'Repair', { c: '' });
    }
    await coder.handIn(id, {});
  }
  expect(await land('echo checking; test ! -e broken')).toMatch(
    /first landed\nrival it conflicts .* a.txt\nflawed .* at the commit "flawed"/,
  );
  const flawed = await user.take({ id: 'flawed' });
  expect(flawed).toMatchObject({ commit: commits.flawed, rejection: expect.stringContaining('checking') });
  expect(runGit(home, 'log', '-1', '--format=%s', flawed!.commit!)).toBe('Repair');
  const rival = await start('rival');
  expect(() => runGit(clone, 'merge', rival.commit!)).toThrow();
  commitFiles(clone, 'Resolve', { 'a.txt': 'both\n' });
  runGit(home, 'switch', '--quiet', '--detach', flawed!.base);
  commitFiles(home, 'Fixed', { c: '' });
  await user.handIn('flawed', {});
  expect(await land()).toContain('flawed landed');
  await coder.handIn('rival', {});
  expect(await land()).toContain('rival landed');
  expect(runGit(home, 'show', 'integration:a.txt')).toBe('both');
});

test('tests that fail before any task stop the merge queue and leave the task handed in', async () => {
  const { clone, coder, start, land } = await openScene('fix', 'twin');
  for (const id of ['fix', 'twin']) {
    await start(id);
    commitFiles(clone, id, { fixed: '' });
    await coder.handIn(id, {});
  }
  await expect(land('test -e fixed')).rejects.toThrow('--allow-failing-base');
  expect(await land('test -e fixed', true)).toMatch(
    /fix landed\ntwin the board already has all of its changes/,
  );
});

test('a checked-out integration branch is not moved, and commits of the user on it join the board', async () => {
  const { home, clone, coder, start, land } = await openScene('one', 'two');
  runGit(home, 'switch', '--quiet', '--create', 'integration');
  const own = commitFiles(home, 'Mine', { 'mine.txt': '' });
  await start('one');
  commitFiles(clone, 'One', { 'b.txt': '' });
  await coder.handIn('one', {});
  expect(await land()).toContain('git merge --ff-only ampmesh/board');
  expect([runGit(home, 'rev-parse', 'HEAD'), runGit(home, 'status', '--short')]).toEqual([own, '']);
  runGit(home, 'merge', '--ff-only', 'ampmesh/board');
  expect((await start('two')).base).toBe(runGit(home, 'rev-parse', 'HEAD'));
  expect(existsSync(join(clone, 'mine.txt'))).toBe(true);
});

test('a hand-in that is no bundle, is unrelated or writes into .git is reopened, and the next one lands', async () => {
  const { home, clone, coder, start, land } = await openScene('junk', 'foreign', 'hostile', 'empty', 'good');
  const { board } = coder;
  const foreign = createRepository(mesh.folder);
  const base = runGit(clone, 'rev-parse', 'HEAD');
  const entry = Buffer.concat([
    Buffer.from('40000 .git\0'),
    Buffer.from(runGit(clone, 'rev-parse', 'HEAD^{tree}'), 'hex'),
  ]);
  writeFileSync(join(mesh.folder, 'tree'), entry);
  const tree = runGit(clone, 'hash-object', '-w', '-t', 'tree', '--literally', join(mesh.folder, 'tree'));
  const hostile = runGit(clone, 'commit-tree', tree, '-p', base, '-m', 'Hostile');
  const other = runGit(foreign, 'rev-parse', 'HEAD');
  const junk = await (await board.connection.agent()).blobs.put(
    'x',
    'text/plain',
    Buffer.from(`gitdir: ${foreign}/.git\n`),
  );
  for (const [id, commit, file] of [
    ['junk', other, junk],
    ['foreign', other, await uploadBundle(board, foreign, other)],
    ['hostile', hostile, await uploadBundle(board, clone, hostile, base)],
    ['empty', '--upload-pack=x', junk],
  ] as const) {
    const lease = (await TaskLease.claim(board, { id, stage: 'work' }))!;
    await lease.checkpoint({ commit }, [file]);
    await lease.end('release', { stage: 'land' });
  }
  await start('good');
  await expect(coder.handIn('good', {})).rejects.toThrow('no commit that the board lacks');
  commitFiles(clone, 'Good', { 'b.txt': '' });
  await coder.handIn('good', {});
  expect(await land()).toMatch(
    /junk git cannot .*\nforeign .*another repository\nhostile git cannot .*\nempty .*without commits\ngood landed/,
  );
  expect(runGit(home, 'log', '--format=%s', 'main..integration')).toBe('Good');
  expect(await coder.take({ id: 'junk', waitMs: 10_000 })).toMatchObject({ commit: undefined });
});

test('a merge queue that dies between storing the commit and closing the task does not land it twice', async () => {
  const { home, clone, user, coder, start, land } = await openScene('one');
  await start('one');
  const commit = commitFiles(clone, 'One', { 'a.txt': 'one\n' });
  await coder.handIn('one', {});
  runGit(home, 'switch', '--quiet', '--create', 'integration');
  commitFiles(home, 'Mine', { 'mine.txt': '' });
  runGit(home, 'switch', '--quiet', 'main');
  const dying = vi.spyOn(TaskLease.prototype, 'end').mockRejectedValueOnce(new Error('killed'));
  await expect(land()).rejects.toThrow('killed');
  dying.mockRestore();
  const stored = await readBranch(user.board);
  expect(stored.unclosed).toMatchObject([{ id: 'one', handedIn: commit }]);
  expect((await showBoardTask(user.board, 'one')).state).toBe('held');
  expect(await land()).toContain('one landed');
  expect(await showBoardTask(user.board, 'one')).toMatchObject({ state: 'landed', commit: stored.commit });
  expect(runGit(home, 'log', '--format=%s', 'main..integration')).toBe('One\nMine');
});

test('paths and dependencies hold a task back until the other one has landed, and traces steer the next claim', async () => {
  const { clone, user, coder, start, land } = await openScene();
  await user.add([
    { id: 'a', text: 'A', paths: ['./src/'] },
    { id: 'b', text: 'B', paths: ['src\\*.js'] },
    { id: 'c', text: 'C', paths: ['docs'], after: ['a'] },
  ]);
  await start('a');
  commitFiles(clone, 'A', { 'src/x.js': '' });
  await expect(coder.handIn('a', { fencing: 7 })).rejects.toMatchObject({ code: 'AMP-2008' });
  await expect(user.handIn('a', {})).rejects.toMatchObject({ code: 'AMP-2008' });
  await coder.handIn('a', { fencing: 1 });
  expect(await user.take({})).toBeUndefined();
  expect((await user.list()).tasks.map(({ reason }) => reason).slice(1)).toEqual([
    'src is reserved by a',
    'after a',
  ]);
  await land();
  expect(await user.take({})).toMatchObject({ id: 'c', recentlyEdited: [] });
  expect(await user.take({})).toMatchObject({ id: 'b', recentlyEdited: ['src/x.js'] });
  await user.giveBack('b', { question: 'Which currency?' });
  expect(await coder.take({})).toBeUndefined();
  await coder.note('b', 'Euro');
  expect((await coder.take({}))!.notes.map(({ text }) => text)).toEqual(['Which currency?', 'Euro']);
});

test('bad input is refused before anything is added or tested', async () => {
  const { home, user, land } = await openScene();
  for (const wrong of [{ paths: ['../x'] }, { paths: ['/etc'] }, { after: ['unknown'] }, { id: 'fine' }]) {
    await expect(
      user.add([
        { id: 'fine', text: 'Fine' },
        { text: 'Wrong', ...wrong },
      ]),
    ).rejects.toMatchObject({ code: 'AMP-1502' });
  }
  expect((await user.list()).tasks).toEqual([]);
  await expect(land('no-such-program')).rejects.toThrow('exit code 127');
  commitFiles(home, 'Second', { b: readFileSync(join(home, 'a.txt')) });
  await expect(findBoard(cloneRepository(home, '--depth=1'))).rejects.toThrow('--unshallow');
  await expect(findBoard(mesh.folder)).rejects.toMatchObject({ code: 'AMP-1502' });
});

test('sandboxed work still needs a sandbox after a rejection and an unsandboxed hand-in', async () => {
  const { clone, coder, start, land } = await openScene('one');
  const { board } = coder;
  const { base } = await start('one');
  await coder.giveBack('one', {});
  const commit = commitFiles(clone, 'Break', { broken: '' });
  const lease = (await TaskLease.claim(board, { id: 'one', stage: 'work' }))!;
  await saveWork(board, lease, { repository: clone, base, commit, lfsStores: [], workTree: clone }, true);
  await lease.end('release', { stage: 'land' });
  expect(await land()).toContain('exit code 1');
  expect(await readSavedWork(board, await board.call('show', { id: 'one' }))).toMatchObject({
    needsSandbox: true,
  });
  await start('one');
  commitFiles(clone, 'Repair', { fixed: '' });
  await coder.handIn('one', {});
  expect(await land()).toContain('one landed');
  expect(await readBranch(board)).toMatchObject({ needsSandbox: true });
});
