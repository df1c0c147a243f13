/** The state of board tasks as users see it: ready, held, blocked or landed, each with its reason. */
import { KeyIndex } from '../../../protocol/queue/key-reservations.ts';
import type { TaskNote, TaskRecord, TaskShown } from '../../../protocol/queue/task-record.ts';
import { type Board, pathOfKey, stages } from './board.ts';
import { readSavedWork, type SavedWork } from './saved-work.ts';

export const boardStates = ['ready', 'held', 'blocked', 'landed', 'cancelled'] as const;

export interface BoardTask {
  readonly id: string;
  readonly state: (typeof boardStates)[number];
  /** The beginning of the text, on one line. */
  readonly title: string;
  readonly paths: readonly string[];
  readonly after: readonly string[];
  /** Who holds the task, what blocks it, or why it was reopened. */
  readonly reason?: string | undefined;
}

export interface BoardTaskDetails extends BoardTask {
  readonly text: string;
  readonly owner: string;
  readonly fencing: number;
  readonly notes: readonly TaskNote[];
  /** The last commit that an earlier attempt saved, or for a landed task its commit on the board. */
  readonly commit?: string | undefined;
  readonly rejection?: string | undefined;
}

type Describer = (task: TaskRecord) => BoardTask;

/** All tasks except cancelled ones, the oldest first. */
export async function listBoardTasks(board: Board): Promise<BoardTask[]> {
  const byId = new Map<string, TaskRecord>();
  // Each state is a separate request. Reading the open states twice finds a task that moved between them meanwhile.
  const before = await Array.fromAsync(board.list('working'));
  for (const task of before) byId.set(task.id, task);
  for (const state of ['waiting', 'working', 'dead', 'done'] as const) {
    for await (const task of board.list(state)) byId.set(task.id, task);
  }
  const tasks = [...byId.values()].sort((a, b) => (a.firstSeq ?? a.seq) - (b.firstSeq ?? b.seq));
  const hasFailed = (id: string) => (byId.get(id)?.state ?? 'dead') === 'dead';
  return tasks.map(createDescriber(tasks, hasFailed));
}

/** The oldest task that can be taken now, and the tasks that are being worked on. */
export async function findReadyTask(board: Board) {
  const working = await Array.fromAsync(board.list('working'));
  const waiting = await Array.fromAsync(board.list('waiting'));
  const ready = waiting
    .map(createDescriber([...working, ...waiting]))
    .filter(({ state }) => state === 'ready');
  return { first: ready[0], readyCount: ready.length, working };
}

export async function showBoardTask(board: Board, id: string): Promise<BoardTaskDetails> {
  const task = await board.call('show', { id });
  if (task.state !== 'waiting') return describeInDetail(board, task);
  const open = [
    ...(await Array.fromAsync(board.list('working'))),
    ...(await Array.fromAsync(board.list('waiting'))),
  ];
  return describeInDetail(board, task, createDescriber(open));
}

export async function describeInDetail(
  board: Board,
  task: TaskShown,
  describe: Describer = createDescriber([]),
): Promise<BoardTaskDetails> {
  const { owner, fencing, notes = [], input, result } = task;
  const value = await (await board.link()).unpack<unknown>(input);
  const work: Partial<SavedWork> | undefined =
    task.state === 'done'
      ? (result?.value as { commit?: string } | undefined)
      : await readSavedWork(board, task);
  return {
    ...describe(task),
    text: typeof value === 'string' ? value : JSON.stringify(value ?? null),
    owner,
    fencing,
    notes,
    commit: work?.commit,
    rejection: work?.rejection,
  };
}

function createDescriber(tasks: readonly TaskRecord[], hasFailed = (_id: string) => false): Describer {
  const reserved = new KeyIndex<string>();
  for (const { id, keys = [], lease, isReserved, endedAt } of tasks) {
    if (endedAt === undefined && (lease !== undefined || isReserved === true)) reserved.add(keys, id);
  }

  function judge(task: TaskRecord): readonly [BoardTask['state'], (string | undefined)?] {
    const { id, state, stage, lease, blockedBy, question, keys = [] } = task;
    if (state === 'done') return ['landed'];
    if (state === 'cancelled') return ['cancelled'];
    if (state === 'dead') {
      return ['blocked', `failed (${task.reason}); "ampmesh task retry ${id}" reopens it`];
    }
    if (stage === stages.land) {
      return ['held', lease ? 'being tested by the merge queue' : 'handed in, waits for the merge queue'];
    }
    if (lease !== undefined) return ['held', `by ${lease.name}`];
    if (question !== undefined) return ['blocked', `has a question (answer with a note): ${question}`];
    if (blockedBy !== undefined) {
      return [
        'blocked',
        `after ${blockedBy.map((blocker) => (hasFailed(blocker) ? `${blocker} (failed or cancelled)` : blocker)).join(', ')}`,
      ];
    }
    const taken = keys.find((key) => reserved.findOverlap(key) !== undefined);
    if (taken !== undefined) {
      return ['blocked', `${pathOfKey(taken)} is reserved by ${reserved.findOverlap(taken)}`];
    }
    const { error } = task.attempts.at(-1) ?? {};
    return ['ready', error && `reopened: ${error}`];
  }

  return (task) => {
    const [state, reason] = judge(task);
    const { id, label = '', keys = [], after = [] } = task;
    return { id, state, title: label, paths: keys.map(pathOfKey), after, reason };
  };
}
