/** Decides on every packet, publication and stream between this node and another, if one of the two is a server. */
import type { NodeId } from '../../../protocol/brand.ts';
import { readUtf8 } from '../../../protocol/bytes.ts';
import { fieldsOf } from '../../../protocol/fields-of.ts';
import { searchMark } from '../../../protocol/own-marks.ts';
import { decide } from '../../../protocol/privacy/index.ts';
import { isKeeperPacket, readKeeperPacket } from '../../../protocol/raft/index.ts';
import {
  isCallPacket,
  type Packet,
  type PacketOf,
  type PeerCore,
  type TransportGuard,
} from '../core/index.ts';
import type { ReplicationModule } from '../replication/index.ts';
import { otherNodes, type TokenService } from '../tokens/index.ts';
import { keepOwnStatements } from './own-statements.ts';
import { findRule, ruleOfPacket, streamRules, type TrafficRule } from './traffic-rules.ts';

interface BoundaryComponents {
  readonly core: PeerCore;
  readonly tokens: TokenService;
  readonly keeping: ReplicationModule;
}

/** Unverified: the router checks the signature afterwards. */
type Message = Readonly<Record<string, unknown>>;

/** The size of a gossipsub mesh. */
const pinnedMembersMax = 8;

export class ServerBoundary implements TransportGuard {
  readonly #parts: BoundaryComponents;

  constructor(parts: BoundaryComponents) {
    this.#parts = parts;
  }

  #allows(node: NodeId, kind: TrafficRule): boolean {
    const { core, tokens } = this.#parts;
    if (core.servers.isEmpty) return true;
    return [core.self, node].every(
      (end) => decide(tokens.identities.ofMachine(end), 'use', { kind, name: kind }).isAllowed,
    );
  }

  // What this node sends.

  mayHear(node: NodeId, topic: string): boolean {
    return this.#allows(node, topic === this.#parts.core.topics.presence ? 'directory' : 'work');
  }

  mayStream(node: NodeId, protocol: string): boolean {
    return this.#allows(node, findRule(streamRules, protocol.split('/')[3]));
  }

  /** Calls and mail have been judged one by one, so that their senders get a refusal. */
  maySend(to: NodeId, bytes: Uint8Array): boolean {
    const { self, servers } = this.#parts.core;
    if (!servers.separates(to) || isCallPacket(bytes)) return true;
    if (isKeeperPacket(bytes)) return this.mayReplicate(self, to, bytes);
    return this.#allows(to, ruleOfPacket(JSON.parse(readUtf8(bytes)!)));
  }

  mayMail(to: NodeId, text: string): boolean {
    const { self, servers } = this.#parts.core;
    return !servers.separates(to) || this.#mayPassMessage(self, to, JSON.parse(text));
  }

  /** Servers forward neither broadcasts nor the graph. Among many of them, the other members must link up directly. */
  listPinned(): readonly NodeId[] {
    const { self, servers, nameOfNode } = this.#parts.core;
    const { admissions, operators } = this.#parts.tokens;
    if (servers.isEmpty || servers.hasSelf) return [];

    const members = admissions
      .list()
      .map(({ node }) => node)
      .filter((node) => node !== otherNodes && !servers.has(node) && admissions.admits(node));
    // The list is in descending order, so each member begins with its own successor.
    const ring = [...members.filter((node) => node < self), ...members.filter((node) => node > self)];
    // A recovery key is an operator without a machine.
    const named = operators.list().filter((node) => node !== self && nameOfNode(node) !== undefined);
    return [...named, ...ring.slice(0, pinnedMembersMax)] as NodeId[];
  }

  // The following code applies to both directions.

  /**
   * A keeper that has become a server votes until the group has replaced it, because otherwise the group could lose
   * its quorum. The server then still hears who the keepers are, which makes it delete its copy.
   */
  mayReplicate(from: NodeId, to: NodeId, bytes: Uint8Array): boolean {
    const { core, keeping } = this.#parts;
    const takesPart = (node: NodeId) =>
      !core.servers.has(node) || keeping.made?.machine.isTrusted(node) === true;
    if (!takesPart(from)) return false;
    return takesPart(to) || readKeeperPacket(bytes)?.word.kind === 'here';
  }

  /** Guests, and nodes with a gate, search by mail instead of by call. */
  #mayPassMessage(from: NodeId, to: NodeId, message: Message): boolean {
    const { self, servers } = this.#parts.core;
    const other = from === self ? to : from;
    const isPlain = (message.space ?? message.task ?? message.confidence) === undefined;
    const route = [message.from, message.to];
    if (!isPlain || !route.every((did) => typeof did === 'string')) return false;

    if (servers.has(from)) {
      const isAnswer = message.type === 'answer' && typeof message.parent === 'string';
      return isAnswer && servers.expects(other, 'answer', `${message.parent} ${route.toReversed()}`);
    }

    const isSearch =
      message.type === 'question' &&
      typeof message.id === 'string' &&
      searchMark in fieldsOf(message.content);
    if (isSearch) servers.expect(other, 'answer', `${message.id} ${route}`);
    return isSearch;
  }

  // What this node receives.

  /** Returns the part of a packet that this node may act on. An unchanged packet is the same object. */
  screen(from: NodeId, packet: Packet): Packet | undefined {
    const { servers } = this.#parts.core;
    if (!servers.separates(from)) return packet;
    if (packet.packet === 'bundle') {
      return packet.parts.every((part) => this.screen(from, part) === part) ? packet : undefined;
    }
    if (!this.#allows(from, ruleOfPacket(packet))) return undefined;
    if (packet.packet === 'mail') return this.#screenMail(from, packet);
    if (!servers.has(from)) return packet;

    if (packet.packet === 'machine') return keepOwnStatements(this.#parts, from, packet);
    if (packet.packet !== 'attachments') return packet;
    const attachments = packet.attachments.filter(({ node }) => node === from);
    return attachments.length === packet.attachments.length ? packet : { ...packet, attachments };
  }

  #screenMail(from: NodeId, packet: PacketOf<'mail'>): Packet | undefined {
    const { self } = this.#parts.core;
    const items = packet.items.filter(
      ({ to, envelope }) =>
        to.every((did) => did === envelope.to) && this.#mayPassMessage(from, self, envelope),
    );
    const attachments = packet.attachments.filter(({ node }) => node === from);
    return items.length === 0 ? undefined : { ...packet, items, attachments };
  }
}
