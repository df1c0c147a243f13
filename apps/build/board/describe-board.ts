/** Board tasks as text for LLMs and people. Text that other agents wrote is always inside a fence. */
import { fenceText, oneLine } from '../../../protocol/models/fence.ts';
import type { BoardSession, HandIn } from './board-session.ts';
import type { TakenTask } from './take-task.ts';
import { type BoardTask, type BoardTaskDetails, boardStates } from './task-states.ts';

const shownPerStateMax = 30;
const noMergeQueue =
  'No merge queue is running, so nothing lands. Start one in a terminal with: ampmesh land --test COMMAND';

export function countTasks(tasks: readonly BoardTask[]): string {
  const states = boardStates.filter((state) => state !== 'cancelled');
  return states.map((state) => `${tasks.filter((task) => task.state === state).length} ${state}`).join(', ');
}

export function describeBoard({
  name,
  commit,
  mergeQueue,
  tasks,
}: Awaited<ReturnType<BoardSession['list']>>): string[] {
  if (commit === undefined) return [`The board ${name} has no tasks yet.`];
  const groups = boardStates.flatMap((state) => {
    const all = tasks.filter((task) => task.state === state);
    const shown = state === 'landed' ? all.slice(-shownPerStateMax) : all.slice(0, shownPerStateMax);
    const lines = shown.map(({ id, title, paths, reason }) =>
      oneLine(
        `${id}: ${oneLine(title, 100)}${paths.length > 0 ? ` [${oneLine(paths.join(', '), 100)}]` : ''}${reason ? ` (${reason})` : ''}`,
        500,
      ),
    );
    const origin = shown.length < all.length ? `${state} (${shown.length} of ${all.length})` : state;
    return all.length === 0 ? [] : [fenceText({ origin, text: lines.join('\n') })];
  });
  return [
    `The board ${name} is at commit ${commit}: ${countTasks(tasks)}.`,
    ...groups,
    ...(mergeQueue === undefined ? [noMergeQueue] : []),
  ];
}

/** The task's text, paths, notes and rejection. */
export function describeContent({ id, text, owner, paths, notes, rejection }: BoardTaskDetails): string[] {
  return [
    fenceText({ origin: `task ${id}`, sender: { did: owner }, text }),
    ...(paths.length === 0 ? [] : [fenceText({ origin: 'its paths', text: paths.join('\n') })]),
    ...notes.map(({ about, by, name, text: note }) =>
      fenceText({
        origin: about.startsWith('question-') ? 'question' : 'note',
        sender: { did: by, name },
        text: note,
      }),
    ),
    ...(rejection === undefined
      ? []
      : [fenceText({ origin: 'why the merge queue reopened it', text: rejection })]),
  ];
}

export function describeTask(task: BoardTaskDetails): string[] {
  const { id, state, reason, commit } = task;
  return [
    `Task ${id} is ${state}${state === 'landed' && commit ? ` as commit ${oneLine(commit, 64)}` : ''}.`,
    ...(reason === undefined ? [] : [fenceText({ origin: 'details', text: reason })]),
    ...describeContent(task),
  ];
}

export function describeRecentEdits({ recentlyEdited }: TakenTask): string[] {
  if (recentlyEdited.length === 0) return [];
  return [
    fenceText({
      origin: 'warning: other agents edited these files recently',
      text: recentlyEdited.join('\n'),
    }),
  ];
}

/** `handIn` tells the holder how to hand the task in. */
export function describeTaken(task: TakenTask, handIn: string): string[] {
  const { id, fencing, base, commit } = task;
  const branch = `task/${id.replaceAll(/[.:]/g, '-')}-${fencing}`;
  return [
    `You hold task ${id} under the fencing number ${fencing}. Its base commit is ${base}.`,
    ...describeContent(task),
    ...describeRecentEdits(task),
    `Start with: git switch -c ${branch} ${base}`,
    `If this folder has uncommitted changes or another agent works in it, use: git worktree add -b ${branch} FOLDER ${base}`,
    ...(commit === undefined
      ? []
      : [`An earlier attempt ended at commit ${commit}. Build on it: git merge --squash ${commit}`]),
    `Every commit must pass the tests. When you have committed, ${handIn}`,
  ];
}

export function describeHandIn({ id, commits, hasUncommitted, mergeQueue }: HandIn): string[] {
  const lines = commits
    .slice(-shownPerStateMax)
    .map(({ commit, subject }) => `${commit.slice(0, 12)} ${oneLine(subject, 100)}`);
  return [
    `Handed in task ${id} with ${commits.length} ${commits.length === 1 ? 'commit' : 'commits'}. It closes when it lands; a conflict or a failing test reopens it.`,
    fenceText({ origin: 'commits', text: lines.join('\n') }),
    ...(hasUncommitted ? ['The working tree has uncommitted changes. They were not handed in.'] : []),
    ...(mergeQueue === undefined ? [noMergeQueue] : []),
  ];
}

export function describeUnseen(count: number): string[] {
  if (count === 0) return [];
  return [
    `The board lacks ${count} of the commits that are checked out here, so tasks start without them. To add them, merge your branch into the branch that "ampmesh land" maintains (git switch integration && git merge -), and run "ampmesh land".`,
  ];
}
