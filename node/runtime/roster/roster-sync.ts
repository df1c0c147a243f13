/**
 * Anti-entropy for the roster. New entries spread by gossip. This protocol updates a node that has joined or was cut off:
 * `digest` → `buckets` → `versions` → `want` → `entries`. Equal rosters cost only the first packet.
 */
import * as z from 'zod';
import { syncBucketCount } from '../../../discovery/index-messages.ts';
import type { NodeId } from '../../../protocol/brand.ts';
import { toHex, utf8 } from '../../../protocol/bytes.ts';
import type { JsonObject } from '../../../protocol/json.ts';
import { limits } from '../../../protocol/limits.ts';
import { encodePacket, type PeerCore } from '../core/index.ts';
import type { RosterTable } from './roster-table.ts';

const nodesPerPacket = 500;
const packetCharsMax = 128 * 1024;
/** A joining node hears from all of its neighbours at once, and one of them has nearly everything. */
const pullGapMs = 2_000;
const waitingMax = 4;
/** The neighbours that are told when a pull has brought news. */
const fanOut = 6;

const short = z.string().max(64);
const messageSchema = z.discriminatedUnion('kind', [
  z.object({ kind: z.literal('digest'), digest: short, wantsReply: z.boolean().optional() }),
  z.object({ kind: z.literal('buckets'), buckets: z.array(short).length(syncBucketCount).readonly() }),
  z.object({ kind: z.literal('versions'), versions: z.array(z.tuple([short, z.int()])).max(nodesPerPacket) }),
  z.object({ kind: z.literal('want'), nodes: z.array(short).max(nodesPerPacket) }),
  z.object({ kind: z.literal('entries'), entries: z.array(z.string()).max(nodesPerPacket) }),
  /** One record that is longer than a packet's texts may be. */
  z.object({ kind: z.literal('long-entry'), pieces: z.array(z.string()) }),
]);
type Message = z.infer<typeof messageSchema>;

export class RosterSync {
  readonly #core: PeerCore;
  readonly #table: RosterTable;
  readonly #admit: (text: string) => boolean;
  readonly #isOverflow: boolean;
  /** The digests of the neighbours whose rosters differ. */
  readonly #waiting = new Map<string, NodeId>();
  #root: { readonly buckets: readonly string[]; readonly digest: string } | undefined;
  #isPausing = false;
  #turn = 0;

  /** @param admit stores an entry, and returns whether it was new */
  constructor(core: PeerCore, table: RosterTable, admit: (text: string) => boolean, isOverflow = false) {
    this.#core = core;
    this.#table = table;
    this.#admit = admit;
    this.#isOverflow = isOverflow;
  }

  offer(node: NodeId, wantsReply = false): void {
    this.#send(node, { kind: 'digest', digest: this.#digest, ...(wantsReply && { wantsReply }) });
  }

  /** Offers the roster to the next neighbours in turn. */
  offerToSome(count = 1): void {
    const peers = this.#core.transport.peers();
    for (let left = Math.min(count, peers.length); left > 0; left--) {
      // The list is sorted, so without an offset of its own each node would choose the same neighbours.
      const offset = peers.findIndex((node) => node > this.#core.self);
      this.offer(peers[(Math.max(0, offset) + this.#turn++) % peers.length]!, true);
    }
  }

  spread(): void {
    this.offerToSome(fanOut);
  }

  sendEntries(to: NodeId, nodes: readonly string[]): void {
    let entries: string[] = [];
    let charCount = 0;
    for (const { text } of [...new Set(nodes)].flatMap(
      (node) => this.#table.entries.get(node as NodeId) ?? [],
    )) {
      if (text.length > limits.stringLengthMax) {
        this.#send(to, { kind: 'long-entry', pieces: splitText(text) });
        continue;
      }
      if (charCount + text.length > packetCharsMax) {
        this.#send(to, { kind: 'entries', entries });
        entries = [];
        charCount = 0;
      }
      entries.push(text);
      charCount += text.length;
    }
    if (entries.length > 0) this.#send(to, { kind: 'entries', entries });
  }

  receive(from: NodeId, body: JsonObject): void {
    const { data: message } = messageSchema.safeParse(body);
    switch (message?.kind) {
      case 'digest':
        if (message.wantsReply) this.offer(from);
        if (this.#waiting.size < waitingMax) this.#waiting.set(message.digest, from);
        if (!this.#isPausing) this.#pullNext();
        return;
      case 'buckets':
        return this.#sendVersions(from, message.buckets);
      case 'versions': {
        const nodes = message.versions.flatMap(([node, seq]) => (seq > this.#table.seqOf(node) ? node : []));
        if (nodes.length > 0) this.#send(from, { kind: 'want', nodes });
        return;
      }
      case 'want':
        return this.sendEntries(from, message.nodes);
      case 'entries':
        if (message.entries.filter(this.#admit).length > 0) this.#later('spread', () => this.spread());
        return;
      case 'long-entry':
        if (this.#admit(message.pieces.join(''))) this.#later('spread', () => this.spread());
        return;
      default:
        this.#core.countIgnored('roster', 'malformed');
    }
  }

  get #digest(): string {
    const buckets = this.#table.digests.list();
    if (this.#root?.buckets !== buckets) {
      this.#root = { buckets, digest: toHex(this.#core.keys.hash(utf8(buckets.join())).subarray(0, 8)) };
    }
    return this.#root.digest;
  }

  #pullNext(): void {
    this.#waiting.delete(this.#digest);
    const [next] = this.#waiting;
    this.#isPausing = next !== undefined;
    if (next === undefined) return;

    const [digest, node] = next;
    this.#waiting.delete(digest);
    this.#send(node, { kind: 'buckets', buckets: this.#table.digests.list() });
    this.#later('pull', () => this.#pullNext());
  }

  #sendVersions(to: NodeId, buckets: readonly string[]): void {
    const nodes = this.#table.digests.namesWhereDifferent(buckets);
    const versions = nodes.map((node): [string, number] => [node, this.#table.seqOf(node)]);
    for (let at = 0; at < versions.length; at += nodesPerPacket) {
      this.#send(to, { kind: 'versions', versions: versions.slice(at, at + nodesPerPacket) });
    }
  }

  #later(name: string, action: () => void): void {
    const timer = this.#isOverflow ? `overflow ${name}` : name;
    const dueAtMs = this.#core.clock.nowMs() + pullGapMs;
    this.#core.timers.apply('roster', { type: 'set-timer', timer, dueAtMs }, action);
  }

  #send(to: NodeId, message: Message): void {
    const body = this.#isOverflow ? { overflow: message } : message;
    const bytes = encodePacket({ packet: 'machine', machine: 'roster', body });
    this.#core.turn.afterCommit(() => this.#core.transport.send(to, bytes));
  }
}

function splitText(text: string): string[] {
  const size = limits.stringLengthMax;
  return Array.from({ length: Math.ceil(text.length / size) }, (_, at) =>
    text.slice(at * size, (at + 1) * size),
  );
}
