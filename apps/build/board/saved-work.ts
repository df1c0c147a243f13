/** The commits that are stored with a task, as its checkpoint. They survive reopening, so no work is lost. */
import * as z from 'zod';
import type { FileReference } from '../../../protocol/messages.ts';
import type { TaskShown } from '../../../protocol/queue/task-record.ts';
import { type CommitRange, checkObjects, findMissingContent, GitError } from '../git/index.ts';
import type { Board } from './board.ts';
import { commitSchema, uploadBundle } from './branch.ts';
import type { TaskLease } from './task-lease.ts';

const savedSchema = z.object({
  commit: commitSchema,
  /** Why the merge queue reopened the task, with the end of its log. */
  rejection: z.string().optional(),
  /** The code was written in a sandbox, and nobody has agreed to run it outside a sandbox. */
  needsSandbox: z.boolean().optional(),
});

export interface SavedWork extends z.infer<typeof savedSchema> {
  readonly file: FileReference;
}

/** Returns `undefined` if the task has no valid checkpoint. */
export async function readSavedWork(board: Board, { saved }: TaskShown): Promise<SavedWork | undefined> {
  const file = saved?.files?.[0];
  if (saved === undefined || file === undefined) return undefined;
  const work = savedSchema.safeParse(await (await board.link()).unpack(saved)).data;
  return work && { ...work, file };
}

/**
 * Stores the commits from `base`, a commit of the board, to `commit`, with their Git LFS content.
 * @throws GitError if they refer to work that the board cannot carry
 */
export async function saveWork(
  board: Board,
  lease: TaskLease,
  range: CommitRange,
  needsSandbox?: boolean,
): Promise<void> {
  const { repository, base, commit, lfsStores } = range;
  await checkObjects(repository, [commit, `^${base}`]);
  const missing = await findMissingContent(range);
  if (missing !== undefined) throw new GitError(`Nothing was handed in: ${missing}.`);
  // The commits may continue those of a sandboxed worker, even without sharing their history.
  const earlier = await readSavedWork(board, await board.call('show', { id: lease.id }));
  await lease.checkpoint({ commit, needsSandbox: needsSandbox || earlier?.needsSandbox }, [
    await uploadBundle(board, repository, commit, base, lfsStores),
  ]);
}
