/**
 * Embeds a space's texts as they arrive, or on demand for the last few, in short slices so that the node stays
 * responsive. Vectors are persisted to avoid recomputing them after a restart, and a digest binds each to its text and
 * embedding space. They are quantized to one byte per dimension, so search results are the same before and after a
 * restart.
 */
import type { VectorSource } from '../../../discovery/vector-source.ts';
import type { SpaceId } from '../../../protocol/brand.ts';
import { utf8 } from '../../../protocol/bytes.ts';
import type { PeerCore } from '../core/index.ts';

export const vectorBucket = 'memory-vector';
/** Length of the SHA-256 prefix stored before each vector. Long enough to rule out accidental collisions. */
const digestBytes = 8;
/** A slice of embedding work ends after this many ms. */
const sliceMs = 10;
/** A slice also ends after this many vectors or `sliceChars` characters. Measured: about 5 ms on a busy machine. */
const sliceRows = 256;
const sliceChars = 8_192;

export interface MemoryVectorsComponents {
  readonly core: PeerCore;
  readonly vectors: VectorSource;
  readonly learn: (known: readonly { id: string; vector: Float32Array; text: string }[]) => void;
}

export interface MemoryVectors {
  /** Queues texts for embedding. */
  want(texts: readonly { readonly id: string; readonly text: string }[]): void;
  /** Deletes the vector of a removed entity. */
  forget(id: string): void;
  /** Calls `done` once all currently queued texts are embedded, or immediately if the queue is empty. */
  whenKnown(done: () => void): void;
  stop(): void;
  readonly waitingCount: number;
}

export function createMemoryVectors(
  { core, vectors, learn }: MemoryVectorsComponents,
  space: SpaceId,
): MemoryVectors {
  const waiting = new Map<string, string>();
  const asked: { readonly ids: Set<string>; readonly done: () => void }[] = [];
  let isRunning = false;

  function run(): void {
    if (isRunning) return;
    isRunning = true;
    core.clock.defer(runSlice);
  }

  function runSlice(): void {
    isRunning = false;
    const startMs = core.clock.nowMs();
    const known: { id: string; vector: Float32Array; text: string }[] = [];
    let chars = 0;
    for (const [id, text] of waiting) {
      if (known.length >= sliceRows || chars >= sliceChars || core.clock.nowMs() - startMs >= sliceMs) break;
      waiting.delete(id);
      const digest = digestOf(text);
      const stored = readVector(core.store.get(vectorBucket, keyOf(id)), digest, vectors.dimensions);
      if (stored === undefined) chars += text.length + 64;
      known.push({ id, text, vector: stored ?? make(id, text, digest) });
    }
    learn(known);
    settle(known.map(({ id }) => id));
    if (asked.length > 0 || waiting.size >= sliceRows) run();
  }

  function make(id: string, text: string, digest: Uint8Array): Float32Array {
    const bytes = vectors.quantize(vectors.embed(text)).slice(0, vectors.dimensions);
    const row = new Uint8Array(digestBytes + bytes.length);
    row.set(digest);
    row.set(new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length), digestBytes);
    core.turn.persist(vectorBucket, keyOf(id), row);
    return toUnit(bytes);
  }

  function settle(ids: readonly string[]): void {
    for (const one of [...asked]) {
      for (const id of ids) one.ids.delete(id);
      if (one.ids.size > 0) continue;
      asked.splice(asked.indexOf(one), 1);
      one.done();
    }
  }

  function digestOf(text: string): Uint8Array {
    return core.keys.hash(utf8(`${vectors.space}\n${text}`)).subarray(0, digestBytes);
  }

  function keyOf(id: string): string {
    return `${space}/${id}`;
  }

  return {
    want(texts) {
      for (const { id, text } of texts) waiting.set(id, text);
      if (waiting.size >= sliceRows) run();
    },
    stop: () => waiting.clear(),
    forget(id) {
      waiting.delete(id);
      core.turn.persist(vectorBucket, keyOf(id), null);
      settle([id]);
    },
    whenKnown(done) {
      if (waiting.size === 0) return done();
      asked.push({ ids: new Set(waiting.keys()), done });
      run();
    },
    get waitingCount() {
      return waiting.size;
    },
  };
}

function readVector(value: unknown, digest: Uint8Array, dimensions: number): Float32Array | undefined {
  if (!(value instanceof Uint8Array) || value.length !== digestBytes + dimensions) return undefined;
  if (!digest.every((byte, at) => value[at] === byte)) return undefined;
  return toUnit(new Int8Array(value.buffer, value.byteOffset + digestBytes, dimensions));
}

/** Converts a quantized vector to unit length, as the index requires. */
function toUnit(bytes: Int8Array): Float32Array {
  let sum = 0;
  for (let at = 0; at < bytes.length; at++) sum += bytes[at]! * bytes[at]!;
  const scale = sum === 0 ? 0 : 1 / Math.sqrt(sum);
  const vector = new Float32Array(bytes);
  for (let at = 0; at < vector.length; at++) vector[at]! *= scale;
  return vector;
}
