/** The lower modules and the settings that the roster depends on. */
import type { PeerCore } from '../core/index.ts';
import type { CapabilityService } from '../discovery/index.ts';
import type { PresenceModule } from '../presence/index.ts';
import type { TokenService } from '../tokens/index.ts';

export interface RosterComponents {
  readonly core: PeerCore;
  readonly tokens: TokenService;
  readonly presence: PresenceModule;
  readonly capabilities: CapabilityService;
}

export interface RosterInit {
  readonly nodeName: string;
  /** Selectors choose machines by these. @default none */
  readonly labels?: readonly string[] | undefined;
  /** The machine is not missed once it has ended. @default false */
  readonly isEphemeral?: boolean | undefined;
}
