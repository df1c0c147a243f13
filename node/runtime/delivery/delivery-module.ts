/** The desks of this room: what goes to agents that are named, what becomes of it when they are gone, and gossip. */
import { DeadLetterDesk } from './dead-letter-service.ts';
import { DeliveryDesk, type DeliveryDeskComponents } from './delivery-service.ts';
import { GossipDesk, type GossipDeskComponents } from './gossip-service.ts';

export type DeliveryComponents = DeliveryDeskComponents & Pick<GossipDeskComponents, 'listener'>;

export class DeliveryRoom {
  readonly mail: DeliveryDesk;
  readonly deadLetters: DeadLetterDesk;
  readonly gossip: GossipDesk;

  constructor(parts: DeliveryComponents) {
    this.mail = new DeliveryDesk(parts);
    this.deadLetters = new DeadLetterDesk(parts, this.mail);
    this.gossip = new GossipDesk(parts);
  }
}
