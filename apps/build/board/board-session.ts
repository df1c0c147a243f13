/** One agent's work on the board of its own repository. The MCP tools and `ampmesh task` both use this. */
import { AmpError } from '../../../protocol/errors.ts';
import { queueLimits } from '../../../protocol/queue/requests.ts';
import { findLfsStore, git, listChangedPaths, listCommits, tryGit } from '../git/index.ts';
import {
  Board,
  type BoardConnection,
  checkNote,
  findBoard,
  keyOfPath,
  type NewTask,
  stages,
} from './board.ts';
import { ensureBranch, fetchBranch, findBranch, readBranch } from './branch.ts';
import { leaveTraces, listFreshPaths } from './file-traces.ts';
import { saveWork } from './saved-work.ts';
import { prepareTask, type TakenTask } from './take-task.ts';
import { TaskLease } from './task-lease.ts';
import { listBoardTasks, showBoardTask } from './task-states.ts';

export type BoardSession = Awaited<ReturnType<typeof openBoardSession>>;
export type HandIn = Awaited<ReturnType<BoardSession['handIn']>>;

interface TakeInit {
  readonly id?: string | undefined;
  readonly waitMs?: number | undefined;
  /** For a caller that exits, and so cannot renew the lease. */
  readonly leaseMs?: number | undefined;
  readonly signal?: AbortSignal | undefined;
}

interface UpdateInit {
  /** A commit or branch whose commits are stored with the task. */
  readonly commit?: string | undefined;
  /** If given, the update is refused unless the task is held under this number. */
  readonly fencing?: number | undefined;
}

/** How often the working tree is checked for edited files while a task is held. */
const traceEveryMs = 30_000;
const backoffMsMax = 30_000;

/** @throws AmpError AMP-1502 or AMP-1520 outside a usable repository */
export async function openBoardSession(
  folder: string,
  connection: BoardConnection,
  onProblem: (problem: unknown) => void,
) {
  const { repository, name } = await findBoard(folder);
  const board = new Board(name, connection);
  const leases = new Map<string, TaskLease>();
  /** False while the mesh may know of a lease that this process does not: at the start, and after a failed claim. */
  let hasResumed = false;

  function hold(lease: TaskLease): TaskLease {
    const traced = new Set<string>();
    async function traceEdits(): Promise<void> {
      const paths = (await listChangedPaths(repository, 'refs/ampmesh/board')).filter(
        (path) => !traced.has(path),
      );
      for (const path of paths) traced.add(path);
      await leaveTraces(board, paths);
    }
    const timer = setInterval(() => void traceEdits().catch(onProblem), traceEveryMs).unref();
    leases.get(lease.id)?.drop();
    leases.set(lease.id, lease);
    lease.signal.addEventListener('abort', () => {
      clearInterval(timer);
      leases.delete(lease.id);
    });
    return lease;
  }

  /** Returns the ids of the tasks that this agent holds, and renews them from now on. */
  async function resume(): Promise<readonly string[]> {
    if (!hasResumed) {
      const { did } = await connection.agent();
      for await (const task of board.list('working')) {
        if (task.lease?.worker === did && !leases.has(task.id)) hold(TaskLease.resume(board, task));
      }
      hasResumed = true;
    }
    return [...leases.keys()];
  }

  async function findLease(id: string, fencing: number | undefined): Promise<TaskLease> {
    await resume();
    const lease = leases.get(id);
    if (lease !== undefined && lease.fencing === (fencing ?? lease.fencing)) return lease;
    const task = await showBoardTask(board, id);
    const held = fencing === undefined ? '' : ` under the fencing number ${fencing}`;
    const next =
      task.state === 'ready'
        ? ' To continue, take it again by its id. Your commits are still in your repository.'
        : '';
    throw new AmpError('AMP-2008', `You do not hold task ${id}${held}. It is ${task.state}.${next}`);
  }

  async function claim({ id, waitMs = 0, leaseMs, signal }: TakeInit, freshPaths: readonly string[]) {
    const terms = { id, leaseMs, stage: stages.work, avoid: freshPaths.map(keyOfPath) };
    for (const untilMs = Date.now() + waitMs; ;) {
      const leftMs = Math.max(0, Math.min(queueLimits.waitMsMax, untilMs - Date.now()));
      const lease = await TaskLease.claim(board, { ...terms, waitMs: leftMs }).catch((error: unknown) => {
        hasResumed = false;
        throw error;
      });
      if (lease !== undefined) return hold(lease);
      if (Date.now() >= untilMs || signal?.aborted === true) return undefined;
    }
  }

  /** A reopened task is listed as ready during its short retry backoff, so a claim by id waits for that. */
  async function claimAfterBackoff(init: TakeInit, freshPaths: readonly string[]) {
    const task = init.id === undefined ? undefined : await board.find(init.id);
    const backoffMs = task?.state === 'waiting' ? task.dueAt - Date.now() : 0;
    if (backoffMs <= 0 || backoffMs > backoffMsMax) return undefined;
    return claim({ ...init, waitMs: backoffMs + 1_000 }, freshPaths);
  }

  async function save(lease: TaskLease, revision: string) {
    const commit = await tryGit(folder, [
      'rev-parse',
      '--verify',
      '--quiet',
      '--end-of-options',
      `${revision}^{commit}`,
    ]);
    if (commit === undefined || commit.startsWith('^')) {
      throw new AmpError('AMP-1502', `"${revision}" is not a commit or branch of ${repository}.`);
    }
    const branch = await readBranch(board);
    await fetchBranch(board, branch, repository);
    const base = branch.commit;
    if ((await tryGit(repository, ['merge-base', base, commit])) === undefined) {
      throw new AmpError('AMP-1502', `${revision} shares no history with the board.`);
    }
    const commits = await listCommits(repository, base, commit);
    if (commits.length === 0) {
      throw new AmpError(
        'AMP-1502',
        `${revision} has no commit that the board lacks. Commit your work, and name its branch if it is not checked out here.`,
      );
    }
    const lfsStores = [await findLfsStore(repository)];
    await saveWork(board, lease, { repository, base, commit, lfsStores, workTree: repository });
    await leaveTraces(board, await listChangedPaths(repository, base, commit)).catch(onProblem);
    return { commit, commits, mergeQueue: branch.mergeQueue };
  }

  return {
    board,
    repository,
    resume,
    /** Also counts the commits of HEAD that the board lacks, because the tasks will not see them. */
    async add(tasks: readonly NewTask[]) {
      const branch = await ensureBranch(board, repository);
      await fetchBranch(board, branch, repository);
      const unseen = await git(repository, [
        'rev-list',
        '--count',
        '--right-only',
        '--cherry-pick',
        `${branch.commit}...HEAD`,
        '--',
      ]);
      return { added: await board.add(tasks), unseenCount: Number(unseen) };
    },
    /** Lists the tasks, and fetches the board's commit as `ampmesh/board`. */
    async list() {
      const tasks = await listBoardTasks(board);
      const branch = await findBranch(board);
      if (branch !== undefined) await fetchBranch(board, branch, repository);
      return { name, commit: branch?.commit, mergeQueue: branch?.mergeQueue, tasks };
    },
    /** Claims a task with its paths. Returns `undefined` if none is ready. A task that is held already is returned again. */
    async take(init: TakeInit): Promise<TakenTask | undefined> {
      const [freshPaths] = await Promise.all([listFreshPaths(board), resume()]);
      const held = leases.get(init.id ?? '');
      let lease = held ?? (await claim(init, freshPaths));
      lease ??= await claimAfterBackoff(init, freshPaths);
      if (lease === undefined) return undefined;
      try {
        const task = await prepareTask(board, lease.id, freshPaths, async () => repository);
        // Nobody receives the result of a cancelled call.
        init.signal?.throwIfAborted();
        return task;
      } catch (error) {
        if (held === undefined) await lease.releaseQuietly();
        throw error;
      }
    },
    /** Anybody may add a note. A note from the holder renews its lease. */
    async note(id: string, text: string): Promise<void> {
      await board.note(id, text);
      await resume();
      await leases.get(id)?.renew();
    },
    /** Passes the task to the merge queue. The task's paths stay reserved until the task lands or is reopened. */
    async handIn(id: string, { commit = 'HEAD', fencing }: UpdateInit) {
      const lease = await findLease(id, fencing);
      const saved = await save(lease, commit);
      await lease.end('release', { stage: stages.land });
      const isHead = saved.commit === (await tryGit(folder, ['rev-parse', 'HEAD']));
      const hasUncommitted =
        isHead && (await git(repository, ['status', '--porcelain', '--ignore-submodules=none'])) !== '';
      return { id, ...saved, hasUncommitted };
    },
    /** Frees the task and its paths. With a question, the task stays blocked until somebody adds a note. */
    async giveBack(
      id: string,
      { commit, fencing, question }: UpdateInit & { readonly question?: string | undefined },
    ) {
      if (question !== undefined) checkNote(question);
      const lease = await findLease(id, fencing);
      if (commit !== undefined) await save(lease, commit);
      await lease.end('release', { question });
    },
    /** Gives back all held tasks. */
    async close(): Promise<void> {
      await Promise.all([...leases.values()].map((lease) => lease.releaseQuietly()));
    },
  };
}
