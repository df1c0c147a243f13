/**
 * Hands an agent's spaces over from its old node to its new one. The new node asks the old one for the agent's spaces,
 * and the old node stops signing for the agent. Until the reply arrives, the new node makes no membership changes for
 * the agent, so two nodes never write the same version. Messages to a space that has not arrived yet are held in a
 * bounded FIFO queue. The agent gets a `held` event, and no `accepted` receipt until they are processed.
 */

import * as z from 'zod';
import type { Did, NodeId, SpaceId } from '../../../protocol/brand.ts';
import { CompactMap } from '../../../protocol/collections/compact-map.ts';
import { matchReceived } from '../../../protocol/decode.ts';
import type { JsonObject } from '../../../protocol/json.ts';
import * as f from '../../../protocol/message-fields.ts';
import { type Attachment, attachmentSchema, type Members } from '../../../protocol/records.ts';
import { removedIn } from '../../../protocol/space/moderation.ts';
import type { PeerCore } from '../core/index.ts';
import { encodePacket } from '../core/index.ts';
import type { LocalAgent, PresenceModule } from '../presence/index.ts';
import type { SpaceService } from './space-service.ts';

/**
 * How long a message may wait for its space. Long enough for several retries, and shorter than the client's timeout.
 */
const holdMs = 10_000;
/** Maximum number of held messages per agent. Further messages are processed without holding. A heuristic value. */
const heldMax = 256;
const heldCharsMax = 1024 * 1024;
const askEveryMs = 500;
/**
 * How long to wait for an old node that is not connected, in case its connection is just opening. A heuristic value.
 */
const absentMs = 2_000;
/** How long to wait for a connected but unresponsive old node before taking over anyway. A heuristic value. */
const silentMs = 30_000;
const editsMax = 64;
/** Maximum number of spaces in one handover reply. */
const spacesMax = 256;
const invitesMax = 256;
/** Maximum number of old nodes asked for one agent. Heuristic: few are unresponsive even if the agent moves often. */
const unheardMax = 16;
const waitingBucket = 'handover';
export const invitesBucket = 'invites';

const bodySchema = z.discriminatedUnion('kind', [
  z.strictObject({ kind: z.literal('ask'), attachment: attachmentSchema }),
  z.strictObject({
    kind: z.literal('answer'),
    agent: f.did,
    seq: f.unixMs,
    /** The agent's spaces, each with the last membership version that the old node has. */
    spaces: z.array(z.strictObject({ space: f.spaceId, version: f.count })).max(spacesMax),
    /** The agent's earlier attachment records, as far as the old node knows them. */
    earlier: z.array(attachmentSchema).max(16),
    /** Nodes that never answered the old node's own handover request for this agent. */
    unheard: z.array(f.did).max(unheardMax),
    /** The agent's invitations, as pairs of storage key (`space|invitee`) and stored value. */
    invites: z.array(z.tuple([z.string().max(200), z.string().max(32)])).max(invitesMax),
  }),
]);

export interface HandoverServiceComponents {
  readonly core: PeerCore;
  readonly presence: PresenceModule;
}

export interface Held {
  readonly about: string | undefined;
  readonly text: string;
  /** True if the message changes membership. It then waits until no other node can sign for the agent. */
  readonly isChange: boolean;
  readonly take: () => void;
}

interface Waiting {
  readonly seq: number;
  readonly sinceMs: number;
  /** The agent's previous nodes, and whether each has replied. */
  readonly nodes: Map<NodeId, boolean>;
  readonly versions: Map<SpaceId, number>;
  readonly edits: (() => void)[];
}

/** One agent's held messages, for spaces that have not arrived here or have not admitted it yet. */
interface HeldMessages {
  untilMs: number;
  isComing: boolean;
  /** Spaces whose invitations the agent accepted. */
  readonly accepted: Set<SpaceId>;
  readonly bySpace: Map<SpaceId, Held[]>;
  count: number;
  chars: number;
}

export class HandoverService {
  readonly #parts: HandoverServiceComponents;
  readonly #core: PeerCore;
  readonly #spaces: SpaceService;
  readonly #waiting = new CompactMap<Did, Waiting>();
  readonly #held = new CompactMap<Did, HeldMessages>();
  #isTimerSet = false;

  constructor(parts: HandoverServiceComponents, spaces: SpaceService) {
    this.#parts = parts;
    this.#core = parts.core;
    this.#spaces = spaces;
  }

  /** Starts the handover for an agent that has connected here and whose attachment record is announced. */
  arrived(agent: LocalAgent): void {
    const [present, before] = this.#parts.presence.registry.history(agent.did);
    const asked = new Set(this.#unheardOf(agent.did));
    if (before !== undefined && before.node !== this.#core.self) asked.add(before.node as NodeId);
    if (agent.isHosted || present === undefined || asked.size === 0) return;
    if (this.#waiting.get(agent.did)?.seq === present.seq) return;
    const sinceMs = this.#core.clock.nowMs();
    const edits = this.#waiting.get(agent.did)?.edits ?? [];
    const nodes = new Map([...asked].map((node) => [node, false]));
    this.#waiting.set(agent.did, { seq: present.seq, sinceMs, nodes, versions: new Map(), edits });
    this.#held.delete(agent.did);
    this.#openHeld(agent.did, undefined);
    this.#keep(agent.did, nodes);
    for (const node of nodes.keys()) this.#ask(agent.did, node);
    this.#arm();
  }

  #keep(did: Did, nodes: ReadonlyMap<NodeId, boolean>): void {
    const unheard = [...nodes].filter(([, hasAnswered]) => !hasAnswered).map(([node]) => node);
    this.#core.turn.persist(waitingBucket, did, JSON.stringify(unheard.slice(-unheardMax)));
  }

  /** Returns the nodes that were asked to hand this agent over and have not replied. */
  #unheardOf(did: Did): readonly NodeId[] {
    return JSON.parse((this.#core.store.get(waitingBucket, did) as string | undefined) ?? '[]') as NodeId[];
  }

  // The new node.

  #ask(did: Did, node: NodeId): void {
    const attachment = this.#parts.presence.registry.locate(did);
    if (attachment === undefined || attachment.node !== this.#core.self) return;
    this.#send(node, { kind: 'ask', attachment });
  }

  #send(node: NodeId, body: z.infer<typeof bodySchema>): void {
    const packet = encodePacket({ packet: 'machine', machine: 'handover', body });
    this.#core.turn.afterCommit(() => this.#core.transport.send(node, packet));
  }

  #applyAnswer(from: NodeId, answer: Extract<z.infer<typeof bodySchema>, { kind: 'answer' }>): void {
    const did = answer.agent as Did;
    const handover = this.#waiting.get(did);
    if (
      handover === undefined ||
      handover.seq !== answer.seq ||
      !handover.nodes.has(from) ||
      !this.#parts.presence.attachments.admitAll(answer.earlier)
    ) {
      return this.#core.countIgnored('handover', 'not-asked');
    }
    handover.nodes.set(from, true);
    for (const { space, version } of answer.spaces) {
      handover.versions.set(
        space as SpaceId,
        Math.max(version, handover.versions.get(space as SpaceId) ?? 0),
      );
    }
    for (const [key, value] of answer.invites) this.#core.turn.persist(invitesBucket, key, value);
    // The agent may have been attached to yet another node in between.
    const [, before] = this.#parts.presence.registry.history(did);
    for (const node of [before?.node, ...answer.unheard] as (NodeId | undefined)[]) {
      if (
        node === undefined ||
        node === this.#core.self ||
        handover.nodes.has(node) ||
        handover.nodes.size >= unheardMax
      ) {
        continue;
      }
      handover.nodes.set(node, false);
      this.#ask(did, node);
    }
    this.#keep(did, handover.nodes);
    this.#settle(did, handover);
  }

  #settle(did: Did, handover: Waiting): void {
    const nowMs = this.#core.clock.nowMs();
    const areHere = [...handover.versions].every(
      ([space, version]) => (this.#spaces.machine.members(space)?.version ?? 0) >= version,
    );
    const haveAnswered = [...handover.nodes].every(
      ([node, hasAnswered]) => hasAnswered || this.#isGivenUp(node, nowMs - handover.sinceMs),
    );
    const isReady = areHere && haveAnswered;
    if (!isReady && nowMs - handover.sinceMs < silentMs) return;
    this.#waiting.delete(did);
    this.#core.turn.persist(waitingBucket, did, null);
    for (const edit of handover.edits) edit();
    this.#release(did);
  }

  #isGivenUp(node: NodeId, waitedMs: number): boolean {
    return waitedMs >= (this.#core.transport.peers().includes(node) ? silentMs : absentMs);
  }

  #tick(): void {
    this.#isTimerSet = false;
    for (const [did, handover] of [...this.#waiting]) {
      this.#settle(did, handover);
      if (!this.#waiting.has(did)) continue;
      const lacks = [...handover.versions].some(
        ([space, version]) => (this.#spaces.machine.members(space)?.version ?? 0) < version,
      );
      for (const [node, hasAnswered] of handover.nodes) if (!hasAnswered || lacks) this.#ask(did, node);
    }
    for (const [did, { untilMs }] of [...this.#held]) {
      if (untilMs <= this.#core.clock.nowMs()) this.#expire(did);
    }
    this.#arm();
  }

  #arm(): void {
    if (this.#isTimerSet || this.#waiting.size + this.#held.size === 0) return;
    this.#isTimerSet = true;
    const dueAtMs = this.#core.clock.nowMs() + askEveryMs;
    this.#core.timers.apply('handover', { type: 'set-timer', timer: 'ask', dueAtMs }, () => this.#tick());
  }

  // The old node.

  #answerAsk(from: NodeId, attachment: Attachment): void {
    if (!this.#parts.presence.attachments.admitAll([attachment])) {
      return this.#core.countIgnored('handover', 'bad-attachment');
    }
    const did = attachment.agent as Did;
    // At this point this node has released the agent and no longer signs for it.
    if (attachment.node !== from || this.#parts.presence.local.get(did) !== undefined) {
      return this.#core.countIgnored('handover', 'not-there');
    }
    const all = this.#spaces.machine.spacesOf(did);
    const known = all.slice(0, spacesMax);
    for (const space of known) this.#spaces.sendMembers(from, space);
    const spaces = known.map((space) => ({
      space,
      version: this.#spaces.machine.members(space)?.version ?? 0,
    }));
    const earlier = this.#parts.presence.registry.history(did).filter(({ seq }) => seq < attachment.seq);
    const invites = known.flatMap((space) =>
      this.#spaces.machine.members(space)?.owners.includes(did) === true
        ? this.#core.store.scan(invitesBucket, `${space}|`, `${space}}`, invitesMax + 1)
        : [],
    );
    if (all.length > spacesMax || invites.length > invitesMax) this.#core.countIgnored('handover', 'cut');
    const pairs = invites
      .slice(0, invitesMax)
      .map(({ key, value }): [string, string] => [key, String(value)]);
    const unheard = this.#unheardOf(did).filter((node) => node !== from);
    this.#send(from, {
      kind: 'answer',
      agent: did,
      seq: attachment.seq,
      spaces,
      earlier,
      unheard,
      invites: pairs,
    });
  }

  // Held messages.

  /**
   * Returns true if the message is held. The message's `take` is then called later, in order. `about` identifies
   * the message in events.
   */
  hold(agent: LocalAgent, space: SpaceId, message: Held): boolean {
    const hold = this.#heldFor(agent.did, space);
    if (hold === undefined || hold.untilMs <= this.#core.clock.nowMs()) return false;
    const queue = hold.bySpace.get(space);
    if (queue === undefined && this.#isDue(agent.did, space, message)) return false;
    if (hold.count >= heldMax || hold.chars + message.text.length > heldCharsMax) return false;
    hold.bySpace.set(space, [...(queue ?? []), message]);
    hold.count += 1;
    hold.chars += message.text.length;
    const { about } = message;
    const event = { kind: 'held', space, ...(about === undefined ? {} : { about }), untilMs: hold.untilMs };
    agent.link?.send(JSON.stringify({ type: 'event', subscription: `space:${space}`, event }));
    return true;
  }

  /** Returns the hold queue of an agent that has just moved here or just accepted an invitation to this space. */
  #heldFor(did: Did, space: SpaceId): HeldMessages | undefined {
    const hold = this.#held.get(did);
    if (hold === undefined || hold.accepted.has(space)) return hold;
    const record = this.#spaces.machine.members(space);
    return hold.isComing && (record === undefined || removedIn(record, did) === undefined) ? hold : undefined;
  }

  #openHeld(did: Did, space: SpaceId | undefined): void {
    const untilMs = this.#core.clock.nowMs() + holdMs;
    const hold = this.#held.get(did) ?? {
      untilMs,
      isComing: false,
      accepted: new Set(),
      bySpace: new Map(),
      count: 0,
      chars: 0,
    };
    hold.untilMs = untilMs;
    if (space === undefined) hold.isComing = true;
    else hold.accepted.add(space);
    this.#held.set(did, hold);
    this.#arm();
  }

  /** Processes the held messages whose spaces are now available, in their original order. */
  #release(did: Did): void {
    const hold = this.#held.get(did);
    for (const [space, messages] of [...(hold?.bySpace ?? [])]) {
      const waits = messages.findIndex((message) => !this.#isDue(did, space, message));
      if (waits !== 0) this.#takeFirst(hold!, space, waits < 0 ? messages.length : waits);
    }
  }

  #isDue(did: Did, space: SpaceId, { isChange }: Held): boolean {
    if (isChange) return !this.#waiting.has(did);
    return this.#spaces.machine.members(space)?.members.some((member) => member.agent === did) === true;
  }

  #takeFirst(heldMessages: HeldMessages, space: SpaceId, count: number): void {
    const all = heldMessages.bySpace.get(space) ?? [];
    const messages = all.slice(0, count);
    if (count < all.length) heldMessages.bySpace.set(space, all.slice(count));
    else heldMessages.bySpace.delete(space);
    heldMessages.count -= messages.length;
    for (const { text } of messages) heldMessages.chars -= text.length;
    for (const { take } of messages) take();
  }

  /** Processes the held messages after a timeout, so that the agent gets the normal errors for them. */
  #expire(did: Did): void {
    const hold = this.#held.get(did)!;
    this.#held.delete(did);
    for (const [space, messages] of [...hold.bySpace]) this.#takeFirst(hold, space, messages.length);
  }

  /** Starts holding an agent's messages to a space whose invitation it accepted, until it is admitted. */
  accepted(agent: LocalAgent, space: SpaceId): void {
    this.#openHeld(agent.did, space);
  }

  /** Defers `edit` until the agent's handover ends. Returns false if there is no handover or the queue is full. */
  later(did: Did, edit: () => void): boolean {
    const handover = this.#waiting.get(did);
    if (handover === undefined || handover.edits.length >= editsMax) return false;
    handover.edits.push(edit);
    return true;
  }

  /**
   * Writes the next version of a space's membership record as one of its owners, after any handover of that owner has
   * ended. Returns `undefined` if the change is refused or deferred.
   */
  changeMembers(
    space: SpaceId,
    owner: LocalAgent,
    edit: (members: Members) => Partial<Members>,
  ): Members | undefined {
    const again = () =>
      void this.changeMembers(space, this.#parts.presence.local.get(owner.did) ?? owner, edit);
    return this.later(owner.did, again) ? undefined : this.#spaces.change(space, owner, edit);
  }

  membersChanged(space: SpaceId): void {
    const record = this.#spaces.machine.members(space);
    // A member that was just removed is not waiting for admission, so reject its messages immediately.
    for (const [did, hold] of this.#held) {
      if (record !== undefined && removedIn(record, did) === record.version) hold.accepted.delete(space);
    }
    for (const [did, handover] of [...this.#waiting]) {
      if (handover.versions.has(space)) this.#settle(did, handover);
    }
    for (const [did, hold] of [...this.#held]) if (hold.bySpace.has(space)) this.#release(did);
  }

  /** Drops the held messages of a disconnected agent. They were never acknowledged as accepted. */
  disconnected(did: Did): void {
    this.#held.delete(did);
  }

  /** Drops the handover state of an agent that has moved to another node. */
  left(did: Did): void {
    this.#held.delete(did);
    this.#waiting.delete(did);
  }

  onPacket(from: NodeId, body: JsonObject): void {
    const read = matchReceived(bodySchema, body);
    if (!read.ok) return this.#core.countIgnored('handover', read.refusal.code);
    if (read.value.kind === 'ask') this.#answerAsk(from, read.value.attachment);
    else this.#applyAnswer(from, read.value);
  }
}
