/** What the desks of this room stand on: the rooms below, whole by now. */
import type { Did } from '../../../protocol/brand.ts';
import type { PeerCore } from '../core/index.ts';
import type { DecidingRoom } from '../decisions/index.ts';
import type { DeliveryRoom } from '../delivery/index.ts';
import type { CapabilityDesk } from '../discovery/index.ts';
import type { MemoryRoom } from '../graph/index.ts';
import type { WhereaboutsRoom } from '../presence/index.ts';
import type { KeepingRoom } from '../replication/index.ts';
import type { ExperienceRoom } from '../reputation/index.ts';
import type { HandoverDesk, SpaceDesk } from '../spaces/index.ts';

export interface TalkComponents {
  readonly core: PeerCore;
  readonly whereabouts: WhereaboutsRoom;
  readonly delivery: DeliveryRoom;
  readonly spaces: SpaceDesk;
  readonly handover: HandoverDesk;
  readonly capabilities: CapabilityDesk;
  readonly experience: ExperienceRoom;
  readonly deciding: DecidingRoom;
  readonly memory: MemoryRoom;
  readonly keeping: KeepingRoom;
}

export interface TalkInit {
  /** Least similarity at which a broadcast wakes an agent that states none. @default 0.2 */
  readonly wakeThreshold?: number;
  /** A message for an agent of this node has long content, in this blob. */
  readonly onLongContent?: ((sha256: string, from: Did) => void) | undefined;
}

/** Where neither the node nor an agent, nor an address by capability, states one. */
export const wakeThresholdDefault = 0.2;
