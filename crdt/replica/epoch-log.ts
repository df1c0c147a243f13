/** One author's epoch (a hash chain of frames): its head, its frame hashes and its grammar index. */

import type { Did } from '../../protocol/brand.ts';
import { toHex } from '../../protocol/bytes.ts';
import { Refused } from '../frames/byte-reader.ts';
import { copyTimesKey } from '../frames/copy-times.ts';
import { clientOfEpoch, type Frame } from '../frames/frame.ts';
import { type ChainIndex, type FrameMark, GrammarIndex, type Slot } from '../frames/grammar-index.ts';
import { parseUpdate } from '../frames/update-parser.ts';
import type { ValuePool } from '../frames/value-pool.ts';
import { type StoredChain, StoredIndex } from './chain-store.ts';

/** Maximum total size of one epoch's updates. An author that needs more starts a new epoch with a checkpoint. */
export const epochBytesMax = 64 * 1024 * 1024;
/** Bytes stored of each frame's hash. Finding a collision would take 2^64 operations (birthday bound). */
const hashBytesKept = 16;

export type ChainProblem =
  'gap' | 'duplicate' | 'conflict' | 'broken-chain' | 'time-reversed' | 'other-key' | 'quota';

export class EpochLog {
  readonly author: Did;
  readonly epoch: string;
  /** The session key of the whole epoch, if any. */
  readonly key: Did | undefined;
  /** Holds the index and the hashes, if they are on disk. */
  readonly stored: StoredChain | undefined;
  index: ChainIndex;
  seq = -1;
  /** The hex hash of the frame at `seq`. Empty before the first frame. */
  head = '';
  lastAt = 0;
  bytes = 0;
  /** Frames above this seq are invalid because the author equivocated. */
  frozenAt: number | undefined;
  /** Frames above this seq are invalid because the author was removed. */
  cutAt: number | undefined;
  /** True if a checkpoint replaced this epoch and the replica has its successor. */
  isSuperseded = false;
  /** True while the epoch is being reloaded from the store. It accepts no frames during that time. */
  isRebuilding = false;
  /** The epoch's bucket in anti-entropy summaries; see `sync.ts`. */
  bucket: number | undefined;
  /** The highest seq that a peer has reported. */
  offeredSeq = -1;
  private members = '';
  private hashes = new Uint8Array(4 * hashBytesKept);

  constructor(author: Did, epoch: string, key: Did | undefined, stored?: StoredChain) {
    this.author = author;
    this.epoch = epoch;
    this.key = key;
    this.stored = stored;

    const client = clientOfEpoch(epoch);
    this.index = stored === undefined ? new GrammarIndex(client) : new StoredIndex(client, stored);
    if (stored?.state === undefined) return;

    this.seq = stored.state.seq;
    this.head = stored.state.head;
    this.lastAt = stored.state.lastAt;
    this.bytes = stored.state.bytes;
    this.isSuperseded = stored.state.isSuperseded;
  }

  /** The highest seq that can be valid. */
  get limit(): number {
    return Math.min(this.frozenAt ?? Number.POSITIVE_INFINITY, this.cutAt ?? Number.POSITIVE_INFINITY);
  }

  /** The number of the epoch's frames or of its keys, whichever is greater. */
  get writeCount(): number {
    return Math.max(this.seq + 1, this.index.count - Number(this.index.has(copyTimesKey)));
  }

  hasHash(seq: number, hash: Uint8Array): boolean {
    return this.hashAt(seq).every((byte, at) => byte === hash[at]);
  }

  private hashAt(seq: number): Uint8Array {
    return this.stored?.hashAt(seq) ?? this.hashes.subarray(seq * hashBytesKept, (seq + 1) * hashBytesKept);
  }

  /** Whether `hash` (hex) is the hash of the local frame at `seq`. */
  hasName(seq: number, hash: string): boolean {
    if (seq < 0) return false;
    if (seq === this.seq) return hash === this.head;
    return seq < this.seq && toHex(this.hashAt(seq)) === hash.slice(0, 2 * hashBytesKept);
  }

  /** Returns why this frame cannot be appended to the chain, or `undefined` if it can. */
  findProblem(frame: Frame): ChainProblem | undefined {
    if (frame.seq <= this.seq) return this.hasHash(frame.seq, frame.hash) ? 'duplicate' : 'conflict';
    if (frame.seq > this.seq + 1) return 'gap';
    if (this.seq >= 0 && frame.prev !== this.head) return 'broken-chain';
    if (frame.key !== this.key) return 'other-key';
    if (frame.at < this.lastAt) return 'time-reversed';
    return this.bytes + frame.update.length > epochBytesMax ? 'quota' : undefined;
  }

  /** Validates a frame against the write grammar and appends it. {@link findProblem} must have found no problem. */
  append(frame: Frame, pool: ValuePool): Slot[] | Refused {
    const parsed = parseUpdate(frame.update, pool);
    if (parsed instanceof Refused) return parsed;
    const checked = this.index.check(parsed);
    if (checked instanceof Refused) return checked;
    this.seq = frame.seq;
    this.head = nameOf(frame.hash);
    this.lastAt = frame.at;
    this.bytes += frame.update.length;

    const slots = this.index.apply(checked, this.markOf(frame));
    if (this.stored === undefined) this.keepHash(frame.seq, frame.hash);
    else this.save(this.stored, frame.hash);
    return slots;
  }

  private save(stored: StoredChain, hash: Uint8Array): undefined {
    const { author, epoch, key, seq, head, lastAt, bytes, isSuperseded } = this;
    const { endClock, count: keyCount } = this.index;
    const state = { author, epoch, key, seq, head, lastAt, bytes, isSuperseded, endClock, keyCount };
    stored.advance(state, hash.subarray(0, hashBytesKept));
  }

  /** Builds a frame's position marker. It reuses the chain's strings instead of retaining a copy per frame. */
  private markOf({ seq, at, members }: Frame): FrameMark {
    if (members !== this.members) this.members = members;
    return { epoch: this.epoch, seq, at, members: this.members };
  }

  private keepHash(seq: number, hash: Uint8Array): undefined {
    if ((seq + 1) * hashBytesKept > this.hashes.length) {
      // Grow by only a quarter, because spare capacity adds up across many authors.
      const more = Math.max(4, seq >> 2) * hashBytesKept;
      const larger = new Uint8Array(this.hashes.length + more);
      larger.set(this.hashes);
      this.hashes = larger;
    }
    this.hashes.set(hash.subarray(0, hashBytesKept), seq * hashBytesKept);
  }
}

/** Converts a hash to a flat hex string. A concatenated V8 rope would take two kilobytes until it is flattened. */
function nameOf(hash: Uint8Array): string {
  if (typeof Buffer === 'undefined') return toHex(hash);
  return Buffer.from(hash.buffer, hash.byteOffset, hash.byteLength).toString('hex');
}

/** Returns `author/epoch`, which identifies a chain within a space. */
export function logId(author: Did, epoch: string): string {
  return `${author}/${epoch}`;
}
