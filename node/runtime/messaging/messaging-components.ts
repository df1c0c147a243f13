/** What the desks of this room stand on: the rooms below, whole by now. */
import type { Did } from '../../../protocol/brand.ts';
import type { PeerCore } from '../core/index.ts';
import type { DecisionsModule } from '../decisions/index.ts';
import type { DeliveryModule } from '../delivery/index.ts';
import type { CapabilityService } from '../discovery/index.ts';
import type { GraphModule } from '../graph/index.ts';
import type { PresenceModule } from '../presence/index.ts';
import type { ReplicationModule } from '../replication/index.ts';
import type { ReputationModule } from '../reputation/index.ts';
import type { HandoverService, SpaceService } from '../spaces/index.ts';

export interface MessagingComponents {
  readonly core: PeerCore;
  readonly presence: PresenceModule;
  readonly delivery: DeliveryModule;
  readonly spaces: SpaceService;
  readonly handover: HandoverService;
  readonly capabilities: CapabilityService;
  readonly experience: ReputationModule;
  readonly deciding: DecisionsModule;
  readonly memory: GraphModule;
  readonly keeping: ReplicationModule;
}

export interface MessagingInit {
  /** Least similarity at which a broadcast wakes an agent that states none. @default 0.2 */
  readonly wakeThreshold?: number;
  /** A message for an agent of this node has long content, in this blob. */
  readonly onLongContent?: ((sha256: string, from: Did) => void) | undefined;
}

/** Where neither the node nor an agent, nor an address by capability, states one. */
export const wakeThresholdDefault = 0.2;
