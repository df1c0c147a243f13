/** Messaging for local agents: from the socket to the responsible service, and back. */
export type { AgentService } from './agent-service.ts';
export type { CallService, EndedCall, ServedCall } from './call-service.ts';
export { withRecordedMessages } from './job-records.ts';
export { listAvoided } from './list-health.ts';
export { livenessFilter } from './liveness-subscriptions.ts';
export { listLoopWarnings } from './loop-warnings.ts';
export { wakeThresholdDefault } from './messaging-components.ts';
export { MessagingModule } from './messaging-module.ts';
export { releasesMax, removalsMax } from './moderation-service.ts';
export { subscriptionFilter } from './subscriptions.ts';
