/**
 * A strict parser for the subset of Yjs V1 updates that the write grammar allows (rules G1, G3, G7). Yjs itself is
 * unsafe on untrusted input: version 13.6.33 has two parsers that disagree, creates types while parsing, and allocates
 * whatever a count claims.
 *
 * @see yjs 13.6.33 src/utils/UpdateDecoder.js and src/structs/Item.js for the wire format
 */
import { ByteReader, catchRefusal, Refused } from './byte-reader.ts';
import { type EntryValue, isForbiddenKey, readValue } from './entry-value.ts';
import type { ValuePool } from './value-pool.ts';

/** The name of the one root map an author writes to. */
export const rootName = 'entries';

/** Maximum size of one frame's update. 50 claims take about 8 kB, and the JSON record must fit in a 64 KiB packet. */
export const updateBytesMax = 32 * 1024;
/** Maximum number of Yjs structs in one frame. */
export const structCountMax = 4_096;
/** Maximum length of an entry's key, in bytes. */
export const keyBytesMax = 256;
/** Maximum length of one run of deleted clocks. Runs arise only when one transaction overwrites a key many times. */
export const deletedLengthMax = 4_096;

/** One keyed item. `key` is known on the wire only for the first write of a key; later ones name an origin. */
export interface ParsedStruct {
  readonly clock: number;
  readonly length: number;
  readonly key: string | undefined;
  /** The clock of the key's previous write, or -1 for its first write. */
  readonly origin: number;
  /** `undefined` for content that its own transaction already deleted. */
  readonly value: EntryValue | undefined;
  /** The byte range of the content within the update. */
  readonly contentFrom: number;
  readonly contentTo: number;
}

export interface ParsedUpdate {
  /** The one Yjs client of structs and deletes. */
  readonly client: number;
  readonly structs: readonly ParsedStruct[];
  /** Sorted, disjoint pairs: clock, length. */
  readonly deletes: readonly number[];
}

const contentDeleted = 1;
const contentBinary = 3;
const contentAny = 8;
const hasOrigin = 0x80;
const hasRightOrigin = 0x40;
const hasKey = 0x20;

/** Parses an update of at most {@link updateBytesMax} bytes, or returns why it is invalid. Never throws. */
export function parseUpdate(bytes: Uint8Array, pool?: ValuePool): ParsedUpdate | Refused {
  if (bytes.length > updateBytesMax) return new Refused('too-large');
  return catchRefusal(() => readUpdate(new ByteReader(bytes, pool)));
}

function readUpdate(reader: ByteReader): ParsedUpdate {
  const blockCount = reader.varUint();
  if (blockCount > 1) throw new Refused('client-blocks');
  const structs: ParsedStruct[] = [];
  let client = -1;
  if (blockCount === 1) client = readBlock(reader, structs);
  const deletes: number[] = [];
  client = readDeletes(reader, client, deletes);
  reader.end();
  if (structs.length === 0 && deletes.length === 0) throw new Refused('empty');
  return { client, structs, deletes };
}

function readBlock(reader: ByteReader, structs: ParsedStruct[]): number {
  const structCount = reader.count(2);
  if (structCount === 0 || structCount > structCountMax) throw new Refused('count');
  const client = reader.varUint();
  let clock = reader.varUint();
  for (let i = 0; i < structCount; i++) {
    const struct = readStruct(reader, client, clock);
    structs.push(struct);
    clock += struct.length;
  }
  return client;
}

function readStruct(reader: ByteReader, client: number, clock: number): ParsedStruct {
  const info = reader.uint8();
  const kind = info & 0x1f;
  if (kind !== contentAny && kind !== contentDeleted && kind !== contentBinary) {
    throw new Refused('content-kind');
  }
  if ((info & hasRightOrigin) !== 0) throw new Refused('right-origin');
  if ((info & hasKey) === 0) throw new Refused('flags');
  let origin = -1;
  let key: string | undefined;
  if ((info & hasOrigin) !== 0) {
    if (reader.varUint() !== client) throw new Refused('client');
    origin = reader.varUint();
    if (origin >= clock) throw new Refused('origin');
  } else {
    key = readParentAndKey(reader);
  }
  const contentFrom = reader.at;
  let length = 1;
  let value: EntryValue | undefined;
  if (kind === contentDeleted) {
    length = reader.varUint();
    if (length === 0 || length > deletedLengthMax) throw new Refused('length');
  } else {
    value = kind === contentAny ? readOne(reader) : readBytes(reader);
  }
  return { clock, length, key, origin, value, contentFrom, contentTo: reader.at };
}

function readParentAndKey(reader: ByteReader): string {
  if (reader.varUint() !== 1) throw new Refused('parent');
  if (reader.text(keyBytesMax) !== rootName) throw new Refused('root');
  const key = reader.text(keyBytesMax);
  if (key.length === 0) throw new Refused('key-length');
  if (isForbiddenKey(key)) throw new Refused('forbidden-key');
  return key;
}

function readOne(reader: ByteReader): EntryValue {
  if (reader.varUint() !== 1) throw new Refused('length');
  return readValue(reader);
}

/** Copies the bytes, so that an entry does not retain the whole update. */
function readBytes(reader: ByteReader): EntryValue {
  return reader.take(reader.varUint()).slice();
}

/** Reads the delete set and checks the part of rule G6 that needs no earlier state. */
function readDeletes(reader: ByteReader, client: number, deletes: number[]): number {
  const blockCount = reader.varUint();
  if (blockCount === 0) return client;
  if (blockCount > 1) throw new Refused('delete-set');
  const owner = reader.varUint();
  if (client !== -1 && owner !== client) throw new Refused('client');
  const count = reader.count(2);
  if (count === 0) throw new Refused('delete-set');
  let next = 0;
  for (let i = 0; i < count; i++) {
    const clock = reader.varUint();
    const length = reader.varUint();
    if (length === 0 || clock < next) throw new Refused('delete-set');
    deletes.push(clock, length);
    // Yjs merges adjacent ranges, so the next one must start at least one clock later.
    next = clock + length + 1;
    if (next > 2 ** 48) throw new Refused('clock');
  }
  return owner;
}
