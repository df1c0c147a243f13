/** How a message arrives: outbox, mailbox and dead letters for those named, gossip for all. */

export { type DeliveryComponents, DeliveryModule } from './delivery-module.ts';
export type { DeliveryService } from './delivery-service.ts';
export { GossipService } from './gossip-service.ts';
