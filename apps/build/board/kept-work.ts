/** Keeps work that a worker cannot hand in. A task's own folder is removed when the task or the worker ends. */
import { cp, mkdir, mkdtemp, rename, rm } from 'node:fs/promises';
import { hostname } from 'node:os';
import { join, resolve } from 'node:path';
import { homeFolder } from '../../../node/internal.ts';
import { tryGit } from '../git/index.ts';

/** Moves `folder` to `$AMPMESH_HOME/kept-work`, and returns its place in words. */
export async function keepFolder(folder: string, taskId: string): Promise<string> {
  // A working copy borrows its history from a temporary repository.
  if ((await tryGit(folder, ['--git-dir=.git', 'repack', '-a', '-d', '--quiet'])) !== undefined) {
    for (const name of ['objects/info/alternates', 'ampmesh-worker']) {
      await rm(join(folder, '.git', name), { force: true });
    }
  }
  const parent = resolve(homeFolder('kept-work'));
  await mkdir(parent, { recursive: true, mode: 0o700 });
  const path = await mkdtemp(join(parent, `${taskId.replaceAll(/\W/g, '-')}-`));
  // Renaming fails across file systems.
  await rename(folder, path).catch(() => cp(folder, path, { recursive: true, verbatimSymlinks: true }));
  return `${path} on ${hostname()}`;
}
