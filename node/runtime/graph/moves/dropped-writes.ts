/** Keeps the writes that this node had stored and that no longer count, so that `doctor` can list them. */
import { type EntryPlace, entityId } from '../../../../crdt/graph/index.ts';
import type { EntryChange } from '../../../../crdt/index.ts';
import { frameBucket, frameRowKey, readEpoch, spaceRange } from '../../../../crdt/replica/index.ts';
import type { Did, SpaceId } from '../../../../protocol/brand.ts';
import type { PeerCore } from '../../core/index.ts';
import type { MemorySpace } from '../memory-space.ts';

/** A JSON record for each write, by `<space>/<author>/<state>/<key>`. */
export const droppedBucket = 'graph-dropped-1';
/** The frames after the fork of an epoch, under the keys that they had in the log. */
export const forkedFrameBucket = 'graph-forked-frames-1';

export interface DroppedWrite {
  readonly space: string;
  readonly author: string;
  readonly key: string;
  /** When this node noticed the loss. */
  readonly at: number;
  /**
   * - `forked`: its epoch has forked before it. `value` is the entry.
   * - `overwritten`: its author went on from an earlier entry. `value` is the amount or the elements that are missing.
   */
  readonly state: 'forked' | 'overwritten';
  readonly value?: EntryChange['value'];
}

const allRows = Number.MAX_SAFE_INTEGER;
const rowKeyOf = ({ space, author, state, key }: Omit<DroppedWrite, 'at'>) =>
  `${space}/${author}/${state}/${key}`;

export class DroppedWrites {
  readonly #core: PeerCore;
  readonly #spaces: ReadonlyMap<SpaceId, MemorySpace>;

  constructor(core: PeerCore, spaces: ReadonlyMap<SpaceId, MemorySpace>) {
    this.#core = core;
    this.#spaces = spaces;
  }

  /** Keeps a copy of the frames after `lastSeq`. Call this before the log deletes them. */
  setAside(space: SpaceId, author: Did, epoch: string, lastSeq: number): void {
    const { store, turn, mesh, keys } = this.#core;
    const [, end] = spaceRange(`${space}/${author}/${epoch}`);
    const rows = store.scan(frameBucket, frameRowKey(space, author, epoch, lastSeq + 1), end, allRows);
    if (rows.length === 0) return;

    for (const { key, value } of rows) turn.persist(forkedFrameBucket, key, value);
    for (const { key, value, mark } of readEpoch(store, { mesh, space, author, epoch, hash: keys.hash })) {
      if (mark.seq <= lastSeq) continue;
      // The bytes of a document's update stay only in its frame.
      this.#save({
        space,
        author,
        key,
        state: 'forked',
        value: value instanceof Uint8Array ? undefined : value,
      });
    }
  }

  /** @param lacking a counter's amount, or a set's elements */
  noteOverwritten(space: SpaceId, { author, key }: EntryPlace, lacking: number | readonly string[]): void {
    const place = { space, author, key, state: 'overwritten' } as const;
    const earlier = this.#read(place)?.value ?? [];
    const value =
      typeof lacking === 'number'
        ? Number(earlier) + lacking
        : [...new Set([...(earlier as string[]), ...lacking])];
    this.#save({ ...place, value });
  }

  hasForked(space: SpaceId, place: EntryPlace): boolean {
    return this.#read({ space, ...place, state: 'forked' }) !== undefined;
  }

  list(): DroppedWrite[] {
    return this.#listStored().flatMap((write) => this.#review(write) ?? []);
  }

  /** Deletes all of an author's records and frames in a space, once the last of them is older than this. */
  expire(beforeMs: number): void {
    const { store, turn } = this.#core;
    const byAuthor = Map.groupBy(this.#listStored(), ({ space, author }) => `${space}/${author}`);

    for (const [prefix, writes] of byAuthor) {
      if (writes.some(({ at }) => at >= beforeMs)) continue;
      for (const bucket of [droppedBucket, forkedFrameBucket]) {
        for (const { key } of store.scan(bucket, ...spaceRange(prefix), allRows)) {
          turn.persist(bucket, key, null);
        }
      }
    }
  }

  /** Opens a claim's text. An erased claim is left out, and so are elements that their author has written again. */
  #review(write: DroppedWrite): DroppedWrite | undefined {
    const { key, state, value } = write;
    const author = write.author as Did;
    const space = this.#spaces.get(write.space as SpaceId);
    // Only an open space knows what was erased, so for a closed space omit the values that might have been.
    if (space === undefined) return /^[eq]\//.test(key) ? { ...write, value: undefined } : write;

    if (state === 'forked') {
      if (key.startsWith('e/') && space.texts.isErased(entityId(author, key))) return undefined;
      return { ...write, value: space.texts.open({ author, key, value } as EntryChange).value };
    }
    if (!Array.isArray(value)) return write;

    const entry = Object(space.replica.find(author, key));
    const elements = key.startsWith('c/set/') ? Object(entry.in) : entry;
    const lacking = value.filter((element) => !Object.hasOwn(elements, String(element)));
    return lacking.length === 0 ? undefined : { ...write, value: lacking };
  }

  #listStored(): DroppedWrite[] {
    return this.#core.store
      .scan(droppedBucket, '', '', allRows)
      .map(({ value }) => JSON.parse(value as string));
  }

  #read(place: Omit<DroppedWrite, 'at'>): DroppedWrite | undefined {
    const stored = this.#core.store.get(droppedBucket, rowKeyOf(place));
    return stored === undefined ? undefined : JSON.parse(stored as string);
  }

  #save(write: Omit<DroppedWrite, 'at'>): void {
    const { turn, clock } = this.#core;
    turn.persist(droppedBucket, rowKeyOf(write), JSON.stringify({ ...write, at: clock.nowMs() }));
  }
}
