/**
 * The port through which a replica keeps its index on disk, so that a start need not replay the log. Without it, the
 * index is in memory. Everything here is derived from the log.
 */
import type { Did } from '../../protocol/brand.ts';
import { markOfWrite } from '../frames/copy-times.ts';
import { ChainIndex, type CheckedUpdate, type FrameMark, type Slot } from '../frames/grammar-index.ts';

/** How far a chain has been indexed. */
export interface ChainState {
  readonly author: Did;
  readonly epoch: string;
  readonly key?: Did | undefined;
  readonly seq: number;
  readonly head: string;
  readonly lastAt: number;
  readonly bytes: number;
  readonly endClock: number;
  readonly keyCount: number;
  readonly isSuperseded: boolean;
}

export interface StoredChain {
  /** The chain's state when the chain was listed, or `undefined` for a new chain. */
  readonly state: ChainState | undefined;
  slot(key: string): Slot | undefined;
  /** The slots with `fromTail <= tail < toTail`, in that order. */
  slots(fromTail: number, toTail: number): Iterable<Slot>;
  put(slot: Slot): void;
  hashAt(seq: number): Uint8Array | undefined;
  /** Records a frame after its slots. */
  advance(state: ChainState, hash: Uint8Array): void;
  /** Keeps the slots only as history. */
  supersede(): void;
  delete(): void;
}

export interface ChainStore {
  list(): readonly StoredChain[];
  /** An empty chain. It takes no space before its first write. */
  create(author: Did, epoch: string): StoredChain;
  /** The slot of a key in each epoch that is not superseded. */
  slotsOf(author: Did, key: string): readonly Slot[];
  /** The slots with a value for which `isResident` holds. */
  residentSlots(): Iterable<Slot & { readonly author: Did }>;
  /** Makes the next start rebuild everything from the log. */
  distrust(): void;
}

/**
 * Whether an entry feeds a view in memory, such as the view of traces, which needs the entry again after each
 * start.
 */
export const isResident = (key: string) => !/^[erax]\//.test(key);

export class StoredIndex extends ChainIndex {
  readonly #chain: StoredChain;

  constructor(client: number, chain: StoredChain) {
    super(client);
    this.#chain = chain;
    this.endClock = chain.state?.endClock ?? 0;
    this.count = chain.state?.keyCount ?? 0;
  }

  entries(): Iterable<Slot> {
    return this.#chain.slots(0, this.endClock);
  }

  slot(key: string): Slot | undefined {
    return this.#chain.slot(key);
  }

  has(key: string): boolean {
    return this.slot(key) !== undefined;
  }

  find(key: string): { tail: number; isLive: boolean } | undefined {
    const slot = this.slot(key);
    return slot && { tail: slot.tail, isLive: slot.value !== undefined };
  }

  protected keyAtTail(clock: number): string | undefined {
    const [slot] = this.#chain.slots(clock, clock + 1);
    return slot?.key;
  }

  apply(checked: CheckedUpdate, mark: FrameMark): Slot[] {
    const { update, keys, endClock } = checked;
    const changed = new Map<string, Slot>();
    for (const [at, struct] of update.structs.entries()) {
      const key = keys[at]!;
      const tail = struct.clock + struct.length - 1;
      changed.set(key, { key, tail, value: struct.value, mark: markOfWrite(checked, at, mark) });
      if (struct.key !== undefined) this.count += 1;
    }

    const written = [...changed.values()];
    for (let at = 0; at < update.deletes.length; at += 2) {
      const from = update.deletes[at]!;
      const to = from + update.deletes[at + 1]!;
      const earlier = [...this.#chain.slots(from, to)].filter(({ key }) => !changed.has(key));
      const fresh = to > this.endClock ? written.filter(({ tail }) => tail >= from && tail < to) : [];

      for (const { key, tail, value } of [...earlier, ...fresh]) {
        if (value !== undefined) changed.set(key, { key, tail, value: undefined, mark });
      }
    }

    this.endClock = endClock;
    for (const slot of changed.values()) this.#chain.put(slot);
    return [...changed.values()];
  }
}
