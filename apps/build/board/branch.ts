/**
 * A board's current commit and its history, stored in the mesh as git bundles. They are the checkpoint of the only task in
 * the queue `BOARD.branch`. The lease on that task admits one merge queue at a time, and fences every change of the commit.
 */
import { existsSync } from 'node:fs';
import { mkdir, rm, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import * as z from 'zod';
import { AmpError } from '../../../protocol/errors.ts';
import type { FileReference } from '../../../protocol/messages.ts';
import { upload } from '../../documents/files/attachments.ts';
import { saveFile } from '../../host/fetch-file.ts';
import { createTaskFolder } from '../../host/watchdog.ts';
import {
  appendLfsContent,
  commitPattern,
  createBundle,
  findGitFolder,
  findMissingContent,
  git,
  hasCommit,
  isPartialClone,
  readBundle,
} from '../git/index.ts';
import { Board, stages } from './board.ts';

export const commitSchema = z.string().regex(commitPattern);
const branchSchema = z.object({
  format: z.literal(1),
  /** One entry for each bundle, oldest first: the commit that it ends at, and the number of landings in it. */
  links: z.array(z.object({ commit: commitSchema, count: z.int() })).min(1),
  /** Hand-ins that are in the branch, but whose tasks may not be closed yet. */
  unclosed: z.array(z.object({ id: z.string(), handedIn: commitSchema, commit: commitSchema })),
  /** The branch has code that was written in a sandbox. */
  needsSandbox: z.boolean().optional(),
});

export interface Branch extends z.infer<typeof branchSchema> {
  readonly commit: string;
  readonly bundles: readonly FileReference[];
  /** The name of the merge queue that is running, if any. */
  readonly mergeQueue?: string | undefined;
}

export const branchTaskId = 'branch';

/** Larger bundles stay separate, because with LFS content their sum could exceed a node's limit for one file. */
const mergedBytesMax = 2 ** 28;
/** Ends the name of a bundle that has Git LFS content. */
const lfsSuffix = '.lfs.bundle';

/** Spares a claim the git processes while the board has not moved. */
const lastFetched = new WeakMap<Board, string>();
const branchQueues = new WeakMap<Board, Board>();

/** The name of the board's commit in git commands: `ampmesh/board`, followed by the id of a build. */
export function refOfBoard({ name }: Pick<Board, 'name'>): string {
  return `ampmesh/${name.replace(/-\w+/, '')}`;
}

export function branchQueueOf(board: Board): Board {
  if (!branchQueues.has(board)) branchQueues.set(board, new Board(`${board.name}.branch`, board.connection));
  return branchQueues.get(board)!;
}

/** Returns `undefined` until a first task was added. @throws AmpError AMP-1007 for a record of another format */
export async function findBranch(board: Board): Promise<Branch | undefined> {
  const queue = branchQueueOf(board);
  const task = await queue.find(branchTaskId);
  if (task === undefined) return undefined;
  const payload = task.saved ?? task.input;
  const state = branchSchema.safeParse(await (await queue.link()).unpack(payload)).data;
  if (state === undefined || payload.files?.length !== state.links.length) {
    throw new AmpError(
      'AMP-1007',
      `The queue ${queue.name} holds no branch in a format that this release reads.`,
    );
  }
  return {
    ...state,
    commit: state.links.at(-1)!.commit,
    bundles: payload.files,
    mergeQueue: task.lease?.name,
  };
}

/** @throws AmpError AMP-2002 for a board that does not exist */
export async function readBranch(board: Board): Promise<Branch> {
  const branch = await findBranch(board);
  if (branch !== undefined) return branch;
  throw new AmpError(
    'AMP-2002',
    `The board ${board.name} has no commit. To create the board, run "ampmesh task add" in its repository.`,
  );
}

/** Starts the board at the repository's HEAD, unless it exists. Of two callers at once, the first wins. */
export async function ensureBranch(board: Board, repository: string, start = 'HEAD'): Promise<Branch> {
  const known = await findBranch(board);
  if (known !== undefined) return known;
  const commit = await git(repository, ['rev-parse', '--verify', start]);
  const value = { format: 1, links: [{ commit, count: 0 }], unclosed: [] };
  const files = [await uploadBundle(board, repository, commit)];
  const tasks = [{ id: branchTaskId, stage: stages.land, tries: 100, value, files }];
  await (await branchQueueOf(board).link()).call('add', { tasks });
  return readBranch(board);
}

/**
 * The branch with `commit` at its end, not stored yet. Bundles of equal size are merged like the digits of a binary
 * counter, so n landings need about log n bundles.
 */
export async function extendBranch(
  board: Board,
  branch: Branch,
  repository: string,
  commit: string,
  lfsStores: readonly string[],
): Promise<Branch> {
  const links = [...branch.links];
  let count = 1;
  let bytes = 0;
  while (links.length > 1 && links.at(-1)!.count <= count) {
    bytes += branch.bundles[links.length - 1]!.bytes;
    if (bytes > mergedBytesMax) break;
    count += links.pop()!.count;
  }
  const base = links.at(-1)!.commit;
  // The bundles that are replaced may hold the only copy of LFS content, for example after `git lfs prune`.
  for (const [at, file] of branch.bundles.entries()) {
    if (
      at >= links.length &&
      file.name?.endsWith(lfsSuffix) &&
      (await findMissingContent({ repository, base, commit, lfsStores }))
    ) {
      await downloadBundle(board, repository, { file, commit: branch.links[at]!.commit, isStrict: true });
    }
  }
  const bundle = await uploadBundle(board, repository, commit, base, lfsStores);
  const bundles = [...branch.bundles.slice(0, links.length), bundle];
  return { ...branch, commit, links: [...links, { commit, count }], bundles };
}

/** Gives a repository the objects of the branch that it lacks, and points `ampmesh/board` at its commit. */
export async function fetchBranch(
  board: Board,
  { links, bundles, commit }: Branch,
  repository: string,
): Promise<void> {
  if (lastFetched.get(board) === `${commit} ${repository}`) return;
  let missingFrom = links.length;
  while (missingFrom > 0 && !(await hasCommit(repository, links[missingFrom - 1]!.commit))) missingFrom -= 1;
  const isPartial = await isPartialClone(repository);
  for (const [at, file] of bundles.entries()) {
    const download = () =>
      downloadBundle(board, repository, { file, commit: links[at]!.commit, isStrict: at > 0 });
    if (isPartial || file.name?.endsWith(lfsSuffix)) {
      // Here a repository can have a commit without its files, so an empty file records each bundle that was read.
      const folder = join(await findGitFolder(repository), 'ampmesh-bundles');
      if (at < missingFrom && existsSync(join(folder, file.sha256))) continue;
      await download();
      await mkdir(folder, { recursive: true });
      await writeFile(join(folder, file.sha256), '');
    } else if (at >= missingFrom) await download();
  }
  await git(repository, ['update-ref', `refs/${refOfBoard(board)}`, commit]);
  lastFetched.set(board, `${commit} ${repository}`);
}

/** With `base`, the bundle includes the new LFS content from `lfsStores`. Older content stays on the LFS server. */
export function uploadBundle(
  board: Board,
  repository: string,
  tip: string,
  base?: string,
  lfsStores: readonly string[] = [],
): Promise<FileReference> {
  return withTemporaryFile(async (path) => {
    await createBundle(repository, path, tip, base);
    const hasLfs =
      base !== undefined && (await appendLfsContent(path, { repository, base, commit: tip, lfsStores }));
    const file = {
      path,
      name: `${tip.slice(0, 12)}${hasLfs ? lfsSuffix : '.bundle'}`,
      bytes: (await stat(path)).size,
    };
    return upload(await board.connection.agent(), file);
  });
}

export function downloadBundle(
  board: Board,
  repository: string,
  {
    file,
    commit,
    isStrict,
  }: { readonly file: Pick<FileReference, 'sha256'>; readonly commit: string; readonly isStrict: boolean },
): Promise<void> {
  return withTemporaryFile(async (path) => {
    const agent = await board.connection.agent();
    await saveFile(agent, { sha256: file.sha256, from: agent.did }, path);
    await readBundle(repository, path, commit, isStrict);
  });
}

async function withTemporaryFile<Result>(use: (path: string) => Promise<Result>): Promise<Result> {
  const folder = createTaskFolder();
  return use(join(folder, 'file.bundle')).finally(() => rm(folder, { recursive: true, force: true }));
}
