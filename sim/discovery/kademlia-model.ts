/**
 * A Kademlia model with real k-buckets that go stale and real iterative lookups. A lookup completes in one call and
 * returns its message count and a modelled duration.
 *
 * @see Maymounkov and Mazières 2002, Kademlia
 */
import type { NodeId } from '../../protocol/brand.ts';
import { hashParts } from './stand-ins.ts';

const bucketSize = 20;
const parallel = 3;
/** A request contains a key and a node id. An answer contains twenty ids with addresses. */
const requestBytes = 100;
const answerBytes = bucketSize * 80;

interface Contact {
  readonly node: NodeId;
  /** The first 32 bits of the node's hash: enough for thousands of nodes. */
  readonly place: number;
  readonly buckets: Contact[][];
  isAlive: boolean;
}

export interface ModelledLookup {
  readonly nodes: readonly NodeId[];
  readonly messageCount: number;
  readonly byteCount: number;
  readonly durationMs: number;
}

export class KademliaModel {
  readonly #contacts = new Map<NodeId, Contact>();
  readonly #random: () => number;

  constructor(random: () => number) {
    this.#random = random;
  }

  /** Joins through a bootstrap node, then looks up its own key and a few others to fill the routing tables. */
  join(node: NodeId, bootstrap: NodeId | undefined): void {
    const contact: Contact = { node, place: placeOf(hashParts(node)), buckets: [], isAlive: true };
    for (let i = 0; i <= 32; i++) contact.buckets.push([]);
    this.#contacts.set(node, contact);
    const first = bootstrap === undefined ? undefined : this.#contacts.get(bootstrap);
    if (first === undefined) return;
    learn(contact, first);
    learn(first, contact);
    this.#lookup(contact, contact.place, bucketSize);
    for (let bit = 0; bit < 4; bit++) {
      this.#lookup(contact, (contact.place ^ (1 << (31 - bit))) >>> 0, bucketSize);
    }
  }

  leave(node: NodeId): void {
    const contact = this.#contacts.get(node);
    if (contact !== undefined) contact.isAlive = false;
    this.#contacts.delete(node);
  }

  /** Refreshes a node's routing table. */
  refresh(node: NodeId): void {
    const contact = this.#contacts.get(node)!;
    this.#lookup(contact, contact.place, bucketSize);
    this.#lookup(contact, Math.floor(this.#random() * 2 ** 32), bucketSize);
  }

  /** Returns the responsive nodes closest to a key, closest first. They may include the querying node. */
  closest(from: NodeId, key: Uint8Array, count: number): ModelledLookup {
    return this.#lookup(this.#contacts.get(from)!, placeOf(key), count);
  }

  #lookup(from: Contact, place: number, count: number): ModelledLookup {
    const byDistance = (a: Contact, b: Contact) => ((a.place ^ place) >>> 0) - ((b.place ^ place) >>> 0);
    let list = nearestIn(from, place);
    const asked = new Set<Contact>([from]);
    const seen = new Set<Contact>(list);
    const cost = { messageCount: 0, byteCount: 0, durationMs: 0 };
    for (;;) {
      const batch = list
        .slice(0, count)
        .filter((contact) => !asked.has(contact))
        .slice(0, parallel);
      if (batch.length === 0) break;
      let anyLost = false;
      for (const contact of batch) {
        asked.add(contact);
        cost.messageCount += 1;
        cost.byteCount += requestBytes;
        if (!contact.isAlive) {
          anyLost = true;
          forget(from, contact);
          list = list.filter((other) => other !== contact);
          continue;
        }
        cost.messageCount += 1;
        cost.byteCount += answerBytes;
        learn(from, contact);
        learn(contact, from);
        for (const other of nearestIn(contact, place)) {
          if (other === from || seen.has(other)) continue;
          seen.add(other);
          list.push(other);
        }
      }
      cost.durationMs += anyLost ? 500 : 60 + Math.floor(this.#random() * 60);
      list = list.sort(byDistance).slice(0, bucketSize);
    }
    const closest = [...list, from].sort(byDistance).slice(0, count);
    return { ...cost, nodes: closest.map((contact) => contact.node) };
  }
}

function placeOf(bytes: Uint8Array): number {
  return new DataView(bytes.buffer, bytes.byteOffset).getUint32(0);
}

function bucketFor(owner: Contact, other: Contact): Contact[] {
  return owner.buckets[Math.clz32(owner.place ^ other.place)]!;
}

/** Adds a contact unless the bucket is full. As in the paper, old contacts are preferred. */
function learn(owner: Contact, other: Contact): void {
  if (owner === other) return;
  const bucket = bucketFor(owner, other);
  if (bucket.length < bucketSize && !bucket.includes(other)) bucket.push(other);
}

function forget(owner: Contact, other: Contact): void {
  const bucket = bucketFor(owner, other);
  const at = bucket.indexOf(other);
  if (at >= 0) bucket.splice(at, 1);
}

/** Returns the twenty contacts nearest to a position, starting from that position's bucket. */
function nearestIn(owner: Contact, place: number): Contact[] {
  const prefix = Math.clz32(owner.place ^ place);
  const found = [...owner.buckets[prefix]!];
  // Deeper buckets are all about as near as the owner, and shallower ones are increasingly far.
  if (found.length < bucketSize) for (let i = prefix + 1; i <= 32; i++) found.push(...owner.buckets[i]!);
  for (let i = prefix - 1; i >= 0 && found.length < bucketSize; i--) found.push(...owner.buckets[i]!);
  return found.sort((a, b) => ((a.place ^ place) >>> 0) - ((b.place ^ place) >>> 0)).slice(0, bucketSize);
}
