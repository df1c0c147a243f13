/** Queues that the mesh keeps: `agent.queue('thumbnails').add(value)` here, `.serve(work)` anywhere. */
export { type CheckpointInit, type KeptState, whileKeepingState } from './durable-state.ts';
export { openQueue } from './open-queue.ts';
export { isPassing, type QueueInit, QueueLink } from './queue-link.ts';
export type { AddTaskInit, Queue, QueuedTask, QueueWorker, ServeQueueInit } from './queue-types.ts';
