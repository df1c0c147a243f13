/**
 * Prevents replay of old records by tracking the highest sequence number of each capability, across updates,
 * withdrawals and restarts. A stored record serves as its own entry. A separate entry is needed once it is removed, or
 * if an older version could outlive it.
 */

import { compareText } from '../protocol/bytes.ts';
import { CompactMap } from '../protocol/collections/compact-map.ts';
import type { Persist } from '../protocol/machine.ts';
import type { StoredRow } from '../protocol/ports.ts';
import { discoveryLimits } from './limits.ts';

export interface SequenceEntry {
  readonly seq: number;
  /** Of two records with one sequence number the one with the larger hash wins, so that all readers agree. */
  readonly id: string;
  /** After this moment nothing older can still be valid, so the entry may go. Unix ms. */
  readonly forgetAtMs: number;
}

/**
 * `new`: accept. `same`: duplicate. `old`: rollback. `fork`: one sequence number was signed twice. `full`: at capacity.
 */
export type SequenceVerdict = 'new' | 'same' | 'old' | 'fork' | 'full';

/** The newest stored record of one (agent, capability) pair. */
export interface HeldSequence {
  readonly seq: number;
  readonly id: string;
  readonly expiresAtMs: number;
}

/** The stored records, by (agent, capability) pair. */
export interface HeldSequences {
  readonly size: number;
  sequenceOf(key: string): HeldSequence | undefined;
}

/** The rest is for the records that arrive until the next purge. */
const keptShare = 0.9;

const holdsNone: HeldSequences = { size: 0, sequenceOf: () => undefined };

export class SequenceMemory {
  readonly #entries = new CompactMap<string, SequenceEntry>();
  readonly #bucket: string;
  readonly #held: HeldSequences;
  readonly #entriesMax: number;

  constructor(
    bucket: string,
    held: HeldSequences = holdsNone,
    entriesMax: number = discoveryLimits.sequencesMax,
  ) {
    this.#bucket = bucket;
    this.#held = held;
    this.#entriesMax = entriesMax;
  }

  /** Classifies a record by its sequence number. A fork that wins the tie-break counts as `new`. */
  judge(key: string, seq: number, id: string): SequenceVerdict {
    return this.judgeBeside(this.#held.sequenceOf(key), key, seq, id);
  }

  /** Judges a sequence number, given the stored record of the same pair. */
  judgeBeside(held: HeldSequence | undefined, key: string, seq: number, id: string): SequenceVerdict {
    const known = this.#newest(key, held);
    if (known === undefined) return this.size < this.#entriesMax ? 'new' : 'full';
    if (seq > known.seq) return 'new';
    if (seq < known.seq) return 'old';
    if (id === known.id) return 'same';
    return compareText(id, known.id) > 0 ? 'new' : 'fork';
  }

  /**
   * Call before storing a new record. It drops the separate entry, unless that protects for longer than the new record
   * will.
   */
  taken(
    key: string,
    { seq, id, expiresAtMs }: HeldSequence,
    before = this.#held.sequenceOf(key),
  ): readonly Persist[] {
    const entry = this.#entries.get(key);
    const protectedUntilMs = Math.max(entry?.forgetAtMs ?? 0, before === undefined ? 0 : forgetAt(before));
    if (protectedUntilMs > forgetAt({ expiresAtMs })) {
      return [this.#keep(key, { seq, id, forgetAtMs: protectedUntilMs })];
    }
    return entry === undefined ? [] : [this.#drop(key)];
  }

  /** Remember a record that is no longer held until its expiry plus the longest life that an older one can have. */
  remember(key: string, { seq, id, expiresAtMs }: HeldSequence): Persist {
    const known = this.#entries.get(key);
    const forgetAtMs = Math.max(forgetAt({ expiresAtMs }), known?.forgetAtMs ?? 0);
    const isNewest = known === undefined || isAfter({ seq, id }, known);
    return this.#keep(key, { ...(isNewest ? { seq, id } : { seq: known.seq, id: known.id }), forgetAtMs });
  }

  /** Drops the entry of a record that was removed while still valid, so that it can be accepted again. */
  forget(key: string): readonly Persist[] {
    return this.#entries.has(key) ? [this.#drop(key)] : [];
  }

  /** Drops the entries that protect against nothing any more, and the oldest if the others would keep new records out. */
  purge(nowMs: number): readonly Persist[] {
    const gone: Persist[] = [];
    for (const [key, entry] of this.#entries) {
      if (entry.forgetAtMs > nowMs && this.size <= keptShare * this.#entriesMax) continue;
      gone.push(this.#drop(key));
    }
    return gone;
  }

  /** Take in what a former run persisted; rows that are no entries are left out. */
  load(rows: readonly StoredRow[]): void {
    for (const row of rows) {
      const entry = readEntry(row);
      if (entry !== undefined) this.#entries.set(row.key, entry);
    }
  }

  /** The number of pairs remembered. A pair that is both stored and has an entry counts twice. */
  get size(): number {
    return this.#entries.size + this.#held.size;
  }

  highest(key: string): number {
    return this.#newest(key, this.#held.sequenceOf(key))?.seq ?? 0;
  }

  #newest(key: string, held: HeldSequence | undefined): Pick<HeldSequence, 'seq' | 'id'> | undefined {
    const entry = this.#entries.get(key);
    if (held === undefined || entry === undefined) return held ?? entry;
    return isAfter(entry, held) ? entry : held;
  }

  #keep(key: string, entry: SequenceEntry): Persist {
    this.#entries.set(key, entry);
    const value = JSON.stringify([entry.seq, entry.id, entry.forgetAtMs]);
    return { type: 'persist', bucket: this.#bucket, key, value };
  }

  #drop(key: string): Persist {
    this.#entries.delete(key);
    return { type: 'persist', bucket: this.#bucket, key, value: null };
  }
}

function forgetAt({ expiresAtMs }: Pick<HeldSequence, 'expiresAtMs'>): number {
  return expiresAtMs + discoveryLimits.recordLifetimeMs;
}

function isAfter(
  sequence: Pick<HeldSequence, 'seq' | 'id'>,
  other: Pick<HeldSequence, 'seq' | 'id'>,
): boolean {
  return sequence.seq === other.seq ? compareText(sequence.id, other.id) > 0 : sequence.seq > other.seq;
}

function readEntry(row: StoredRow): SequenceEntry | undefined {
  if (typeof row.value !== 'string') return undefined;
  try {
    const [seq, id, forgetAtMs] = JSON.parse(row.value) as [unknown, unknown, unknown];
    const isEntry = Number.isSafeInteger(seq) && typeof id === 'string' && Number.isSafeInteger(forgetAtMs);
    return isEntry ? { seq: seq as number, id: id as string, forgetAtMs: forgetAtMs as number } : undefined;
  } catch {
    return undefined;
  }
}
