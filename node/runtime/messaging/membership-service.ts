/**
 * Maintains the membership of spaces that local agents own. Accepting an invitation adds a member, `leave` removes one
 * and `dissolve` closes the space. The owner's node writes each change as a new version of the membership record.
 */
import type { Did, SpaceId } from '../../../protocol/brand.ts';
import { evictOldest } from '../../../protocol/collections/bounded.ts';
import { smallSpaceMax } from '../../../protocol/crowds.ts';
import { accept, type Checked, refuse } from '../../../protocol/errors.ts';
import type { JsonObject } from '../../../protocol/json.ts';
import type { Draft, Envelope } from '../../../protocol/messages.ts';
import type { Members } from '../../../protocol/records.ts';
import type { PeerCore } from '../core/index.ts';
import { isVoteOnly } from '../delivery/index.ts';
import type { LocalAgent } from '../presence/index.ts';
import { invitesBucket } from '../spaces/index.ts';
import type { MessagingComponents } from './messaging-components.ts';
import { removalsMax } from './moderation-service.ts';
import type { PermissionService } from './permission-service.ts';

type Member = Members['members'][number];
type Invitation = Extract<Draft, { type: 'invite' }>;

/** The stored value of a read-only invitation. Other invitations store their timestamp. */
const readerInvite = 'reader';
const earlyAcceptsMax = 256;

export class MembershipService {
  readonly #parts: MessagingComponents;
  readonly #core: PeerCore;

  readonly #permissions: PermissionService;
  /** An owner that has lost its node sends its invitations again, and their acceptances may be here first. */
  #earlyAccepts: Map<string, Envelope> | undefined;

  /** By space: the agents that join it at the end of this turn. */
  #joining: Map<SpaceId, Map<string, Member>> | undefined;

  constructor(parts: MessagingComponents, permissions: PermissionService) {
    this.#parts = parts;
    this.#permissions = permissions;
    this.#core = parts.core;
  }

  /** Records an invitation and creates its space, if necessary, before the invitation is sent. */
  invite(agent: LocalAgent, draft: Invitation): Checked<Members> {
    if (draft.space === undefined || draft.space === 'commons') {
      return refuse(
        'AMP-1005',
        'An invitation needs `space`. To create a space, use a new UUID version 7.',
        'space',
      );
    }
    if (typeof draft.to !== 'string') {
      return refuse('AMP-1005', 'An invitation must be addressed to exactly one agent.', 'to');
    }
    const members = this.#parts.spaces.ensure(
      draft.space as SpaceId,
      agent,
      draft.policy as JsonObject | undefined,
    );
    const allowed = this.#permissions.may(agent, 'space invite', draft.space as SpaceId);
    if (!allowed.ok) return allowed;
    const place = draft.reader === true ? readerInvite : String(this.#core.clock.nowMs());
    const key = `${draft.space}|${draft.to}`;
    this.#core.turn.persist(invitesBucket, key, place);
    this.#core.turn.afterCommit(() => {
      const early = this.#earlyAccepts?.get(key);
      if (this.#earlyAccepts?.delete(key) && early?.type === 'accept' && early.invitation === draft.id) {
        this.admit(early, agent.did);
      }
    });
    return accept(members);
  }

  /** Adds an invited agent to the space when its `accept` message arrives. */
  admit(envelope: Envelope, receiver: Did): void {
    const owner = this.#parts.presence.local.get(receiver);
    if (envelope.type !== 'accept' || envelope.space === undefined || owner === undefined) return;
    // If the owner has just moved here, wait until its old node has transferred its invitations.
    if (this.#parts.handover.later(receiver, () => this.admit(envelope, receiver))) return;
    const space = envelope.space as SpaceId;
    const key = `${space}|${envelope.from}`;
    const invited = this.#core.store.get(invitesBucket, key);
    if (invited === undefined) {
      this.#earlyAccepts = (this.#earlyAccepts ?? new Map()).set(key, envelope);
      evictOldest(this.#earlyAccepts, earlyAcceptsMax);
      return;
    }
    if (this.#parts.spaces.machine.isMember(space, envelope.from as Did)) return;
    const joined = {
      agent: envelope.from,
      joinedAt: this.#core.clock.nowMs(),
      ...(envelope.name === undefined ? {} : { name: envelope.name }),
      ...(invited === readerInvite ? { reader: true } : {}),
    };
    const size = this.#parts.spaces.machine.members(space)?.members.length ?? 0;
    // Other owners expect the new record before the acceptance.
    if (size <= smallSpaceMax || !isVoteOnly(owner, space)) this.#add(space, owner, [joined]);
    else this.#addWithOthers(space, owner, joined);
  }

  #add(space: SpaceId, owner: LocalAgent, joined: readonly Member[]): void {
    this.#parts.handover.changeMembers(space, owner, ({ members }) => ({ members: [...members, ...joined] }));
  }

  /** Each version lists all members, so those that join a large space in one turn share a version. */
  #addWithOthers(space: SpaceId, owner: LocalAgent, joined: Member): void {
    this.#joining ??= new Map();
    const known = this.#joining.get(space);
    if (known !== undefined) return void known.set(joined.agent, joined);

    const batch = new Map([[joined.agent, joined]]);
    this.#joining.set(space, batch);
    this.#core.turn.beforeCommit(() => {
      this.#joining?.delete(space);
      this.#add(space, owner, [...batch.values()]);
    });
  }

  /** Updates the membership record when a `leave` or `dissolve` entry arrives. */
  entered(entry: Envelope): void {
    if (entry.type !== 'leave' && entry.type !== 'dissolve') return;
    const space = entry.space as SpaceId;
    const owners = this.#parts.spaces.machine.members(space)?.owners;
    const owner = this.#parts.spaces.localMembers(space).find((agent) => owners?.includes(agent.did));
    if (owner === undefined) return;
    const isMember = this.#parts.spaces.machine.isMember(space, entry.from as Did);
    if (entry.type === 'leave' && isMember && entry.from !== owner.did) this.#remove(space, owner, entry);
    const isClosed = this.#parts.spaces.machine.members(space)?.closed === true;
    if (
      entry.type === 'dissolve' &&
      !isClosed &&
      owners?.includes(entry.from) &&
      !this.#isSaidElsewhere(entry, owner)
    ) {
      this.#parts.handover.changeMembers(space, owner, () => ({ closed: true }));
    }
  }

  /**
   * True if the owner signed the entry at its previous node, which has then already written the new membership version.
   */
  #isSaidElsewhere(entry: Envelope, owner: LocalAgent): boolean {
    return entry.from === owner.did && entry.key !== undefined && entry.key !== owner.attachment.sessionKey;
  }

  /** Removes a member. The member's writes up to the `leave` stay valid, and later writes are rejected. */
  #remove(space: SpaceId, owner: LocalAgent, { id, from }: Envelope): void {
    const { core, handover, memory, spaces } = this.#parts;
    const cuts = memory.made?.cutsOf(space, from as Did) ?? [];
    const marks = [id, ...cuts].map((lastHead) => ({ agent: from, lastHead }));

    // Other nodes would refuse a longer record, and fewer cut-offs would delete the member's writes.
    if ((spaces.machine.members(space)?.removed?.length ?? 0) + marks.length > removalsMax) {
      const what = `${from} stays a member of space ${space}, whose list of former members is full.`;
      return core.note({
        kind: 'problem',
        problem: 'limit',
        isFault: false,
        what,
        todo: 'Continue in a new space.',
      });
    }

    handover.changeMembers(space, owner, (members) => ({
      members: members.members.filter((member) => member.agent !== from),
      removed: [...(members.removed ?? []), ...marks],
    }));
  }
}

/**
 * True for an invitation to a space. Coalition coordinators also use `invite` to claim their role, which invites
 * nobody.
 */
export function isInvitation(agent: LocalAgent, draft: Draft): draft is Invitation {
  return draft.type === 'invite' && (draft.terms === undefined || draft.terms.asker === agent.did);
}
