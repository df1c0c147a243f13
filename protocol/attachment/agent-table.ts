/**
 * Attachment records by agent. With DHT lookup a node knows only a few dozen, which are stored in a sorted array at one
 * machine word each instead of a Map's six. Larger tables switch to a Map.
 */
import type { Did } from '../brand.ts';
import type { Attachment } from '../records.ts';

/** Maximum size of the sorted array. A binary search then takes eight comparisons. */
const listedMax = 256;

export class AgentTable {
  #listed: Attachment[] | undefined = [];
  #mapped: Map<Did, Attachment> | undefined;

  get size(): number {
    return this.#mapped?.size ?? this.#listed!.length;
  }

  get(agent: Did): Attachment | undefined {
    if (this.#mapped !== undefined) return this.#mapped.get(agent);
    const found = this.#listed![this.#placeOf(agent)];
    return found?.agent === agent ? found : undefined;
  }

  /** Adds or replaces the agent's record. */
  set(attachment: Attachment): void {
    const agent = attachment.agent as Did;
    if (this.#listed?.length === listedMax) {
      this.#mapped = new Map(this.#listed.map((entry) => [entry.agent as Did, entry]));
      this.#listed = undefined;
    }
    if (this.#mapped !== undefined) {
      this.#mapped.set(agent, attachment);
      return;
    }
    const listed = this.#listed!;
    const place = this.#placeOf(agent);
    if (listed[place]?.agent === agent) listed[place] = attachment;
    else this.#listed = listed.toSpliced(place, 0, attachment);
  }

  delete(agent: Did): void {
    if (this.#mapped !== undefined) {
      this.#mapped.delete(agent);
      return;
    }
    const place = this.#placeOf(agent);
    if (this.#listed![place]?.agent === agent) this.#listed = this.#listed!.toSpliced(place, 1);
  }

  /** Returns all records in a new array, in no particular order. */
  list(): Attachment[] {
    return [...(this.#mapped?.values() ?? this.#listed!)];
  }

  /** Returns all agent ids in no particular order. */
  agents(): Iterable<Did> {
    return this.#mapped?.keys() ?? this.#listed!.map((entry) => entry.agent as Did);
  }

  /** Binary search for the agent's index or insertion point. */
  #placeOf(agent: Did): number {
    const listed = this.#listed!;
    let low = 0;
    let high = listed.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (listed[middle]!.agent < agent) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
