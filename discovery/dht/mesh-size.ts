/**
 * Estimates the number of nodes from DHT lookup distances. Node ids are uniformly distributed, so the k-th closest of n
 * nodes is at about k/n of the key space. A lookup that finds fewer nodes than requested has found them all.
 * @see Horowitz and Malkhi 2003, Estimating network size from local information; Kostoulas, Psaltoulis, Gupta, Birman
 * and Demers 2005, Decentralized schemes for size estimation in large and dynamic groups (interval density)
 */

/** Lookups that are pooled; with 20 nodes each, 8 lookups give the size within about 8 % (one standard deviation). */
const samplesMax = 8;

interface Sample {
  readonly nodeCount: number;
  /** The farthest of them, as a share of the key space. */
  readonly farthest: number;
}

export class MeshSize {
  readonly #samples: Sample[] = [];
  /** The exact size, if the mesh is so small that a lookup found every node. */
  #counted: number | undefined = 1;

  /** True while the size was counted rather than estimated. */
  get isCounted(): boolean {
    return this.#counted !== undefined;
  }

  /** The counted or estimated number of nodes, including this one. */
  get nodeCount(): number {
    if (this.#counted !== undefined) return Math.max(1, this.#counted);
    let nodes = 0;
    let share = 0;
    for (const { nodeCount, farthest } of this.#samples) {
      nodes += nodeCount;
      share += farthest;
    }
    // This estimator is unbiased if nodes form a Poisson process, since the summed distances are then
    // Gamma-distributed.
    return Math.max(this.#samples.at(-1)?.nodeCount ?? 1, Math.round((nodes - 1) / share));
  }

  /** Records the result of a lookup for the `wantedCount` closest nodes, including this one. */
  see(wantedCount: number, distances: readonly number[]): void {
    this.#counted = distances.length < wantedCount ? distances.length : undefined;
    if (this.#counted !== undefined) this.#samples.length = 0;
    else this.#add({ nodeCount: distances.length, farthest: distances.at(-1)! });
  }

  /** Adds a sample, and discards the older ones if it shows that the mesh size has changed substantially. */
  #add(sample: Sample): void {
    const known = this.#samples.length === 0 ? 0 : this.nodeCount;
    const now = sample.nodeCount / sample.farthest;
    if (now > known * changeFactor || now < known / changeFactor) this.#samples.length = 0;
    this.#samples.push(sample);
    if (this.#samples.length > samplesMax) this.#samples.shift();
  }
}

/** By chance alone, a 20-node sample is off by this factor only once in several thousand lookups. */
const changeFactor = 2;
