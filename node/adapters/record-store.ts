/** Stores the DHT records that this node holds for others: bounded, expiring, and only the newest for each slot. */
import { compareBytes, toHex } from '../../protocol/bytes.ts';
import type { RecordFacts, RecordValidator } from '../../protocol/ports.ts';

/** Maximum record size. It fits a capability record with its description and schema names. */
export const recordBytesMax = 4 * 1024;
/** Maximum number of records per key. A bucket of similar capabilities exceeds it only above 10⁵ agents. */
export const recordsPerKeyMax = 64;
const storeBytesMax = 16 * 1024 * 1024;
/** Estimated memory overhead per entry. */
const entryBytes = 256;
/** Maximum lifetime regardless of the record's own expiry. Authors must republish at least daily. */
const lifeMsMax = 24 * 3_600_000;
/** Nobody asks for most keys again, so a write drops all expired records, at most this often. */
const sweepMs = { usual: 600_000, whenFull: 1_000 };

interface Held extends RecordFacts {
  readonly bytes: Uint8Array;
}

export interface RecordStore {
  /** Stores a record. Returns false if it is invalid, older than the stored one, or over a limit. */
  put(key: Uint8Array, record: Uint8Array, nowMs: number): boolean;
  /** Returns the records stored under the key, sorted by their bytes. */
  get(key: Uint8Array, nowMs: number): readonly Uint8Array[];
  readonly bytes: number;
}

export function createRecordStore(validate: RecordValidator): RecordStore {
  const keys = new Map<string, Map<string, Held>>();
  let bytes = 0;
  let sweptAtMs = Number.NEGATIVE_INFINITY;

  function put(key: Uint8Array, record: Uint8Array, nowMs: number): boolean {
    if (record.length > recordBytesMax) return false;
    const facts = validate(key, record);
    if (facts === undefined || facts.expiresAtMs <= nowMs) return false;
    const hasRoom = () => bytes + record.length + entryBytes <= storeBytesMax;
    if (Math.abs(nowMs - sweptAtMs) >= (hasRoom() ? sweepMs.usual : sweepMs.whenFull)) sweep(nowMs);

    const name = toHex(key);
    const slots = keys.get(name) ?? new Map<string, Held>();
    const old = slots.get(facts.slot);
    if (old !== undefined && isNewer(old, { ...facts, bytes: record })) return false;
    if (slots.size >= recordsPerKeyMax) dropExpired(slots, nowMs);
    if (!hasRoom() || (old === undefined && slots.size >= recordsPerKeyMax)) return false;

    keys.set(name, slots);
    drop(slots, facts.slot);
    const expiresAtMs = Math.min(facts.expiresAtMs, nowMs + lifeMsMax);
    // The record may be a view of a much larger buffer.
    slots.set(facts.slot, { ...facts, expiresAtMs, bytes: new Uint8Array(record) });
    bytes += record.length + entryBytes;
    return true;
  }

  function drop(slots: Map<string, Held>, slot: string): void {
    const held = slots.get(slot);
    if (held === undefined) return;
    slots.delete(slot);
    bytes -= held.bytes.length + entryBytes;
  }

  function dropExpired(slots: Map<string, Held>, nowMs: number): void {
    for (const [slot, held] of slots) if (held.expiresAtMs <= nowMs) drop(slots, slot);
  }

  function sweep(nowMs: number): void {
    sweptAtMs = nowMs;
    for (const [name, slots] of keys) {
      dropExpired(slots, nowMs);
      if (slots.size === 0) keys.delete(name);
    }
  }

  return {
    put,
    get(key, nowMs) {
      const slots = keys.get(toHex(key));
      if (slots === undefined) return [];
      dropExpired(slots, nowMs);
      if (slots.size === 0) keys.delete(toHex(key));
      return [...slots.values()].map((held) => held.bytes).sort(compareBytes);
    },
    get bytes() {
      return bytes;
    },
  };
}

/** Compares two records of one slot. Equal sequence numbers are decided by the bytes, so that all holders agree. */
function isNewer(a: Held, b: Held): boolean {
  return a.seq > b.seq || (a.seq === b.seq && compareBytes(a.bytes, b.bytes) > 0);
}
