/**
 * Callbacks from lower modules to higher ones. Lower modules are created first and cannot reference higher ones, so
 * they receive this object. It is connected to all modules once they exist.
 */

import type { CapabilityRecord } from '../../discovery/capability-record.ts';
import type { AgentStanding } from '../../discovery/search.ts';
import type { Did, NodeId, SpaceId } from '../../protocol/brand.ts';
import type { JsonObject } from '../../protocol/json.ts';
import type { Draft } from '../../protocol/messages.ts';
import { isOnTopic } from '../../protocol/own-marks.ts';
import type { Members } from '../../protocol/records.ts';
import { mendTexts } from '../../protocol/text/mend-texts.ts';
import type { EventListener, MeshEvent, SealedEnvelope } from './core/index.ts';
import { type ApprovalAnswer, describeDenial, type HeldListener } from './decisions/index.ts';
import type { DeliveryComponents } from './delivery/index.ts';
import { type CapabilityServiceComponents, isRosterOnly } from './discovery/index.ts';
import type { Modules } from './modules.ts';
import type { LocalAgent, LocationListener, Speaker } from './presence/index.ts';
import type { SpaceServiceComponents } from './spaces/index.ts';

type DeliveryListener = DeliveryComponents['listener'];
type SpaceListener = SpaceServiceComponents['listener'];
type Standings = CapabilityServiceComponents['standings'];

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
  #joined: Modules | undefined;

  join(modules: Modules): void {
    this.#joined = modules;
    modules.core.events.serve(this);
  }

  get #modules(): Modules {
    if (this.#joined === undefined) throw new Error('A module called a higher module before it was created.');
    return this.#joined;
  }

  // Core.

  onEvent(event: MeshEvent): void {
    const { deciding, memory, messaging } = this.#modules;
    messaging.subscriptions.notifyEvent(event);
    if (event.kind === 'node-down') this.#modules.presence.liveness.expect(event.peer as NodeId);
    const outcome = event.kind === 'decided' ? deciding.decisions.find(String(event.decision)) : undefined;
    if (outcome !== undefined) memory.service.learnDecision(outcome);
  }

  // Presence.

  onLocated(agent: Did, node: NodeId): void {
    const { core, presence, delivery, spaces, capabilities, memory, messaging } = this.#modules;
    const mine = presence.local.get(agent);
    const hasLeft = mine !== undefined && node !== core.self;
    if (hasLeft) {
      presence.attachments.lookup?.announceMove(agent, spaces.service.nodesBeside(agent));
      messaging.agents.leaveElsewhere(mine);
    }
    delivery.mail.step({ type: 'located', agent, node, atMs: core.clock.nowMs() });
    if (hasLeft) delivery.deadLetters.forwardPending();
    memory.made?.located(agent);
    capabilities.audienceMoved(agent);
    // Archived spaces follow an agent only from the node that it has left.
    const shared = hasLeft ? spaces.service.list(agent) : spaces.service.machine.spacesOf(agent);
    for (const space of shared) spaces.service.greet(space, node);
  }

  isLocatedByRoster(agent: Did): boolean {
    const { index, dht } = this.#modules.capabilities;
    const records = index.recordsOf(agent);
    return (
      dht?.placesSources === false && records.length > 0 && records.every(({ body }) => isRosterOnly(body))
    );
  }

  locateByRoster(agent: Did): void {
    this.#modules.roster.locateSource(agent);
  }

  /** Callers cache the replicas of a skill together with their verdicts. */
  onVerdict(): void {
    this.#modules.capabilities.watchers.notify();
  }

  /** Sends a message on behalf of a local agent, with the same checks as the agent's own messages. */
  post(agent: LocalAgent, said: Draft | JsonObject): void {
    this.#modules.messaging.agents.receive(agent, JSON.stringify(mendTexts(said)));
  }

  // Delivery.

  listNodes(): readonly NodeId[] {
    const { capabilities } = this.#modules;
    return capabilities.isDhtNeeded ? [] : capabilities.index.nodesUp();
  }

  onEnvelope(message: SealedEnvelope): void {
    const { envelope, text } = message;
    const { core, messaging } = this.#modules;
    const verdict = core.replay.add(
      `${envelope.from} ${envelope.id}`,
      text,
      envelope.at,
      isOnTopic(envelope),
    );
    if (verdict === 'new') messaging.agents.onPublished(message);
    else core.countIgnored('gossip', verdict);
  }

  onDeadElsewhere(): void {
    this.#modules.delivery.deadLetters.forwardPending();
  }

  // Spaces.

  onEntry(message: SealedEnvelope, wasHeld = false): void {
    this.#modules.messaging.agents.onSpaceEntry(message, wasHeld);
  }

  onMembers(record: Members, added: readonly Did[], removed: readonly Did[]): void {
    const { presence, spaces, memory, messaging } = this.#modules;
    const space = record.space as SpaceId;
    messaging.agents.onMembers(record, added, removed);
    memory.made?.membersChanged(space);
    for (const agent of added) {
      if (presence.registry.locate(agent) === undefined) presence.attachments.lookup?.find(agent);
    }
    spaces.topics.subscribeIfLarge(space, record);
    spaces.handover.membersChanged(space);
  }

  // Discovery, reputation and decisions.

  onOwnRecord(record: CapabilityRecord): void {
    this.#modules.roster.noteOwnRecord(record);
  }

  standingFor(asker: Did): AgentStanding {
    return this.#modules.experience.standingFor(asker);
  }

  claimCountOf(space: SpaceId): number {
    return this.#modules.memory.claimCountOf(space);
  }

  onHeldAnswered(agent: LocalAgent, message: SealedEnvelope, answer: ApprovalAnswer): void {
    const refusal = answer.verdict === 'approve' ? undefined : describeDenial(answer);
    this.#modules.messaging.agents.release(agent, message, refusal);
  }
}
