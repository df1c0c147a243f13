/** Tracks which threads local agents take part in, and gives access to the cached messages of those threads. */

import type { Did, SpaceId } from '../../../protocol/brand.ts';
import { CompactMap } from '../../../protocol/collections/compact-map.ts';
import type { Envelope } from '../../../protocol/messages.ts';
import { maySeeMessage, type Viewer } from '../../permissions/index.ts';
import type { SealedEnvelope } from '../core/index.ts';
import type { LocalAgents } from '../presence/index.ts';
import type { SpaceService } from '../spaces/index.ts';
import { ThreadCache, threadOf } from './thread-cache.ts';

/** Maximum number of threads tracked per agent. */
const agentThreadsMax = 1_024;
/** Dormant and forgotten agents are dropped at this number of agents, and then whenever it has doubled. */
const prunedFrom = 1_024;

export class ThreadService {
  readonly #spaces: SpaceService;
  readonly #local: Pick<LocalAgents, 'isAwake'>;
  readonly memory: ThreadCache = new ThreadCache();
  /** The threads that each local agent takes part in. The agent has already received their history. */
  readonly #agentThreads = new CompactMap<Did, Set<string>>();
  readonly #lastBroadcasts = new CompactMap<Did, Envelope>();
  #pruneAt = prunedFrom;

  constructor(spaces: SpaceService, local: Pick<LocalAgents, 'isAwake'>) {
    this.#local = local;
    this.#spaces = spaces;
  }

  takesPart(agent: Did, thread: string): boolean {
    return this.#agentThreads.get(agent)?.has(thread) === true;
  }

  /** True if every known message in the thread is from this agent and has no receiver. */
  isAlone(agent: Did, thread: string): boolean {
    const isToNobody = ({ from, to, type }: Envelope) =>
      from === agent && to === undefined && type !== 'broadcast';
    // The first message usually decides the result, which avoids parsing the rest.
    const first = this.memory.find(thread);
    if (first !== undefined && !isToNobody(first)) return false;
    return this.memory.thread(thread).every(({ envelope }) => isToNobody(envelope));
  }

  #join(agent: Did, thread: string): void {
    const known = this.#agentThreads.get(agent) ?? new Set<string>();
    this.#agentThreads.set(agent, known);
    known.add(thread);
    if (known.size > agentThreadsMax * 1.125) forgetThreads(known);
    if (this.#agentThreads.size >= this.#pruneAt) this.#dropDeparted();
  }

  #dropDeparted(): void {
    for (const agents of [this.#agentThreads, this.#lastBroadcasts]) {
      for (const agent of agents.keys()) if (!this.#local.isAwake(agent)) agents.delete(agent);
    }
    this.#pruneAt = Math.max(prunedFrom, 2 * this.#agentThreads.size);
  }

  /**
   * Adds a receiving local agent to the message's thread. Returns the earlier messages that it missed, oldest first,
   * excluding directly addressed ones.
   */
  recordReceived(message: SealedEnvelope, agent: Did): readonly SealedEnvelope[] {
    const thread = threadOf(message.envelope);
    const missed = this.takesPart(agent, thread)
      ? []
      : this.memory
          .thread(thread, message.envelope.id)
          .filter(({ envelope: earlier }) => earlier.from !== agent && earlier.to === undefined);
    this.#join(agent, thread);
    this.memory.remember(message);
    if (typeof message.envelope.to === 'object') this.memory.addHearer(message.envelope.id, agent);
    return missed;
  }

  /** Returns the messages of a thread that the viewer may see, oldest first. */
  show(thread: string, viewer: Viewer): readonly Envelope[] {
    return this.memory
      .thread(thread)
      .map((message) => message.envelope)
      .filter((envelope) => this.#isFor(viewer, envelope));
  }

  #isFor(viewer: Viewer, envelope: Envelope): boolean {
    const hasHeard = viewer.agent !== undefined && this.memory.hasHeard(envelope.id, viewer.agent);
    return maySeeMessage(viewer, envelope, hasHeard);
  }

  /** Records a message that a local agent sends, and adds the agent to its thread. */
  recordSent(message: SealedEnvelope, agent: Did): void {
    this.memory.remember(message);
    this.#join(agent, threadOf(message.envelope));
  }

  /** Records that the agent received a broadcast, and adds it to the broadcast's thread. */
  recordBroadcast(broadcast: Envelope, agent: Did): void {
    this.#lastBroadcasts.set(agent, broadcast);
    this.#join(agent, threadOf(broadcast));
  }

  /** Returns the last broadcast that the agent received, which is the default parent of its replies. */
  lastBroadcast(agent: Did): Envelope | undefined {
    return this.#lastBroadcasts.get(agent);
  }

  /**
   * Finds a message in the cache or in the given space, or in any local space if none is given. With a `viewer`, it
   * returns only a message that the viewer may see.
   */
  find(id: string, space: string | undefined, viewer?: Viewer): Envelope | undefined {
    const known = this.memory.find(id);
    if (known !== undefined) return viewer === undefined || this.#isFor(viewer, known) ? known : undefined;
    for (const spaceId of space === undefined ? this.#spaces.candidatesFor(id) : [space as SpaceId]) {
      if (viewer !== undefined && !viewer.isMember(spaceId)) continue;
      const entry = this.#spaces.machine.entry(spaceId, id);
      if (entry !== undefined) return JSON.parse(entry.text) as Envelope;
      // Only the operator looks into records, because that reads every entry.
      if (
        viewer !== undefined ||
        !this.#spaces.machine.entries(spaceId).some(({ text }) => text.includes(id))
      ) {
        continue;
      }
      const recorded = this.#spaces.envelopes(spaceId).find((inner) => inner.id === id);
      if (recorded !== undefined) return recorded;
    }
    return undefined;
  }
}

function forgetThreads(known: Set<string>): void {
  for (const thread of known) {
    if (known.size <= agentThreadsMax) return;
    known.delete(thread);
  }
}
