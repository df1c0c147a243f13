/**
 * Finds near vectors by their sketches, which have one bit for the sign of each dimension. Only the sketches are in
 * memory. The caller compares the full vectors of the nearest.
 *
 * @see Charikar, "Similarity estimation techniques from rounding algorithms", 2002
 */
import type { VectorTable } from './text-index.ts';

export class SketchIndex {
  readonly table: VectorTable;
  /** For each text, its number followed by its sketch. The rows are read at the first search. */
  #rows: Int32Array | undefined;
  #length = 0;

  constructor(table: VectorTable) {
    this.table = table;
  }

  put(number: number, vector: Int8Array): void {
    const sketch = sketchOf(vector);
    this.table.put(number, vector, sketch);
    if (this.#rows !== undefined) this.#append(number, sketch);
  }

  /** The numbers of all texts, the nearest first. Some of the texts may have been deleted. */
  order(vector: Int8Array): Int32Array {
    if (this.#rows === undefined) {
      this.#rows = new Int32Array();
      for (const [number, sketch] of this.table.sketches()) this.#append(number, sketch);
    }

    const query = new Int32Array(sketchOf(vector).buffer);
    return sortByDistance(this.#rows.subarray(0, this.#length), query);
  }

  #append(number: number, sketch: Uint8Array): void {
    const end = this.#length + 1 + sketch.length / 4;
    if (end > this.#rows!.length) {
      const larger = new Int32Array(Math.ceil(1.5 * end));
      larger.set(this.#rows!);
      this.#rows = larger;
    }

    this.#rows![this.#length] = number;
    new Uint8Array(this.#rows!.buffer).set(sketch, 4 * (this.#length + 1));
    this.#length = end;
  }
}

function sketchOf(vector: Int8Array): Uint8Array {
  const sketch = new Uint8Array(4 * Math.ceil(vector.length / 32));
  for (let at = 0; at < vector.length; at++) if (vector[at]! > 0) sketch[at >> 3]! |= 1 << (at & 7);
  return sketch;
}

/** A counting sort by Hamming distance. Of equally near texts, the latest comes first. */
function sortByDistance(rows: Int32Array, query: Int32Array): Int32Array {
  const stride = query.length + 1;
  const distances = new Uint16Array(rows.length / stride);
  const ends = new Int32Array(32 * query.length + 1);
  for (let row = 0; row < distances.length; row++) {
    const start = row * stride + 1;
    let distance = 0;
    for (let at = 0; at < query.length; at++) distance += countBits(rows[start + at]! ^ query[at]!);
    distances[row] = distance;
    ends[distance]! += 1;
  }

  for (let distance = 1; distance < ends.length; distance++) ends[distance]! += ends[distance - 1]!;

  const numbers = new Int32Array(distances.length);
  for (let row = 0; row < distances.length; row++) numbers[--ends[distances[row]!]!] = rows[row * stride]!;
  return numbers;
}

/** @see Warren, "Hacker's Delight", section 5-1 */
function countBits(word: number): number {
  const pairs = (word - ((word >>> 1) & 0x55555555)) | 0;
  const nibbles = (pairs & 0x33333333) + ((pairs >>> 2) & 0x33333333);
  return Math.imul((nibbles + (nibbles >>> 4)) & 0x0f0f0f0f, 0x01010101) >>> 24;
}
