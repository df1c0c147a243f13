/** Wires up the delivery services: direct messages, dead letters and gossip. */
import { DeadLetterService } from './dead-letter-service.ts';
import { DeliveryService, type DeliveryServiceComponents } from './delivery-service.ts';
import { GossipService, type GossipServiceComponents } from './gossip-service.ts';

export type DeliveryComponents = DeliveryServiceComponents & Pick<GossipServiceComponents, 'listener'>;

export class DeliveryModule {
  readonly mail: DeliveryService;
  readonly deadLetters: DeadLetterService;
  readonly gossip: GossipService;

  constructor(parts: DeliveryComponents) {
    this.mail = new DeliveryService(parts);
    this.deadLetters = new DeadLetterService(parts, this.mail);
    this.gossip = new GossipService(parts);
  }
}
