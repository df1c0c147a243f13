/**
 * Turns agents' drafts into envelopes. Unsigned drafts are completed and signed; signed ones are verified unchanged.
 */

import type { MessageId, SpaceId } from '../../../protocol/brand.ts';
import { utf8 } from '../../../protocol/bytes.ts';
import { openEndedMs, paidTypes, payerMark, payerOfMessage } from '../../../protocol/calls/index.ts';
import { digestContext, digestedTypes, referencesOf } from '../../../protocol/context/index.ts';
import { AmpError, accept, type Checked, refuse } from '../../../protocol/errors.ts';
import type { JsonObject } from '../../../protocol/json.ts';
import { limits } from '../../../protocol/limits.ts';
import type { Draft } from '../../../protocol/messages.ts';
import { hashObject } from '../../../protocol/signing/signing.ts';
import type { PeerCore, SealedEnvelope } from '../core/index.ts';
import type { LocalAgent } from '../presence/index.ts';
import { withOutcomeSigned } from '../reputation/index.ts';
import { readContext } from '../spaces/index.ts';
import { isInvitation, type MembershipService } from './membership-service.ts';
import type { MessagingComponents } from './messaging-components.ts';
import type { PermissionService } from './permission-service.ts';
import { threadOf } from './thread-cache.ts';
import type { ThreadService } from './thread-service.ts';

/** Sibling services that this service depends on. */
export interface DraftServiceNeighbours {
  readonly permissions: PermissionService;
  readonly membership: MembershipService;
  readonly threads: ThreadService;
}

/** Message types that, when unaddressed, reply to the last broadcast that the agent received. */
const answersBroadcast = new Set<string>(['capability_match', 'proposal', 'question', 'concern']);

export class DraftService {
  readonly #parts: MessagingComponents;
  readonly #beside: DraftServiceNeighbours;
  readonly #core: PeerCore;

  constructor(parts: MessagingComponents, beside: DraftServiceNeighbours) {
    this.#parts = parts;
    this.#beside = beside;
    this.#core = parts.core;
  }

  #openSigned(agent: LocalAgent, draft: Draft): Checked<() => SealedEnvelope> {
    if (draft.from !== agent.did) {
      return refuse('AMP-1101', 'A signed message must be from the agent that sends it.', 'from');
    }
    const opened = this.#parts.presence.envelopes.open(draft as JsonObject);
    if (!opened.ok) return opened;
    const invited = isInvitation(agent, draft) ? this.#beside.membership.invite(agent, draft) : undefined;
    return invited?.ok === false ? invited : accept(() => opened.value);
  }

  #sealHosted(agent: LocalAgent, given: Draft, isAhead: boolean): Checked<() => SealedEnvelope> {
    const draft = this.#complete(agent, given);
    const invited = isInvitation(agent, draft) ? this.#beside.membership.invite(agent, draft) : undefined;
    if (invited?.ok === false) return invited;
    const members = invited === undefined ? {} : { members: invited.value as Record<string, unknown> };
    try {
      const said = this.#withDigest(
        agent,
        withOutcomeSigned(this.#core.keys, agent, { ...draft, ...members } as Draft),
      );
      return accept(
        this.#parts.presence.envelopes.beginSeal(said, this.#parts.presence.local.signerOf(agent), isAhead),
      );
    } catch (error) {
      if (error instanceof AmpError) return refuse(error.code, error.what);
      throw error;
    }
  }

  /**
   * Fills in `parent` and `thread`. An unaddressed reply refers to the last broadcast, and inherits its parent's
   * thread.
   */
  #complete(agent: LocalAgent, draft: Draft): Draft {
    const hasPlace =
      draft.to !== undefined ||
      draft.space !== undefined ||
      draft.thread !== undefined ||
      draft.parent !== undefined;
    const heard =
      hasPlace || !answersBroadcast.has(draft.type)
        ? undefined
        : this.#beside.threads.lastBroadcast(agent.did);
    const viewer = this.#beside.permissions.viewer(agent.did);
    const parent =
      heard ??
      (draft.parent === undefined ? undefined : this.#beside.threads.find(draft.parent, draft.space, viewer));
    if (parent === undefined) return draft;
    const thread = draft.thread ?? (threadOf(parent) as MessageId);
    const isPrivateAnswer =
      draft.type === 'capability_match' && draft.to === undefined && draft.space === undefined;
    return {
      ...draft,
      parent: draft.parent ?? parent.id,
      thread,
      ...(draft.space === undefined && parent.space !== undefined && !isPrivateAnswer
        ? { space: parent.space }
        : {}),
      ...(isPrivateAnswer && parent.from !== agent.did ? { to: parent.from } : {}),
    } as Draft;
  }

  /**
   * Adds a digest of the space's context to a member's unsigned message. A non-member may name the space when writing
   * to a member, but gets no digest.
   */
  #withDigest(agent: LocalAgent, draft: Draft): Draft {
    const space = draft.space as SpaceId | undefined;
    const isMember = space !== undefined && this.#parts.spaces.machine.isMember(space, agent.did);
    const members = isMember ? this.#parts.spaces.machine.members(space) : undefined;
    const isKnown = draft.context !== undefined && 'digest' in draft.context;
    if (space === undefined || members === undefined || isKnown || !digestedTypes.has(draft.type)) {
      return draft;
    }
    const { view, referred } = readContext(this.#parts.spaces, space, referencesOf(draft));
    const taken = utf8(JSON.stringify(draft.context ?? {})).length + 32;
    const digest = digestContext(
      {
        space,
        thread: draft.thread,
        parent: draft.parent,
        membersVersion: members.version,
        view,
        entries: referred.map((entry) => ({ entry, hash: hashObject(this.#core.keys, entry) })),
      },
      limits.contextBytesMax - taken,
    );
    return { ...draft, context: { ...draft.context, digest } } as Draft;
  }

  /** The pass depends only on the message, so that a repetition has the same text. */
  #addPayer({ link }: LocalAgent, draft: Draft): Draft {
    if (!paidTypes.has(draft.type)) return draft;

    const shown = payerOfMessage(draft)?.pass;
    const deadlineAt = 'deadlineAt' in draft ? draft.deadlineAt : undefined;
    const endsAt =
      deadlineAt ?? (draft.at ?? this.#core.clock.nowMs()) + Math.max(openEndedMs, draft.ttlMs ?? 0);
    const pass = this.#parts.tokens.payers.stamp(link?.access, shown, endsAt);
    return pass === shown ? draft : { ...draft, ext: { ...draft.ext, [payerMark]: pass! } };
  }

  /** Returns a function that yields the signed message, or an error. Never throws. @see EnvelopeService.beginSeal */
  seal(agent: LocalAgent, draft: Draft, isAhead: boolean): Checked<() => SealedEnvelope> {
    if (draft.sig === undefined) return this.#sealHosted(agent, this.#addPayer(agent, draft), isAhead);

    const opened = this.#openSigned(agent, draft);
    const paid = opened.ok ? this.#addPayer(agent, draft) : draft;
    if (paid === draft) return opened;

    // The agent's own signature does not cover the pass, so its session key signs instead.
    const { envelopes, local } = this.#parts.presence;
    return accept(envelopes.beginSeal(paid, local.signerOf(agent), isAhead));
  }
}
