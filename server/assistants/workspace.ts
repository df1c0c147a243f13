/** The folder in which an assistant works. */
import { existsSync, realpathSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { findBoard } from '../../apps/build/board/index.ts';
import { tryGit } from '../../apps/build/git/index.ts';
import { nameInside } from '../../apps/masking/exclusions.ts';
import { listEnclosing, openExit, type Receivers } from '../../apps/masking/exit.ts';
import { reasonOf } from '../../client/connection/index.ts';

export interface Workspace {
  readonly root: string;
  /** The name of the repository's task board, which all its clones share. */
  readonly repository?: string;
  /** Why the folder has no such name. */
  readonly problem?: string;
}

export async function findWorkspace(folder: string): Promise<Workspace> {
  try {
    const { repository, name } = await findBoard(folder);
    return { root: realpathSync(repository), repository: name };
  } catch (error) {
    return { root: followLinks(resolve(folder)), problem: reasonOf(error) };
  }
}

/** The path from the root, or `undefined` if it leads outside. The file need not exist. */
export function toInnerPath({ root }: Workspace, path: string, from = root): string | undefined {
  return nameInside(root, followLinks(resolve(from, path))) || undefined;
}

/** Why the receivers may learn nothing about this file, or without one about the workspace. */
export function findWithholding(
  { root }: Workspace,
  file?: string,
  receivers: Receivers = 'mesh',
): string | undefined {
  const exit = openExit(receivers, { root, isCode: true });
  const verdicts = listEnclosing(join(root, file ?? '')).map((path, at) =>
    exit.check(path, file === undefined || at > 0),
  );
  const verdict = verdicts.find((verdict) => verdict !== undefined && verdict.rule !== 'hidden');
  return verdict && `${file ?? 'the project'} ${verdict.reason}`;
}

/** Such as `shop, branch refunds`. */
export async function describePlace(workspace: Workspace): Promise<string | undefined> {
  const { root, repository } = workspace;
  if (repository === undefined || findWithholding(workspace) !== undefined) return undefined;
  const branch = await tryGit(root, ['branch', '--show-current']);
  return branch ? `${basename(root)}, branch ${branch}` : basename(root);
}

function followLinks(path: string): string {
  if (existsSync(path)) return realpathSync(path);
  return dirname(path) === path ? path : join(followLinks(dirname(path)), basename(path));
}
