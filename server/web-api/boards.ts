/** Task boards for the web UI, read through the viewer's own agent. */
import { findBranch } from '../../apps/build/board/branch.ts';
import {
  Board,
  boardNamePattern,
  boardStates,
  listBoardTasks,
  showBoardTask,
} from '../../apps/build/board/index.ts';
import { QueueLink } from '../../client/queue/index.ts';
import type { Observability } from '../../node/observability/index.ts';
import { AmpError } from '../../protocol/errors.ts';
import type { QueueStats } from '../../protocol/queue/task-record.ts';
import type { PageViewer } from './person.ts';

export type ListedBoards = Awaited<ReturnType<typeof listBoards>>;
export type ShownBoard = Awaited<ReturnType<typeof showBoard>>;

const timeoutMs = 10_000;
const shownPerStateMax = 100;

export async function listBoards({ peer }: Observability, { person }: PageViewer) {
  // A request in a mesh that has no keepers would make its nodes choose some.
  if (peer.keeping.made === undefined) return [];
  const link = new QueueLink(await person!.agent(), undefined, { timeoutMs });
  return (await Array.fromAsync(link.page<QueueStats>('stats', {})))
    .filter(({ queue, totals }) => boardNamePattern.test(queue) && totals.added > 0)
    .map(({ queue: name, waiting, working, dead, done }) => ({
      name,
      openCount: waiting + working + dead,
      landedCount: done,
    }));
}

/** The board by state, and the details of the task `id` if one is named. */
export async function showBoard({ peer }: Observability, { person }: PageViewer, name: string, id: unknown) {
  const board = new Board(name, { agent: () => person!.agent(), timeoutMs });
  const branch =
    peer.keeping.made !== undefined && boardNamePattern.test(name) ? await findBranch(board) : undefined;
  if (branch === undefined) throw new AmpError('AMP-2502', 'There is no such task board.');
  const tasks = await listBoardTasks(board);
  const columns = boardStates
    .filter((state) => state !== 'cancelled')
    .map((state) => {
      const all = tasks.filter((task) => task.state === state);
      return {
        state,
        count: all.length,
        tasks: (state === 'landed' ? all.reverse() : all).slice(0, shownPerStateMax),
      };
    });
  const task = typeof id === 'string' ? await showBoardTask(board, id) : undefined;
  return { commit: branch.commit, mergeQueue: branch.mergeQueue, columns, task };
}
