/** The modules of one peer in dependency order: each depends only on those listed before it. */
import type { PeerCore } from './core/index.ts';
import type { DecisionsModule } from './decisions/index.ts';
import type { DeliveryModule } from './delivery/index.ts';
import type { CapabilityService } from './discovery/index.ts';
import type { GraphModule } from './graph/index.ts';
import type { MessagingModule } from './messaging/index.ts';
import type { PresenceModule } from './presence/index.ts';
import type { ReplicationModule } from './replication/index.ts';
import type { ReputationModule } from './reputation/index.ts';
import type { RosterService } from './roster/index.ts';
import type { SpacesModule } from './spaces/index.ts';
import type { TokenService } from './tokens/index.ts';

export interface Modules {
  readonly core: PeerCore;
  readonly tokens: TokenService;
  readonly presence: PresenceModule;
  readonly delivery: DeliveryModule;
  readonly spaces: SpacesModule;
  readonly capabilities: CapabilityService;
  readonly roster: RosterService;
  readonly experience: ReputationModule;
  readonly deciding: DecisionsModule;
  readonly memory: GraphModule;
  readonly keeping: ReplicationModule;
  readonly messaging: MessagingModule;
}
