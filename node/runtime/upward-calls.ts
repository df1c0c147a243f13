/**
 * The calls that go up the house: what a lower room tells the rooms above it, and the little that it asks of them.
 * Lower rooms are made first, so they are given this, which is joined to all rooms once they stand.
 */
import type { AgentStanding } from '../../discovery/search.ts';
import type { Did, NodeId, SpaceId } from '../../protocol/brand.ts';
import type { JsonObject } from '../../protocol/json.ts';
import type { Draft } from '../../protocol/messages.ts';
import type { Members } from '../../protocol/records.ts';
import type { EventListener, MeshEvent, SealedEnvelope } from './core/index.ts';
import type { ApprovalAnswer, HeldListener } from './decisions/index.ts';
import type { DeliveryComponents } from './delivery/index.ts';
import type { CapabilityDeskComponents } from './discovery/index.ts';
import type { Rooms } from './modules.ts';
import type { LocalAgent, LocationListener, Speaker } from './presence/index.ts';
import type { SpaceDeskComponents } from './spaces/index.ts';

type DeliveryListener = DeliveryComponents['listener'];
type SpaceListener = SpaceDeskComponents['listener'];
type Standings = CapabilityDeskComponents['standings'];

export class UpwardCalls
  implements
    EventListener,
    LocationListener,
    DeliveryListener,
    SpaceListener,
    Standings,
    Speaker,
    HeldListener
{
  #joined: Rooms | undefined;

  join(rooms: Rooms): void {
    this.#joined = rooms;
    rooms.core.events.serve(this);
  }

  get #rooms(): Rooms {
    if (this.#joined === undefined) throw new Error('A room called those above it before they were made.');
    return this.#joined;
  }

  // Core.

  onEvent(event: MeshEvent): void {
    const { deciding, memory, talk } = this.#rooms;
    talk.subscriptions.tell(event);
    const outcome = event.kind === 'decided' ? deciding.decisions.find(String(event.decision)) : undefined;
    if (outcome !== undefined) memory.desk.learnDecision(outcome);
  }

  // Whereabouts.

  onLocated(agent: Did, node: NodeId): void {
    const { core, whereabouts, delivery, spaces, capabilities, memory, talk } = this.#rooms;
    const mine = whereabouts.local.get(agent);
    const hasLeft = mine !== undefined && node !== core.self;
    if (hasLeft) {
      whereabouts.attachments.lookup?.tellMoved(agent, spaces.desk.nodesBeside(agent));
      talk.agents.leaveElsewhere(mine);
    }
    delivery.mail.step({ type: 'located', agent, node, atMs: core.clock.nowMs() });
    if (hasLeft) delivery.deadLetters.look();
    memory.made?.located(agent);
    capabilities.audienceMoved(agent);
    for (const space of spaces.desk.spacesOf(agent)) spaces.desk.greet(space, node);
  }

  /** Send a message in an agent's name, through the same checks as its own messages. */
  post(agent: LocalAgent, said: Draft | JsonObject): void {
    this.#rooms.talk.agents.receive(agent, JSON.stringify(said));
  }

  // Delivery.

  onEnvelope(message: SealedEnvelope): void {
    const { envelope, text } = message;
    const { core, talk } = this.#rooms;
    const verdict = core.replay.add(`${envelope.from} ${envelope.id}`, text, envelope.at);
    if (verdict === 'new') talk.agents.onPublished(message);
    else core.countIgnored('gossip', verdict);
  }

  onDeadElsewhere(): void {
    this.#rooms.delivery.deadLetters.look();
  }

  // Spaces.

  onEntry(message: SealedEnvelope, wasHeld = false): void {
    this.#rooms.talk.agents.onSpaceEntry(message, wasHeld);
  }

  onMembers(record: Members, added: readonly Did[], removed: readonly Did[]): void {
    const { whereabouts, spaces, memory, talk } = this.#rooms;
    const space = record.space as SpaceId;
    talk.agents.onMembers(record, added, removed);
    memory.made?.membersChanged(space);
    for (const agent of added)
      if (whereabouts.registry.locate(agent) === undefined) whereabouts.attachments.lookup?.find(agent);
    spaces.topics.look(space, record);
    spaces.handover.membersChanged(space);
  }

  // Finding, experience, deciding.

  standingFor(asker: Did): AgentStanding {
    return this.#rooms.experience.standingFor(asker);
  }

  claimCountOf(space: SpaceId): number {
    return this.#rooms.memory.claimCountOf(space);
  }

  onHeldAnswered(agent: LocalAgent, message: SealedEnvelope, { verdict, reason }: ApprovalAnswer): void {
    const { agents } = this.#rooms.talk;
    if (verdict === 'approve') return agents.release(agent, message, undefined);
    const what = `A person denied it: ${reason ?? 'no reason given'}.`;
    agents.release(agent, message, { code: 'AMP-1860', message: what, path: 'type' });
  }
}
