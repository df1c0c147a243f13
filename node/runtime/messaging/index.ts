/** What this node's agents say and hear, from the socket to the right desk and back. */
export type { AgentDesk } from './agent-service.ts';
export { wakeThresholdDefault } from './messaging-components.ts';
export { TalkRoom } from './messaging-module.ts';
export type { Moderation } from './moderation-service.ts';
export { subscriptionFilter } from './subscriptions.ts';
