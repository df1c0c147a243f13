/** The desks of this room, each made from those above it. */
import { HandoverDesk } from './handover-service.ts';
import { SpaceDesk, type SpaceDeskComponents } from './space-service.ts';
import { SpaceTopics } from './space-topics.ts';

export class SpacesRoom {
  readonly desk: SpaceDesk;
  readonly handover: HandoverDesk;
  readonly topics: SpaceTopics;

  constructor(parts: SpaceDeskComponents) {
    this.desk = new SpaceDesk(parts);
    this.handover = new HandoverDesk(parts, this.desk);
    this.topics = new SpaceTopics(parts.core);
  }
}
