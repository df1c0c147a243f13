/** What this node's agents say and hear, from the socket to the right desk and back. */
export type { AgentDesk } from './agent-desk.ts';
export type { Moderation } from './moderation-desk.ts';
export { subscriptionFilter } from './subscriptions.ts';
export { wakeThresholdDefault } from './talk-components.ts';
export { TalkRoom } from './talk-room.ts';
