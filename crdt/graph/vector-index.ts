/**
 * Exact nearest-neighbour search over entity vectors, packed at two bytes per dimension. Scanning 100,000 takes about
 * 0.1 s. Vectors have unit length, so the inner product is the cosine similarity.
 */
export interface Near {
  readonly id: string;
  /** Cosine, -1 to 1. */
  readonly similarity: number;
}

/** Initial capacity, doubled as needed. Most spaces hold only a few entities. */
const placesMin = 4;
/** The fixed-point representation of 1. */
const unit = 32_767;

export class EntityVectorIndex {
  readonly dimensions: number;
  private packed: Int16Array;
  private readonly ids: (string | undefined)[] = [];
  private readonly placeOf = new Map<string, number>();
  private readonly free: number[] = [];

  constructor(dimensions: number) {
    this.dimensions = dimensions;
    this.packed = new Int16Array(dimensions * placesMin);
  }

  has(id: string): boolean {
    return this.placeOf.has(id);
  }

  get(id: string): Float32Array | undefined {
    const place = this.placeOf.get(id);
    return place === undefined
      ? undefined
      : Float32Array.from(
          this.packed.subarray(place * this.dimensions, (place + 1) * this.dimensions),
          (value) => value / unit,
        );
  }

  /** Stores a unit-length vector. Returns false if it has the wrong number of dimensions. */
  set(id: string, vector: Float32Array): boolean {
    if (vector.length !== this.dimensions) return false;
    let place = this.placeOf.get(id);
    if (place === undefined) {
      place = this.free.pop() ?? this.ids.length;
      this.placeOf.set(id, place);
      this.ids[place] = id;
    }
    const from = place * this.dimensions;
    if (from + this.dimensions > this.packed.length) {
      const larger = new Int16Array(Math.max(this.packed.length * 2, from + this.dimensions));
      larger.set(this.packed);
      this.packed = larger;
    }
    for (let i = 0; i < vector.length; i++) this.packed[from + i] = Math.round(vector[i]! * unit);
    return true;
  }

  delete(id: string): void {
    const place = this.placeOf.get(id);
    if (place === undefined) return;
    this.placeOf.delete(id);
    this.ids[place] = undefined;
    this.free.push(place);
  }

  /** Returns the `limit` nearest entities for which `accepts` is true, best first. Ties are broken by id. */
  search(
    query: Float32Array,
    limit: number,
    min = -1,
    accepts: (id: string) => boolean = () => true,
  ): Near[] {
    const best: Near[] = [];
    const { dimensions, packed, ids } = this;
    if (query.length !== dimensions || limit <= 0) return best;
    let floor = min;
    for (let place = 0; place < ids.length; place++) {
      const similarity = dot(packed, place * dimensions, query, dimensions);
      if (similarity < floor) continue;
      const id = ids[place];
      if (id === undefined || !accepts(id)) continue;
      insert(best, { id, similarity }, limit);
      if (best.length === limit) floor = best[limit - 1]!.similarity;
    }
    return best;
  }
}

/** A dot product with four accumulators, for instruction-level parallelism. */
function dot(packed: Int16Array, from: number, query: Float32Array, dimensions: number): number {
  let a = 0;
  let b = 0;
  let c = 0;
  let d = 0;
  let i = 0;
  for (; i + 3 < dimensions; i += 4) {
    a += packed[from + i]! * query[i]!;
    b += packed[from + i + 1]! * query[i + 1]!;
    c += packed[from + i + 2]! * query[i + 2]!;
    d += packed[from + i + 3]! * query[i + 3]!;
  }
  for (; i < dimensions; i++) a += packed[from + i]! * query[i]!;
  return Math.min(1, (a + b + c + d) / unit);
}

function insert(best: Near[], near: Near, limit: number): void {
  const isBefore = (other: Near) =>
    near.similarity > other.similarity || (near.similarity === other.similarity && near.id < other.id);
  let at = best.length;
  while (at > 0 && isBefore(best[at - 1]!)) at -= 1;
  if (at >= limit) return;
  best.splice(at, 0, near);
  if (best.length > limit) best.pop();
}
