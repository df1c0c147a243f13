/** The desks of this room, each made from those above it and from the core. */
import { AttachmentRegistry } from '../../../protocol/attachment/registry.ts';
import type { Did, NodeId } from '../../../protocol/brand.ts';
import type { Directory } from '../../../protocol/ports.ts';
import { EnvelopeService, type PeerCore } from '../core/index.ts';
import { AttachmentService } from './attachment-service.ts';
import { LocalAgents, type LocalAgentsInit } from './local-agents.ts';
import { NodeRoll } from './node-status-log.ts';

/** Who is told in which node an agent is. */
export interface LocationListener {
  /** An agent is attached to this node now. */
  onLocated(agent: Did, node: NodeId): void;
}

export interface PresenceComponents {
  readonly core: PeerCore;
  /** Where agents beyond the reach of gossip are looked up. */
  readonly directory: Directory | undefined;
  readonly listener: LocationListener;
}

export interface PresenceInit extends LocalAgentsInit {
  /** Nobody is told of agents but neighbours: who is where is looked up. Needs a directory. */
  readonly isLookedUp: boolean;
}

export class PresenceModule {
  /** Which node speaks for which agent. */
  readonly registry = new AttachmentRegistry();
  readonly local: LocalAgents;
  readonly roll: NodeRoll;
  readonly envelopes: EnvelopeService;
  readonly attachments: AttachmentService;

  constructor({ core, directory, listener }: PresenceComponents, init: PresenceInit) {
    const { registry } = this;
    this.local = new LocalAgents(core, registry, init);
    this.roll = new NodeRoll(core);
    this.envelopes = new EnvelopeService(core, registry);
    this.attachments = new AttachmentService(
      { core, registry, local: this.local, directory, listener },
      init,
    );
  }
}
