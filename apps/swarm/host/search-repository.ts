/** A member's private repository for one search. Commits travel between members as git bundles. */
import { mkdtempSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { Agent } from '../../../client/connection/index.ts';
import { oneLine } from '../../../protocol/models/fence.ts';
import { Board } from '../../build/board/board.ts';
import { downloadBundle, uploadBundle } from '../../build/board/branch.ts';
import {
  createMirror,
  createWorkingCopy,
  findGitFolder,
  git,
  readIdentity,
  tryGit,
  type WorkingCopy,
} from '../../build/git/index.ts';
import { removeFolder } from '../../build/sandbox/index.ts';
import { createTaskFolder } from '../../host/watchdog.ts';
import type { Proposal } from '../client/index.ts';
import { type Revision, revisionSchema } from './repository-terms.ts';

export type SearchRepository = Awaited<ReturnType<typeof openSearchRepository>>;

/** Even as escaped JSON, it leaves room for the rest of an attempt. */
const diffBytesMax = 16_000;

/** @param clone the user's repository, which is only read */
export async function openSearchRepository(agent: Agent, base: string, clone?: string) {
  const path = await createMirror(createTaskFolder(), base);
  const board = new Board('swarm', { agent: async () => agent });
  const identity = await readIdentity(clone ?? path, 'ampmesh swarm');
  const fetched = new Set<string>();
  const copies = createTaskFolder();
  const idle: WorkingCopy[] = [];
  if (clone !== undefined) {
    writeFileSync(join(path, '.git/objects/info/alternates'), join(await findGitFolder(clone), 'objects'));
  }

  const download = ({ commit, bundle: sha256 }: Revision, target = path) =>
    downloadBundle(board, target, { file: { sha256 }, commit, isStrict: commit !== base });

  async function upload(commit: string, source = path): Promise<Revision> {
    return {
      commit,
      bundle: (await uploadBundle(board, source, commit, commit === base ? undefined : base)).sha256,
    };
  }

  async function fetch(candidate: unknown): Promise<void> {
    const revision = revisionSchema.parse(candidate);
    const key = `${revision.commit} ${revision.bundle}`;
    if (fetched.has(key) || (clone !== undefined && revision.commit === base)) return;
    await download(revision);
    fetched.add(key);
  }

  /** Commits `tree`, which `source` has, and offers the commit to the mesh. */
  async function propose(
    source: string,
    tree: string,
    parents: readonly string[],
    message: string,
  ): Promise<Proposal<Revision>> {
    const patch = await git(source, ['diff-tree', '--patch', parents[0]!, tree, '--']);
    if (patch === '') return { failure: 'No file was changed.' };
    const commit = await git(source, ['commit-tree', tree, ...parents.flatMap((parent) => ['-p', parent])], {
      env: identity,
      input: `${oneLine(message, 200)}\n`,
    });
    let diff = patch.slice(0, diffBytesMax);
    while (Buffer.byteLength(JSON.stringify(diff)) > diffBytesMax) diff = diff.slice(0, diff.length * 0.9);
    return {
      candidate: await upload(commit, source),
      diff: diff === patch ? diff : `${diff.toWellFormed()}\n[the rest is cut]`,
    };
  }

  /** A new copy takes a dozen git processes, and resetting a used one takes one. */
  async function checkOut(commit: string): Promise<WorkingCopy> {
    const used = idle.pop();
    if (used !== undefined) {
      const [reset] = await Promise.allSettled([used.resetTo(commit)]);
      if (reset.status === 'fulfilled') return { ...used, base: commit };
      await release(used, false);
    }
    const folder = mkdtempSync(join(copies, 'copy-'));
    const copy = await createWorkingCopy({ source: path, clone, commit, folder, identity });
    await copy.checkOutLfs();
    return copy;
  }

  /** @param isReusable false if a program could have changed its `.git` folder */
  async function release(copy: WorkingCopy, isReusable: boolean): Promise<void> {
    if (isReusable) idle.push(copy);
    else await removeFolder(dirname(copy.path));
  }

  return {
    path,
    fetch,
    download,
    upload,
    propose,
    checkOut,
    release,
    async merge(best: Revision, other: Revision): Promise<Proposal<Revision> | undefined> {
      await fetch(best);
      const copy = await checkOut(best.commit);
      try {
        if (
          (await tryGit(copy.path, ['merge', '--no-ff', '--no-commit', other.commit], { env: identity })) ===
          undefined
        ) {
          return undefined;
        }
        const merged = await propose(
          copy.path,
          await copy.run(['write-tree']),
          [best.commit, other.commit],
          'Merge two improvements',
        );
        return merged.candidate && merged;
      } finally {
        await release(copy, true);
      }
    },
    async close(): Promise<void> {
      for (const folder of [copies, path]) await removeFolder(folder);
    },
  };
}
