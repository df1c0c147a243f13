/** Which threads this node's agents take part in, and what was said in them as far as it is remembered. */

import type { Did, SpaceId } from '../../../protocol/brand.ts';
import { CompactMap } from '../../../protocol/compact-map.ts';
import type { Envelope } from '../../../protocol/messages.ts';
import { maySeeMessage, type Viewer } from '../../permissions/index.ts';
import type { SealedEnvelope } from '../core/index.ts';
import type { SpaceService } from '../spaces/index.ts';
import { ThreadMemory, threadOf } from './thread-memory.ts';

/** Threads that one agent is remembered to take part in. */
const agentThreadsMax = 1_024;

export class ThreadService {
  readonly #spaces: SpaceService;
  readonly memory: ThreadMemory = new ThreadMemory();
  /** Threads that a local agent takes part in; it has seen each of them from the start. */
  readonly #agentThreads = new CompactMap<Did, Set<string>>();
  readonly #lastBroadcasts = new CompactMap<Did, Envelope>();

  constructor(spaces: SpaceService) {
    this.#spaces = spaces;
  }

  takesPart(agent: Did, thread: string): boolean {
    return this.#agentThreads.get(agent)?.has(thread) === true;
  }

  /** Whether all that is known of a thread is what this agent said, and to nobody. */
  isAlone(agent: Did, thread: string): boolean {
    const isToNobody = ({ from, to, type }: Envelope) =>
      from === agent && to === undefined && type !== 'broadcast';
    // Its first message nearly always settles it, and spares reading the rest.
    const first = this.memory.find(thread);
    if (first !== undefined && !isToNobody(first)) return false;
    return this.memory.thread(thread).every(({ envelope }) => isToNobody(envelope));
  }

  #join(agent: Did, thread: string): void {
    const known = this.#agentThreads.get(agent) ?? new Set<string>();
    this.#agentThreads.set(agent, known);
    known.add(thread);
    if (known.size > agentThreadsMax * 1.125) forgetThreads(known);
  }

  /**
   * A local agent hears this, and takes part from now on. The answer is what a newcomer to the thread has
   * missed, oldest first; messages to one agent or to chosen ones are not shown to it.
   */
  hear(message: SealedEnvelope, agent: Did): readonly SealedEnvelope[] {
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

  /** What was said in a thread, as far as the viewer may see it; oldest first. */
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

  /** A local agent says this in a thread. */
  speak(message: SealedEnvelope, agent: Did): void {
    this.memory.remember(message);
    this.#join(agent, threadOf(message.envelope));
  }

  /** A broadcast wakes the agent. */
  hearBroadcast(broadcast: Envelope, agent: Did): void {
    this.#lastBroadcasts.set(agent, broadcast);
    this.#join(agent, threadOf(broadcast));
  }

  /** The broadcast that the agent heard last: what it answers when it names no parent. */
  lastBroadcast(agent: Did): Envelope | undefined {
    return this.#lastBroadcasts.get(agent);
  }

  /**
   * A message of the commons, or of the space given; of any space known here when none is. With a `viewer`, only what it
   * may see.
   */
  find(id: string, space: string | undefined, viewer?: Viewer): Envelope | undefined {
    const known = this.memory.find(id);
    if (known !== undefined) return viewer === undefined || this.#isFor(viewer, known) ? known : undefined;
    for (const one of space === undefined ? this.#spaces.machine.spaces() : [space as SpaceId]) {
      if (viewer !== undefined && !viewer.isMember(one)) continue;
      const entry = this.#spaces.machine.entry(one, id);
      if (entry !== undefined) return JSON.parse(entry.text) as Envelope;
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
