/** Durable task queues: add with `agent.queue('thumbnails').add(value)`, and process anywhere with `.serve(work)`. */
export { describeTaskState, showMoment } from './describe-task.ts';
export { type KeptState, whileKeepingState } from './durable-state.ts';
export { openQueue } from './open-queue.ts';
export { areKeepersAway, isPassing, newTicket, type QueueInit, QueueLink } from './queue-link.ts';
export type {
  AddTaskInit,
  KeyedTask,
  Queue,
  QueuedTask,
  QueueWorker,
  ServeQueueInit,
  SuspendTerms,
} from './queue-types.ts';
export { serveQueue } from './serve-queue.ts';
export { setTaskChains, type TaskChains } from './task-chains.ts';
export { TaskLedgers } from './task-ledgers.ts';
