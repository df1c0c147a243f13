/** Message delivery: outbox, mailbox and dead letters for direct messages, and gossipsub for broadcasts. */

export { type DeliveryComponents, DeliveryModule } from './delivery-module.ts';
export type { DeliveryService } from './delivery-service.ts';

export { isLargeVote, isVoteOnly, noteVoteOnly } from './vote-only.ts';
