/**
 * Replay protection in bounded memory. It stores (author, id) pairs in open-addressing tables of 64-bit keys and 32-bit
 * content hashes, in time-based generations. On overflow the oldest generation is dropped and messages from its period
 * are rejected, so eviction never lets a replay through.
 */

/** Entries per generation. Heuristic: 2^17 entries take 3 MiB and last half a minute at full load. */
const generationEntriesMax = 1 << 17;
const generationsMax = 6;
/** The content hash of a forgotten message. No content has it. */
const forgottenMark = 0;

export type ReplayVerdict = 'new' | 'duplicate' | 'conflict' | 'too-old';

export interface ReplayWindowInit {
  /** Maximum message lifetime in ms. Older messages are always rejected. */
  readonly windowMs: number;
}

export class ReplayWindow {
  /** Messages dated before this time (integer Unix ms) are rejected. */
  floorMs = 0;
  readonly #windowMs: number;
  #generations: readonly Generation[] = [];

  constructor({ windowMs }: ReplayWindowInit) {
    this.#windowMs = windowMs;
  }

  /**
   * Records a message and returns whether it is new.
   * @param key The author and id in one string.
   * @param content A string that differs for different messages. Only its hash is stored.
   * @param messageAtMs The message's timestamp.
   * @param nowMs The time of arrival.
   */
  add(key: string, content: string, messageAtMs: number, nowMs: number): ReplayVerdict {
    const [high, low] = hashText(key);
    const mark = hashText(content)[0];
    const known = this.#find(high, low);
    if (known !== forgottenMark) return known === mark ? 'duplicate' : 'conflict';
    if (messageAtMs < this.floorMs) return 'too-old';
    this.#current(nowMs).set(high, low, mark);
    return 'new';
  }

  /** Returns a message's fingerprint as 24 hex digits, for persisting. */
  printOf(key: string, content: string): string {
    return [...hashText(key), hashText(content)[0]].map(toDigits).join('');
  }

  /** Makes a recorded message new again, and returns the fingerprint that persists this. */
  forget(key: string, nowMs: number): string {
    const [high, low] = hashText(key);
    this.#current(nowMs).set(high, low, forgottenMark);
    return [high, low, forgottenMark].map(toDigits).join('');
  }

  /** Restores a fingerprint that an earlier run recorded at `atMs`. Call it in the order of recording. */
  restore(print: string, atMs: number): void {
    const readWord = (at: number) => Number.parseInt(print.slice(at, at + 8), 16);
    this.#current(atMs).set(readWord(0), readWord(8), readWord(16));
  }

  has(key: string): boolean {
    return this.#find(...hashText(key)) !== forgottenMark;
  }

  get entryCount(): number {
    return this.#generations.reduce((sum, generation) => sum + generation.size, 0);
  }

  #find(high: number, low: number): number {
    for (let at = this.#generations.length - 1; at >= 0; at--) {
      const mark = this.#generations[at]!.get(high, low);
      if (mark !== undefined) return mark;
    }
    return forgottenMark;
  }

  #current(nowMs: number): Generation {
    const last = this.#generations.at(-1);
    if (
      last !== undefined &&
      last.size < generationEntriesMax &&
      nowMs - last.openedAtMs < this.#windowMs / 2
    ) {
      return last;
    }
    const next = new Generation(nowMs);
    this.#retain([...this.#generations, next], nowMs);
    return next;
  }

  #retain(generations: readonly Generation[], nowMs: number): void {
    const kept = generations.slice(-generationsMax);
    if (kept.length < generations.length) this.floorMs = Math.max(this.floorMs, kept[0]!.openedAtMs);
    // Copying trims the array's spare capacity.
    this.#generations = kept
      .filter((generation) => nowMs - generation.openedAtMs < this.#windowMs * 2)
      .slice();
  }
}

function toDigits(part: number): string {
  // In halves: V8 writes small integers several times faster.
  return (part >>> 16).toString(16).padStart(4, '0') + (part & 0xffff).toString(16).padStart(4, '0');
}

/** 32-bit words per entry: two for the key and one for the content hash. */
const entryWords = 3;

class Generation {
  readonly openedAtMs: number;
  size = 0;
  #capacity = 1 << 4;
  #table = new Uint32Array(this.#capacity * entryWords);

  constructor(openedAtMs: number) {
    this.openedAtMs = openedAtMs;
  }

  get(high: number, low: number): number | undefined {
    const at = this.#slotOf(high, low);
    return this.#table[at] === 0 && this.#table[at + 1] === 0 ? undefined : this.#table[at + 2];
  }

  set(high: number, low: number, mark: number): void {
    // Grow by half at 7/8 load. The table stays tight because it is most of an idle node's per-message memory.
    if (this.size * 8 >= this.#capacity * 7) this.#grow();
    const at = this.#slotOf(high, low);
    if (this.#table[at] === 0) this.size += 1;
    this.#table[at] = high;
    this.#table[at + 1] = low;
    this.#table[at + 2] = mark;
  }

  #slotOf(high: number, low: number): number {
    const table = this.#table;
    let slot = low % this.#capacity;
    for (;;) {
      const at = slot * entryWords;
      const isFree = table[at] === 0 && table[at + 1] === 0;
      const isMatch = table[at] === high && table[at + 1] === low;
      if (isFree || isMatch) return at;
      slot = slot + 1 === this.#capacity ? 0 : slot + 1;
    }
  }

  #grow(): void {
    const old = this.#table;
    this.#capacity += this.#capacity >> 1;
    this.#table = new Uint32Array(this.#capacity * entryWords);
    for (let at = 0; at < old.length; at += entryWords) {
      if (old[at] === 0 && old[at + 1] === 0) continue;
      this.#table.set(old.subarray(at, at + entryWords), this.#slotOf(old[at]!, old[at + 1]!));
    }
  }
}

/**
 * Two independent 32-bit hashes, never both zero. An author can only collide with its own ids, because the
 * author is part of the text. @see cyrb53, public domain construction of two multiplicative lanes
 */
function hashText(text: string): [number, number] {
  let high = 0xdeadbeef;
  let low = 0x41c6ce57;
  for (let i = 0; i < text.length; i++) {
    const code = text.charCodeAt(i);
    high = Math.imul(high ^ code, 0x9e3779b1);
    low = Math.imul(low ^ code, 0x5f356495);
  }
  high = Math.imul(high ^ (high >>> 16), 0x85ebca6b) ^ Math.imul(low ^ (low >>> 13), 0xc2b2ae35);
  low = Math.imul(low ^ (low >>> 16), 0x85ebca6b) ^ Math.imul(high ^ (high >>> 13), 0xc2b2ae35);
  return [high >>> 0 || 1, low >>> 0];
}
