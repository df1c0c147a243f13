/** Prepares a claimed task for its holder: the base commit, the earlier commits, and warnings about recent edits. */
import { reasonOf } from '../../../client/internal.ts';
import { KeyIndex } from '../../../protocol/queue/key-reservations.ts';
import { GitError } from '../git/index.ts';
import { type Board, keyOfPath } from './board.ts';
import { downloadBundle, fetchBranch, readBranch } from './branch.ts';
import { readSavedWork } from './saved-work.ts';
import { type BoardTaskDetails, describeInDetail } from './task-states.ts';

export interface TakenTask extends BoardTaskDetails {
  /** The board's commit, which contains every predecessor. */
  readonly base: string;
  /**
   * Files that other agents edited recently: the files within the task's paths, or all such files if the task has
   * no paths.
   */
  readonly recentlyEdited: readonly string[];
}

const warnedMax = 10;

/** Call it after the claim. `openRepository` gets the board's commit, and returns the repository to fetch the commits into. */
export async function prepareTask(
  board: Board,
  id: string,
  freshPaths: readonly string[],
  openRepository: (commit: string) => Promise<string>,
): Promise<TakenTask> {
  const [shown, branch] = await Promise.all([board.call('show', { id }), readBranch(board)]);
  const repository = await openRepository(branch.commit);
  await fetchBranch(board, branch, repository);
  let task = await describeInDetail(board, shown);
  const work = await readSavedWork(board, shown);
  try {
    if (work !== undefined) await downloadBundle(board, repository, { ...work, isStrict: true });
  } catch (error) {
    if (!(error instanceof GitError)) throw error;
    task = {
      ...task,
      commit: undefined,
      rejection: `The earlier commits cannot be used. ${reasonOf(error)}`,
    };
  }
  const own = new KeyIndex<true>();
  own.add(shown.keys ?? ['.'], true);
  const recentlyEdited = freshPaths.filter((path) => own.findOverlap(keyOfPath(path))).slice(0, warnedMax);
  return { ...task, base: branch.commit, recentlyEdited };
}
