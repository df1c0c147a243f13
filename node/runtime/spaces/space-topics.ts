/**
 * Subscribes to the gossipsub topics of spaces that are approaching the size limit for direct sends. Smaller spaces use
 * no topic, because each topic needs its own gossipsub mesh.
 */
import type { SpaceId } from '../../../protocol/brand.ts';
import { limits } from '../../../protocol/limits.ts';
import type { Members } from '../../../protocol/records.ts';
import { type PeerCore, spaceTopicOf } from '../core/index.ts';

/** Half the limit for direct sends, so that a node that learns late of many new members is already subscribed. */
const membersMin = limits.directSpaceNodesMax / 2;

export class SpaceTopics {
  readonly #core: Pick<PeerCore, 'transport' | 'topics'>;
  /** Subscribed topics. Allocated on demand, because most nodes have no space this large. */
  #subscribed: Set<string> | undefined;

  constructor(core: Pick<PeerCore, 'transport' | 'topics'>) {
    this.#core = core;
  }

  /** Subscribes if necessary after a space's membership has changed or was loaded. */
  subscribeIfLarge(space: SpaceId, members: Members | undefined): void {
    const topic = spaceTopicOf(this.#core.topics, space);
    if (members === undefined || members.members.length <= membersMin || this.#subscribed?.has(topic)) return;
    this.#subscribed ??= new Set();
    this.#subscribed.add(topic);
    this.#core.transport.subscribe(topic);
  }
}
