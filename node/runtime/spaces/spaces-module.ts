/** Creates the space services in dependency order. */
import { HandoverService } from './handover-service.ts';
import { SpaceService, type SpaceServiceComponents } from './space-service.ts';
import { SpaceTopics } from './space-topics.ts';

export class SpacesModule {
  readonly service: SpaceService;
  readonly handover: HandoverService;
  readonly topics: SpaceTopics;

  constructor(parts: SpaceServiceComponents) {
    this.service = new SpaceService(parts);
    this.handover = new HandoverService(parts, this.service);
    this.topics = new SpaceTopics(parts.core);
  }
}
