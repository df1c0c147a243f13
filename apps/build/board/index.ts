/**
 * The task board for coding agents: one queue per git repository. A task is claimed in the stage `work`, handed in as a git
 * bundle, and closed only by the merge queue in the stage `land`. See docs/build.md.
 */
export {
  Board,
  boardNamePattern,
  findBoard,
  newTaskSchema,
} from './board.ts';
export { type BoardSession, openBoardSession } from './board-session.ts';
export {
  countTasks,
  describeBoard,
  describeHandIn,
  describeTaken,
  describeTask,
  describeUnseen,
} from './describe-board.ts';
export { type BoardTask, boardStates, findReadyTask, listBoardTasks, showBoardTask } from './task-states.ts';
