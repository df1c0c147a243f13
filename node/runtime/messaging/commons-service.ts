/** Handles mesh-wide messages: publishes them, caches them, and delivers them to the relevant local agents. */
import { passesFilter } from '../../../discovery/query.ts';
import { listSubrequests } from '../../../protocol/attention/index.ts';
import type { Did } from '../../../protocol/brand.ts';
import { isSameEnvironment } from '../../../protocol/identity/environment.ts';
import { selectorMark } from '../../../protocol/machines/index.ts';
import type { EnvelopeOf } from '../../../protocol/messages.ts';
import { topicMark } from '../../../protocol/own-marks.ts';
import { agentAccess, maySeeRequests } from '../../permissions/index.ts';
import type { PeerCore, SealedEnvelope } from '../core/index.ts';
import { describeMessage } from '../core/index.ts';
import type { LocalAgent } from '../presence/index.ts';
import { OpenAsks } from '../reputation/index.ts';
import type { ArrivalService } from './arrival-service.ts';
import {
  type MessagingComponents,
  type MessagingInit,
  wakeThresholdDefault,
} from './messaging-components.ts';
import { readNeeds } from './read-needs.ts';
import type { Subscriptions } from './subscriptions.ts';
import { threadOf } from './thread-cache.ts';
import type { ThreadService } from './thread-service.ts';
import { TopicStreams } from './topic-streams.ts';
import { chooseWakeThreshold } from './wake-threshold.ts';

/** Sibling services that this service depends on. */
export interface CommonsServiceNeighbours {
  readonly threads: ThreadService;
  readonly arrivals: ArrivalService;
  readonly subscriptions: Subscriptions;
}

/** Threshold multiplier for sub-requests, since each is another chance of an accidental match. A heuristic value. */
const subrequestFactor = 1.5;

export class CommonsService {
  readonly #parts: MessagingComponents;
  readonly #beside: CommonsServiceNeighbours;
  readonly #core: PeerCore;
  readonly #init: MessagingInit;
  readonly openAsks: OpenAsks;
  #streams: TopicStreams | undefined;

  constructor(parts: MessagingComponents, beside: CommonsServiceNeighbours, init: MessagingInit) {
    this.#init = init;
    this.#parts = parts;
    this.#beside = beside;
    this.#core = parts.core;
    this.openAsks = new OpenAsks(parts.core.keys);
  }

  /** Delivers a message to local subscribers, and to matching agents (broadcasts) or thread participants (others). */
  #fanOut(message: SealedEnvelope): void {
    const { envelope } = message;
    this.#beside.subscriptions.notify(message);
    if (envelope.type === 'broadcast') return this.#wake(message);
    const thread = threadOf(envelope);
    for (const agent of this.#parts.presence.local.list()) {
      if (agent.did !== envelope.from && this.#beside.threads.takesPart(agent.did, thread)) {
        this.#beside.arrivals.put(message, agent.did);
      }
    }
  }

  /**
   * Delivers a broadcast to local agents whose capabilities are similar enough, and logs the agents that were skipped.
   */
  #wake(message: SealedEnvelope): void {
    const { envelope } = message;
    if (envelope.type !== 'broadcast') return;
    const others = this.#parts.presence.local
      .list()
      .filter((agent) => agent.did !== envelope.from && agent.link !== undefined)
      .filter((agent) => isSameEnvironment(agent, envelope))
      .filter((agent) => maySeeRequests(agent.link?.access ?? agentAccess))
      .filter((agent) => !this.#parts.roster.isUnselected(agent.did, envelope.ext?.[selectorMark]))
      .filter((agent) => this.#hasWhatItNeeds(agent.did, message));
    const dids = others.map((agent) => agent.did);
    const match = (text: string) => this.#parts.capabilities.match(text, dids, envelope.from as Did);
    // A one-word sub-request matches too many capabilities.
    const subrequests =
      envelope.job === true
        ? listSubrequests(envelope.query).filter((subrequest) => subrequest.includes(' '))
        : [];
    const bySubrequest = subrequests.map(match);
    const usual = others.some((agent) => agent.threshold === undefined)
      ? chooseWakeThreshold(
          this.#parts.capabilities,
          envelope,
          this.#init.wakeThreshold ?? wakeThresholdDefault,
        )
      : 0;
    const silent: { agent: Did; name: string; similarity: number }[] = [];
    for (const [at, { agent: did, similarity: exact }] of match(envelope.query).entries()) {
      const { name, threshold = usual } = this.#parts.presence.local.get(did)!;
      const similarity = Math.round(exact * 1_000) / 1_000;
      if (
        exact < threshold &&
        bySubrequest.every((matches) => matches[at]!.similarity < threshold * subrequestFactor)
      ) {
        silent.push({ agent: did, name, similarity });
        continue;
      }
      this.#core.note({ kind: 'agent-woken', agent: did, name, similarity, message: envelope.id });
      this.#beside.threads.recordBroadcast(envelope, did);
      this.#beside.arrivals.put(message, did, { similarity });
    }
    if (silent.length === dids.length) this.#seekElsewhere(envelope, subrequests);
    if (silent.length > 0) {
      this.#core.note({ kind: 'agents-not-woken', message: envelope.id, agents: silent });
    }
  }

  /**
   * Handles a broadcast that matched no local agent. Notifies a local sender if no capability in the mesh matches
   * either.
   */
  #seekElsewhere({ id, from, query }: EnvelopeOf<'broadcast'>, wishes: string[]): void {
    const author = this.#parts.presence.local.get(from as Did);
    if (author === undefined) return;
    const sought = {
      text: query,
      skills: wishes,
      filter: { without: [from] },
      limit: 1,
      similarityMin: this.#init.wakeThreshold ?? wakeThresholdDefault,
    };
    this.#parts.capabilities.find(sought, author.did, undefined, ({ agents }) => {
      if (agents.length === 0) {
        this.#reportNoReceiver(
          author,
          id,
          'No known capability matches this query. Use other words, or start an agent.',
        );
      }
    });
  }

  /**
   * Sends an event instead of a dead letter, because a remote subscriber or low-threshold agent may still receive it.
   */
  #reportNoReceiver(author: LocalAgent, about: string, reason: string): void {
    const text = JSON.stringify({
      type: 'event',
      subscription: `unheard:${about}`,
      event: { kind: 'unheard', about, reason },
    });
    this.#core.turn.afterCommit(() => author.link?.send(text));
  }

  #hasWhatItNeeds(agent: Did, { envelope }: SealedEnvelope): boolean {
    const needs = readNeeds(envelope);
    if (!needs.ok || needs.value === undefined) return needs.ok;
    const { capabilities } = this.#parts;
    const load = capabilities.index.loadOf(agent, this.#core.self, this.#core.clock.nowMs()) ?? 0;
    return capabilities.capabilitiesOf(agent).some((record) => passesFilter(record, load, needs.value));
  }

  /** Publishes a local agent's message to the whole mesh. */
  publish(agent: LocalAgent, sealed: SealedEnvelope): void {
    this.#streams ??= new TopicStreams(this.#core, this.#beside.subscriptions);
    const message = this.#streams.number(sealed);

    this.#beside.threads.recordSent(message, agent.did);
    this.#parts.delivery.gossip.publish(this.#core.topics.commons, message);
    this.openAsks.see(message.envelope, this.#core.clock.nowMs());
    if (message.envelope.type === 'broadcast') {
      this.#core.note({ kind: 'broadcast-sent', ...describeMessage(message.envelope) });
    } else if (
      message.envelope.ext?.[topicMark] === undefined &&
      this.#beside.threads.isAlone(agent.did, threadOf(message.envelope))
    ) {
      this.#reportNoReceiver(
        agent,
        message.envelope.id,
        'The message has no receiver, because no other agent takes part in its thread. Set `to`, `space` or `thread`.',
      );
    }
    this.#fanOut(message);
  }

  /** Handles a mesh-wide message from an agent on another node. */
  distribute(message: SealedEnvelope): void {
    this.#beside.threads.memory.remember(message);
    this.openAsks.see(message.envelope, this.#core.clock.nowMs());
    this.#fanOut(message);
  }
}
