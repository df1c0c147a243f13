/** What this node's agents say and hear, from the socket to the right desk and back. */
export type { AgentService } from './agent-service.ts';
export { wakeThresholdDefault } from './messaging-components.ts';
export { MessagingModule } from './messaging-module.ts';
export type { Moderation } from './moderation-service.ts';
export { subscriptionFilter } from './subscriptions.ts';
