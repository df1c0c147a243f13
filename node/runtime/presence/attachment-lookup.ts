/**
 * Locates agents through the DHT, for meshes too large to gossip every location. Each attachment record is stored under
 * its agent's key, and neighbours also exchange their own agents' records. When an agent moves, its old node is
 * notified and informs the nodes that share a space with it. Locations that may be stale are looked up again.
 */

import type { AttachmentRegistry } from '../../../protocol/attachment/registry.ts';
import type { Did, NodeId } from '../../../protocol/brand.ts';
import { CompactMap } from '../../../protocol/collections/compact-map.ts';
import type { Directory } from '../../../protocol/ports.ts';
import type { Attachment } from '../../../protocol/records.ts';
import type { Verified } from '../../../protocol/signing/signing.ts';
import type { PeerCore } from '../core/index.ts';
import { encodePacket } from '../core/index.ts';
import { encodeAttachmentBytes, keyOfAgent } from './attachment-bytes.ts';
import type { LocalAgents } from './local-agents.ts';

/** The roster carries the attachments of sources, so they are not republished in the DHT. */
export interface RosterLocations {
  /** Whether a local agent is only a listed source. */
  isLocatedByRoster(agent: Did): boolean;
  locateByRoster(agent: Did): void;
}

export interface AttachmentLookupComponents {
  readonly listener: RosterLocations;
  readonly core: PeerCore;
  readonly registry: AttachmentRegistry;
  readonly local: LocalAgents;
}

/** Maximum number of local agents announced to a neighbour, which only needs a few as candidate BFT witnesses. */
const announcedMax = 64;
/** Initial delay before retrying a failed lookup. It doubles with each attempt. */
const retryMs = 2_000;
const attemptsMax = 6;
/**
 * Republish interval, needed because the nodes closest to a key change. Heuristic: between the interval of DHT index
 * records (1 minute) and Kademlia's usual hour.
 */
const putEveryMs = 600_000;
/** Remote space members looked up again per sweep, in rotation, in case a notification of their move was lost. */
const refreshMax = 4;
/** A location that expires within this time (two sweeps) is refreshed. */
const endsSoonMs = 120_000;

export class AttachmentLookup {
  readonly #parts: AttachmentLookupComponents;
  readonly #core: PeerCore;
  readonly #directory: Directory;
  /** Agents being looked up, with their number of failed attempts. */
  readonly #wanted = new CompactMap<Did, number>();
  readonly #putAtMs = new CompactMap<Did, number>();
  #turn = 0;
  /** The cached packet that announces local agents to new neighbours. Rebuilt at least once a minute. */
  #ownPacket: Uint8Array | undefined;

  constructor(parts: AttachmentLookupComponents, directory: Directory) {
    this.#parts = parts;
    this.#core = parts.core;
    this.#directory = directory;
  }

  /** Announces a local agent's new or renewed attachment record to neighbours and stores it in the DHT. */
  announce(attachment: Verified<Attachment>): void {
    this.#ownPacket = undefined;
    const agent = attachment.agent as Did;
    // A source's new record is stored once too.
    if (this.#parts.listener.isLocatedByRoster(agent)) this.#putAtMs.delete(agent);
    this.#core.turn.afterCommit(() => {
      const bytes = encodePacket({ packet: 'attachments', attachments: [attachment] });
      for (const node of this.#core.transport.peers()) this.#core.transport.send(node, bytes);
    });
    // Only an agent with its own key can have been at another node, which must be notified. The DHT stores only the
    // newest record, so read the old one before overwriting it.
    if (attachment.sessionKey === agent) this.#put(agent);
    else this.#directory.getRecords(`before ${agent}`, keyOfAgent(this.#core.keys, this.#core.mesh, agent));
  }

  #put(agent: Did): void {
    const attachment = this.#parts.registry.locate(agent);
    if (attachment?.node !== this.#core.self) return;
    const isRepeat = this.#putAtMs.has(agent);
    this.#putAtMs.set(agent, this.#core.clock.nowMs());
    if (isRepeat && this.#parts.listener.isLocatedByRoster(agent)) return;
    const key = keyOfAgent(this.#core.keys, this.#core.mesh, agent);
    this.#directory.putRecord(`put ${agent}`, key, encodeAttachmentBytes(attachment));
  }

  #sendAttachments(node: NodeId, attachments: readonly Attachment[]): void {
    const packet = { packet: 'attachments' as const, attachments: [...attachments] };
    this.#core.turn.afterCommit(() => this.#core.transport.send(node, encodePacket(packet)));
  }

  /** Starts a lookup of an agent's location. The result arrives as a new attachment record. */
  find(agent: Did): void {
    if (this.#wanted.has(agent)) return;
    this.#wanted.set(agent, 0);
    this.#ask(agent);
  }

  #ask(agent: Did): void {
    this.#directory.getRecords(`find ${agent}`, keyOfAgent(this.#core.keys, this.#core.mesh, agent));
  }

  /** Handles the DHT's response to a lookup. The records found are already in the registry. */
  answered(request: string, found: readonly Attachment[]): void {
    const [purpose, agent] = request.split(' ') as [string, Did];
    if (purpose === 'before') this.#notifyPreviousNodes(agent, found);
    if (purpose === 'find') this.#findAgain(agent);
  }

  /** Notifies the agent's previous nodes that it is now attached here. */
  #notifyPreviousNodes(agent: Did, found: readonly Attachment[]): void {
    const now = this.#parts.registry.locate(agent);
    if (now?.node !== this.#core.self) return;
    for (const { node } of found) if (node !== this.#core.self) this.#sendAttachments(node as NodeId, [now]);
    this.#put(agent);
  }

  /** Retries a failed lookup with exponential backoff. */
  #findAgain(agent: Did): void {
    if (this.#parts.registry.locate(agent) === undefined) this.#parts.listener.locateByRoster(agent);
    const attempts = (this.#wanted.get(agent) ?? 0) + 1;
    if (this.#parts.registry.locate(agent) !== undefined || attempts >= attemptsMax) {
      return void this.#wanted.delete(agent);
    }
    this.#wanted.set(agent, attempts);
    const dueAtMs = this.#core.clock.nowMs() + retryMs * 2 ** (attempts - 1);
    const again = () => {
      if (this.#parts.registry.locate(agent) === undefined) this.#ask(agent);
      else this.#wanted.delete(agent);
    };
    this.#core.timers.apply('agent-lookup', { type: 'set-timer', timer: agent, dueAtMs }, again);
  }

  /** Sends a new neighbour the attachment records of local agents. */
  greet(node: NodeId): void {
    const here = this.#parts.local.list().slice(0, announcedMax);
    if (here.length === 0) return;
    this.#ownPacket ??= encodePacket({
      packet: 'attachments',
      attachments: here.map((agent) => agent.attachment),
    });
    const bytes = this.#ownPacket;
    this.#core.turn.afterCommit(() => this.#core.transport.send(node, bytes));
  }

  /**
   * Republishes and refreshes locations, once a minute. `companions` returns the remote agents that share a space with
   * a local agent, whose locations must stay current.
   */
  sweep(companions: () => readonly Did[]): void {
    this.#ownPacket = undefined;
    const atMs = this.#core.clock.nowMs();
    for (const agent of this.#parts.local.list()) {
      // A disconnected agent with its own key may have moved, and its queued messages must follow it.
      if (agent.link === undefined && !agent.isHosted) this.find(agent.did);
      if ((this.#putAtMs.get(agent.did) ?? Number.POSITIVE_INFINITY) + putEveryMs <= atMs) {
        this.#put(agent.did);
      }
    }
    for (const did of this.#putAtMs.keys()) if (!this.#parts.local.isAwake(did)) this.#putAtMs.delete(did);
    const beside = companions();
    for (const agent of beside) {
      if ((this.#parts.registry.locate(agent)?.expiresAt ?? 0) < atMs + endsSoonMs) this.find(agent);
    }
    for (let i = 0; i < Math.min(refreshMax, beside.length); i++) {
      this.find(beside[this.#turn++ % beside.length]!);
    }
  }

  /** Notifies these nodes, which share a space with the agent, that it has moved from this node to another. */
  announceMove(agent: Did, nodes: readonly NodeId[]): void {
    this.#ownPacket = undefined;
    for (const node of nodes) this.redirect(node, agent);
  }

  /** Sends the agent's current location to a node that still expects it here. */
  redirect(asker: NodeId, agent: Did): void {
    const attachment = this.#parts.registry.locate(agent);
    if (attachment !== undefined && attachment.node !== this.#core.self) {
      this.#sendAttachments(asker, [attachment]);
    }
  }

  /** Republishes local agents' records after the mesh has grown, because other nodes are now closest to their keys. */
  meshGrew(): void {
    for (const agent of [...this.#putAtMs.keys()]) this.#put(agent);
  }
}
