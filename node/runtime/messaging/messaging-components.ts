/** The lower modules that the messaging services depend on. */
import type { Did } from '../../../protocol/brand.ts';
import type { PeerCore } from '../core/index.ts';
import type { DecisionsModule } from '../decisions/index.ts';
import type { DeliveryModule } from '../delivery/index.ts';
import type { CapabilityService } from '../discovery/index.ts';
import type { GraphModule } from '../graph/index.ts';
import type { PresenceModule } from '../presence/index.ts';
import type { ReplicationModule } from '../replication/index.ts';
import type { ReputationModule } from '../reputation/index.ts';
import type { RosterService } from '../roster/index.ts';
import type { HandoverService, SpaceService } from '../spaces/index.ts';
import type { TokenService } from '../tokens/index.ts';

export interface MessagingComponents {
  readonly core: PeerCore;
  readonly tokens: TokenService;
  readonly presence: PresenceModule;
  readonly delivery: DeliveryModule;
  readonly spaces: SpaceService;
  readonly handover: HandoverService;
  readonly capabilities: CapabilityService;
  readonly roster: RosterService;
  readonly experience: ReputationModule;
  readonly deciding: DecisionsModule;
  readonly memory: GraphModule;
  readonly keeping: ReplicationModule;
}

export interface MessagingInit {
  /** Message types and action names that need human approval. */
  readonly gates?: readonly string[] | undefined;
  /** Minimum similarity for a broadcast to reach an agent that sets no threshold of its own. @default 0.2 */
  readonly wakeThreshold?: number;
  /** Called when a message for a local agent has content so large that it is stored in this blob. */
  readonly onLongContent?: ((sha256: string, from: Did) => void) | undefined;
}

/** The minimum similarity used when the node, the agent and the message's address all leave it unset. */
export const wakeThresholdDefault = 0.2;
