/**
 * Queues of tasks on the rows of `protocol/raft/`. Clients need only `requests.ts` and `task-record.ts`; this is what
 * a node runs.
 */

export type { EndedKeyedCall } from './keyed/keyed-service.ts';
export { toQueueResource } from './queue-access.ts';
export { AnswerPage, judgeCall, type QueueCall, type QueueRole, queueRoles } from './queue-call.ts';
export { rowPrefixes } from './queue-rows.ts';
export { type QueueDirectory, QueueService, type ReadQueueCall } from './queue-service.ts';
export { addStats } from './queue-stats.ts';
export { flowsQueue, jobsQueue, permitBytes, readQueueRequest } from './requests.ts';
export type { KeeperShown, QueueStats } from './task-record.ts';
