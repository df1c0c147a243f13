/** How a message arrives: outbox, mailbox and dead letters for those named, gossip for all. */

export { type DeliveryComponents, DeliveryRoom } from './delivery-module.ts';
export type { DeliveryDesk } from './delivery-service.ts';
export { GossipDesk } from './gossip-service.ts';
