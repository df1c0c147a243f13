/** The rooms of one peer, from the ground up: each is made of those before it. */
import type { PeerCore } from './core/index.ts';
import type { DecidingRoom } from './decisions/index.ts';
import type { DeliveryRoom } from './delivery/index.ts';
import type { CapabilityDesk } from './discovery/index.ts';
import type { MemoryRoom } from './graph/index.ts';
import type { TalkRoom } from './messaging/index.ts';
import type { WhereaboutsRoom } from './presence/index.ts';
import type { KeepingRoom } from './replication/index.ts';
import type { ExperienceRoom } from './reputation/index.ts';
import type { SpacesRoom } from './spaces/index.ts';
import type { TokenDesk } from './tokens/index.ts';

export interface Rooms {
  readonly core: PeerCore;
  readonly tokens: TokenDesk;
  readonly whereabouts: WhereaboutsRoom;
  readonly delivery: DeliveryRoom;
  readonly spaces: SpacesRoom;
  readonly capabilities: CapabilityDesk;
  readonly experience: ExperienceRoom;
  readonly deciding: DecidingRoom;
  readonly memory: MemoryRoom;
  readonly keeping: KeepingRoom;
  readonly talk: TalkRoom;
}
