/**
 * Who belongs to the spaces that this node's agents own: an invitation goes out, its acceptance admits, a `leave`
 * removes and a `dissolve` closes. The owner's node writes each as the next version of the members.
 */
import type { Did, SpaceId } from '../../../protocol/brand.ts';
import { accept, type Checked, refuse } from '../../../protocol/errors.ts';
import type { JsonObject } from '../../../protocol/json.ts';
import type { Draft, Envelope } from '../../../protocol/messages.ts';
import type { Members } from '../../../protocol/records.ts';
import type { PeerCore } from '../core/index.ts';
import type { LocalAgent } from '../presence/index.ts';
import { invitesBucket } from '../spaces/index.ts';
import type { MessagingComponents } from './messaging-components.ts';
import type { PermissionService } from './permission-service.ts';

type Invitation = Extract<Draft, { type: 'invite' }>;

/** Stored for an invitation to read along, where others have the time of the invitation. */
const readerInvite = 'reader';

export class MembershipService {
  readonly #parts: MessagingComponents;
  readonly #core: PeerCore;

  readonly #permissions: PermissionService;

  constructor(parts: MessagingComponents, permissions: PermissionService) {
    this.#parts = parts;
    this.#permissions = permissions;
    this.#core = parts.core;
  }

  /** The space of an invitation exists before the invitation leaves. */
  invite(agent: LocalAgent, draft: Invitation): Checked<Members> {
    if (draft.space === undefined || draft.space === 'commons')
      return refuse(
        'AMP-1005',
        'An invitation names the space, a new UUID version 7 for a new one.',
        'space',
      );
    if (typeof draft.to !== 'string') return refuse('AMP-1005', 'An invitation goes to one agent.', 'to');
    const members = this.#parts.spaces.ensure(
      draft.space as SpaceId,
      agent,
      draft.policy as JsonObject | undefined,
    );
    const allowed = this.#permissions.may(agent, 'space invite', draft.space as SpaceId);
    if (!allowed.ok) return allowed;
    const place = draft.reader === true ? readerInvite : String(this.#core.clock.nowMs());
    this.#core.turn.persist(invitesBucket, `${draft.space}|${draft.to}`, place);
    return accept(members);
  }

  /** An invited agent accepts. */
  admit(envelope: Envelope, receiver: Did): void {
    const owner = this.#parts.presence.local.get(receiver);
    if (envelope.type !== 'accept' || envelope.space === undefined || owner === undefined) return;
    // Whom the agent invited is known once its old node has told.
    if (this.#parts.handover.later(receiver, () => this.admit(envelope, receiver))) return;
    const space = envelope.space as SpaceId;
    const invited = this.#core.store.get(invitesBucket, `${space}|${envelope.from}`);
    if (invited === undefined || this.#parts.spaces.machine.isMember(space, envelope.from as Did)) return;
    const joined = {
      agent: envelope.from,
      joinedAt: this.#core.clock.nowMs(),
      ...(envelope.name === undefined ? {} : { name: envelope.name }),
      ...(invited === readerInvite ? { reader: true } : {}),
    };
    this.#parts.handover.changeMembers(space, owner, (members) => ({
      members: [...members.members, joined],
    }));
  }

  /** A member left, or an owner closed the space. */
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
    )
      this.#parts.handover.changeMembers(space, owner, () => ({ closed: true }));
  }

  /** An owner that moved after it closed the space: the node that it left has written that version already. */
  #isSaidElsewhere(entry: Envelope, owner: LocalAgent): boolean {
    return entry.from === owner.did && entry.key !== undefined && entry.key !== owner.attachment.sessionKey;
  }

  /** What the member had said when it left still counts; nothing that comes after does. */
  #remove(space: SpaceId, owner: LocalAgent, { id, from }: Envelope): void {
    this.#parts.handover.changeMembers(space, owner, (members) => ({
      members: members.members.filter((member) => member.agent !== from),
      removed: [
        ...(members.removed ?? []),
        { agent: from, lastHead: id },
        ...(this.#parts.memory.made?.cutsOf(space, from as Did) ?? []).map((lastHead) => ({
          agent: from,
          lastHead,
        })),
      ],
    }));
  }
}

/** A coalition's member that claims to coordinate says so in an `invite` too: that one asks nobody into a space. */
export function isInvitation(agent: LocalAgent, draft: Draft): draft is Invitation {
  return draft.type === 'invite' && (draft.terms === undefined || draft.terms.asker === agent.did);
}
