/**
 * Prepares an incoming message for a local agent. It updates related services and sends thread history to newcomers.
 */
import type { Did } from '../../../protocol/brand.ts';
import { longReferenceOf } from '../../../protocol/long-content/index.ts';
import { agentAccess, maySeeRequests } from '../../permissions/index.ts';
import type { PeerCore, SealedEnvelope } from '../core/index.ts';
import type { MembershipService } from './membership-service.ts';
import type { MessagingComponents, MessagingInit } from './messaging-components.ts';
import type { ThreadService } from './thread-service.ts';

/** Sibling services that this service depends on. */
export interface ArrivalServiceNeighbours {
  readonly membership: MembershipService;
  readonly threads: ThreadService;
}

export class ArrivalService {
  readonly #parts: MessagingComponents;
  readonly #beside: ArrivalServiceNeighbours;
  readonly #core: PeerCore;
  readonly #init: MessagingInit;

  constructor(parts: MessagingComponents, beside: ArrivalServiceNeighbours, init: MessagingInit) {
    this.#init = init;
    this.#parts = parts;
    this.#beside = beside;
    this.#core = parts.core;
  }

  /** Delivers a message to a local agent unless it is a duplicate. `facts` is attached as delivery metadata. */
  put(message: SealedEnvelope, receiver: Did, facts?: Readonly<Record<string, unknown>>): void {
    if (!this.#isNewTo(message, receiver)) return;
    this.before(message, receiver);
    this.#parts.delivery.mail.arrive(message, [receiver], this.#core.self, {
      isKnown: false,
      ...(facts === undefined ? {} : { facts }),
    });
  }

  #isNewTo({ envelope, text }: SealedEnvelope, receiver: Did): boolean {
    return this.#core.replay.add(`${envelope.from} ${envelope.id} ${receiver}`, text, envelope.at) === 'new';
  }

  /** Called just before the message enters the agent's mailbox. */
  before(message: SealedEnvelope, receiver: Did): void {
    const { envelope } = message;
    if (this.#parts.presence.local.get(envelope.from as Did) === undefined) {
      this.#core.trail.saw(envelope, 'received');
    }
    // A space may have many votes, and each is a request.
    const isRequest = envelope.to === receiver || envelope.type === 'ballot';
    const agent = isRequest ? this.#parts.presence.local.get(receiver) : undefined;
    if (agent !== undefined) this.#parts.tokens.observer?.noteMessage(agent, envelope.from, envelope);
    // Prefetch the blob that holds the message's long content.
    const long = longReferenceOf(envelope);
    if (long !== undefined) this.#init.onLongContent?.(long.sha256, envelope.from as Did);
    this.#beside.membership.admit(envelope, receiver);
    if ('task' in envelope || 'confidence' in envelope) {
      this.#parts.experience.outcomes.received(envelope, receiver);
    }
    this.#parts.experience.load.see(envelope, receiver);
    if (envelope.space !== undefined && envelope.space !== 'commons') {
      // A private message to one member is not a space entry, so cache it for the reply that will refer to it.
      if (envelope.to === receiver) this.#beside.threads.memory.remember(message);
      return;
    }
    for (const earlier of this.#beside.threads.recordReceived(message, receiver)) {
      const access = this.#parts.presence.local.get(receiver)?.link?.access ?? agentAccess;
      if (earlier.envelope.type === 'broadcast' && !maySeeRequests(access)) continue;
      if (this.#isNewTo(earlier, receiver)) {
        this.#parts.delivery.mail.arrive(earlier, [receiver], this.#core.self, {
          isKnown: false,
          facts: { history: true },
        });
      }
    }
  }
}
