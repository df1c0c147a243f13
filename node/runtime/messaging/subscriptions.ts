/** Agents' subscriptions to messages and node events that match a filter. */

import * as z from 'zod';
import type { Did, NodeId } from '../../../protocol/brand.ts';
import { CompactMap } from '../../../protocol/collections/compact-map.ts';
import { matchSchema } from '../../../protocol/decode.ts';
import { headSchema, positionKind, type TopicHead } from '../../../protocol/delivery/topic-position.ts';
import { accept, type Checked, refuse } from '../../../protocol/errors.ts';
import { fieldsOf } from '../../../protocol/fields-of.ts';
import * as f from '../../../protocol/message-fields.ts';
import type { Envelope } from '../../../protocol/messages.ts';
import { isOwnTopic, isUnderTopic, nodeTopics, topicMark } from '../../../protocol/own-marks.ts';
import type { GossipVerdict } from '../../../protocol/ports.ts';
import { maySeeEvent, maySeeMessage } from '../../permissions/index.ts';
import type { MeshEvent, PeerCore, SealedEnvelope } from '../core/index.ts';
import { LivenessSubscriptions } from './liveness-subscriptions.ts';
import type { MessagingComponents } from './messaging-components.ts';
import type { PermissionService } from './permission-service.ts';
import { threadOf } from './thread-cache.ts';

/** JSON Schema cannot express zod refinements, so the regex is added for the published schema. */
const ownTopic = z
  .string()
  .regex(new RegExp(`^(?!(?:${nodeTopics.join('|')})$)`))
  .refine(isOwnTopic);

export const subscriptionFilter = z.strictObject({
  /** What to subscribe to: messages in the commons and the agent's spaces, or the node's own events. */
  topic: z.union([z.enum(['messages', 'events']), ownTopic]).optional(),
  types: z.array(f.name).max(64).optional(),
  space: f.spaceId.optional(),
  thread: f.messageId.optional(),
  from: f.did.optional(),
  /** Kinds of events. */
  kinds: z.array(f.name).max(64).optional(),
});
type Filter = z.infer<typeof subscriptionFilter>;

const headsSchema = z.object({ heads: z.array(headSchema) });

/** Maximum number of subscriptions per agent. A heuristic value. */
const subscriptionsMax = 64;

export class Subscriptions {
  readonly #parts: MessagingComponents;
  readonly #core: PeerCore;
  readonly #byAgent = new CompactMap<Did, Map<string, Filter>>();

  readonly #permissions: PermissionService;
  #liveness: LivenessSubscriptions | undefined;

  constructor(parts: MessagingComponents, permissions: PermissionService) {
    this.#parts = parts;
    this.#permissions = permissions;
    this.#core = parts.core;
  }

  /** Sends a message to the matching subscribers that may see it, except its author. */
  notify({ envelope, text, position }: SealedEnvelope): void {
    for (const [agent, subscriptions] of this.#byAgent) {
      for (const [subscription, filter] of subscriptions) {
        if (!matches(filter, envelope) || agent === envelope.from) continue;
        if (!maySeeMessage(this.#permissions.viewer(agent), envelope)) continue;

        const numbered = position && wantsPositions(filter) ? `,"position":${JSON.stringify(position)}` : '';
        this.#send(agent, subscription, `{"kind":"message","message":${text}${numbered}}`);
      }
    }
  }

  /** Sends the last position of a stream to the subscribers of its messages. */
  notifyHead(head: TopicHead): void {
    const sample = {
      type: 'proposal',
      from: head.from,
      ext: { [topicMark]: head.topic },
    } as unknown as Envelope;
    for (const [agent, subscriptions] of this.#byAgent) {
      for (const [subscription, filter] of subscriptions) {
        if (!wantsPositions(filter) || !matches(filter, sample) || agent === head.from) continue;
        if (!maySeeMessage(this.#permissions.viewer(agent), sample)) continue;
        this.#send(agent, subscription, JSON.stringify({ kind: positionKind, ...head }));
      }
    }
  }

  /**
   * Handles another node's heads. The verdict is never `reject`, because that would penalise the node that only
   * forwards them.
   */
  admitHeads(origin: NodeId, body: unknown): GossipVerdict {
    const read = headsSchema.safeParse(body);
    if (!read.success) return 'ignore';

    for (const head of read.data.heads) {
      // The publisher's attachment may have been lost with its messages.
      const known = this.#parts.presence.registry.history(head.from as Did);
      if (known.length === 0 || known.some(({ node }) => node === origin)) this.notifyHead(head);
    }
    return 'accept';
  }

  /** Sends an event to the subscribers that may see it, after the commit that stores it. */
  notifyEvent(event: MeshEvent): void {
    for (const [agent, subscriptions] of this.#byAgent) {
      for (const [subscription, { topic, kinds }] of subscriptions) {
        if (topic !== 'events' || kinds?.includes(event.kind) === false) continue;
        if (!maySeeEvent(this.#permissions.viewer(agent), event)) continue;
        this.#core.turn.afterCommit(() => this.#send(agent, subscription, JSON.stringify(event)));
      }
    }
  }

  #send(agent: Did, subscription: string, event: string): void {
    const name = JSON.stringify(subscription);
    this.#parts.presence.local
      .get(agent)
      ?.link?.send(`{"type":"event","subscription":${name},"event":${event}}`);
  }

  add(agent: Did, subscription: string, filter: unknown): Checked<string> {
    if ('liveness' in fieldsOf(filter)) {
      this.#liveness ??= new LivenessSubscriptions(this.#parts);
      return this.#liveness.add(agent, subscription, filter);
    }
    const read = matchSchema(subscriptionFilter, filter);
    if (!read.ok) return refuse(read.refusal.code, read.refusal.message, `filter.${read.refusal.path}`);
    const known = this.#byAgent.get(agent) ?? new Map<string, Filter>();
    if (known.size >= subscriptionsMax && !known.has(subscription)) {
      return refuse(
        'AMP-1203',
        `An agent may hold at most ${subscriptionsMax} subscriptions.`,
        'subscription',
      );
    }
    this.#byAgent.set(agent, known.set(subscription, read.value));
    return accept(subscription);
  }

  remove(agent: Did, subscription: string): boolean {
    this.#liveness?.remove(agent, subscription);
    return this.#byAgent.get(agent)?.delete(subscription) ?? false;
  }

  forget(agent: Did): void {
    this.#liveness?.forget(agent);
    this.#byAgent.delete(agent);
  }
}

/** A thread has only some messages of a stream. */
function wantsPositions({ kinds, thread }: Filter): boolean {
  return kinds?.includes(positionKind) === true && thread === undefined;
}

function matches(filter: Filter, envelope: Envelope): boolean {
  return (
    filter.topic !== 'events' &&
    (!isOwnTopic(filter.topic) || isUnderTopic(filter.topic, envelope.ext?.[topicMark])) &&
    (filter.types?.includes(envelope.type) ?? true) &&
    (filter.space === undefined || filter.space === envelope.space) &&
    (filter.thread === undefined || filter.thread === threadOf(envelope)) &&
    (filter.from === undefined || filter.from === envelope.from)
  );
}
