/**
 * Finds running agents by name in a mesh that is too large to gossip every location. The DHT has no key for a name, so
 * the node publishes the names that it lacks, and their nodes reply. That costs about as much as one broadcast.
 */
import * as z from 'zod';
import type { Did, NodeId } from '../../../protocol/brand.ts';
import { matchReceived } from '../../../protocol/decode.ts';
import type { JsonObject } from '../../../protocol/json.ts';
import * as f from '../../../protocol/message-fields.ts';
import type { GossipVerdict } from '../../../protocol/ports.ts';
import { attachmentSchema } from '../../../protocol/records.ts';
import { encodePacket, type PeerCore } from '../core/index.ts';
import type { AttachmentService } from './attachment-service.ts';
import type { LocalAgents } from './local-agents.ts';

export interface NameLookupComponents {
  readonly core: PeerCore;
  readonly local: LocalAgents;
  readonly attachments: AttachmentService;
}

/** The voters of the largest vote fit one publication. */
const namesMax = 256;
const agentsPerReplyMax = 64;
/** Names wait this long to share a publication. After a first reply, other nodes have as long to report the same name. */
const gatherMs = 100;
/** The wait for a name that nobody has, besides the travel time. */
const replyMs = 1_000;
/** How long a reply shows that an agent is online. A client lists its agents right after the lookup. */
const onlineMs = 5_000;
const waitingMax = 4_096;

const requestSchema = z.strictObject({ names: z.array(f.name).min(1).max(namesMax) });
const replySchema = z.strictObject({
  agents: z
    .array(z.strictObject({ attachment: attachmentSchema, proof: f.jsonObject.optional() }))
    .max(agentsPerReplyMax),
});

export class NameLookup {
  readonly #parts: NameLookupComponents;
  readonly #waiting = new Map<string, { readonly listeners: (() => void)[]; isAnswered: boolean }>();
  readonly #unsent: string[] = [];
  /** In the order of the replies. */
  readonly #foundAtMs = new Map<Did, number>();

  constructor(parts: NameLookupComponents) {
    this.#parts = parts;
  }

  /** Calls `done` once the registry has the agents of this name, or nobody has replied in time. */
  find(name: string, done: () => void): void {
    const known = this.#waiting.get(name);
    if (known !== undefined) return void known.listeners.push(done);
    if (this.#waiting.size >= waitingMax) return done();

    this.#waiting.set(name, { listeners: [done], isAnswered: false });
    this.#unsent.push(name);
    if (this.#unsent.length === 1) this.#setTimer('publish', gatherMs, () => this.#publish());
  }

  wasJustFound(agent: Did): boolean {
    return this.#parts.core.clock.nowMs() < (this.#foundAtMs.get(agent) ?? -Infinity) + onlineMs;
  }

  #publish(): void {
    const { core } = this.#parts;
    while (this.#unsent.length > 0) {
      const names = this.#unsent.splice(0, namesMax);
      core.transport.publish(
        core.topics.commons,
        encodePacket({ packet: 'machine', machine: 'names', body: { names } }),
      );
      for (const name of names) this.#finishIn(name, replyMs + 2 * core.travelMs());
    }
  }

  #finishIn(name: string, delayMs: number): void {
    this.#setTimer(`name ${name}`, delayMs, () => {
      const listeners = this.#waiting.get(name)?.listeners ?? [];
      this.#waiting.delete(name);
      for (const done of listeners) done();
    });
  }

  #setTimer(timer: string, delayMs: number, fire: () => void): void {
    const { clock, timers } = this.#parts.core;
    timers.apply('names', { type: 'set-timer', timer, dueAtMs: clock.nowMs() + delayMs }, fire);
  }

  /** Answers another node's publication with the connected agents that have one of its names. */
  answer(origin: NodeId, body: JsonObject): GossipVerdict {
    const read = matchReceived(requestSchema, body);
    if (!read.ok) return 'reject';

    const { core, local } = this.#parts;
    const names = new Set<string | undefined>(read.value.names);
    const agents = local
      .list()
      .filter(
        ({ did, name, link }) =>
          link !== undefined && (names.has(name) || names.has(core.instances.find(did)?.name)),
      )
      .map(({ did, attachment }) => ({ attachment, proof: core.instances.proofOf(did) }));

    for (let at = 0; at < agents.length; at += agentsPerReplyMax) {
      const reply = { agents: agents.slice(at, at + agentsPerReplyMax) };
      core.turn.afterCommit(() =>
        core.transport.send(origin, encodePacket({ packet: 'machine', machine: 'names', body: reply })),
      );
    }
    return 'accept';
  }

  admitReply(from: NodeId, body: JsonObject): void {
    const { core, attachments } = this.#parts;
    const read = matchReceived(replySchema, body);
    if (!read.ok) return core.countIgnored('names', read.refusal.code);

    for (const { attachment, proof } of read.value.agents) {
      // A node vouches only for its own agents.
      if (attachment.node !== from || !attachments.admitAll([attachment])) {
        return core.countIgnored('names', 'bad-attachment');
      }

      const agent = attachment.agent as Did;
      if (proof !== undefined && !core.instances.admit(agent, proof)) {
        core.countIgnored('instances', 'bad-proof');
      }
      this.#noteFound(agent, [attachment.name, core.instances.find(agent)?.name]);
    }
  }

  #noteFound(agent: Did, names: readonly (string | undefined)[]): void {
    const { core } = this.#parts;
    this.#foundAtMs.delete(agent);
    this.#foundAtMs.set(agent, core.clock.nowMs());
    for (const oldest of this.#foundAtMs.keys()) {
      if (this.wasJustFound(oldest)) break;
      this.#foundAtMs.delete(oldest);
    }

    for (const name of names) {
      const waiting = this.#waiting.get(name ?? '');
      if (waiting === undefined || waiting.isAnswered) continue;
      waiting.isAnswered = true;
      this.#finishIn(name!, gatherMs + core.travelMs());
    }
  }
}
