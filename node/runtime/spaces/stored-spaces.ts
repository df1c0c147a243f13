/**
 * Reads spaces from the store. Every job leaves a closed space, so only the latest closed spaces are in memory.
 * Older spaces are archived: their rows stay where they are, and are read on demand.
 */
import type { SpaceId } from '../../../protocol/brand.ts';
import { compareText } from '../../../protocol/bytes.ts';
import { walkRows } from '../../../protocol/collections/walk-rows.ts';
import { messageIdPattern } from '../../../protocol/message-id.ts';
import {
  idleSpacesMax,
  mayArchive,
  type SavedMembers,
  type SpaceArchive,
  type SpaceEntry,
} from '../../../protocol/space/space-content.ts';
import { entryBucket, membersBucket } from '../../../protocol/space/space-machine.ts';
import type { PeerCore } from '../core/index.ts';
import { saveManifest, takeManifest } from './manifest.ts';

/** The spaces that a node loads when it starts. */
interface Manifest {
  readonly loaded: readonly SpaceId[];
  readonly archivedCount: number;
}

/** Heuristic: more jobs than start on a node while one runs. Searching them takes a few milliseconds. */
const searchedMax = 500;

export class StoredSpaces implements SpaceArchive {
  readonly #core: PeerCore;
  readonly #owner: { release(space: SpaceId): void };
  /** Deleted spaces whose rows stay until the next commit. */
  #deleted: Set<string> | undefined;
  archivedCount = 0;

  constructor(core: PeerCore, owner: { release(space: SpaceId): void }) {
    this.#core = core;
    this.#owner = owner;
  }

  /** Reads the spaces that belong in memory, and counts the others. */
  load(): { readonly members: readonly SavedMembers[]; readonly entries: readonly SpaceEntry[] } {
    const { loaded, archivedCount } =
      takeManifest<Manifest>(this.#core, membersBucket) ?? this.#buildManifest();
    this.archivedCount = archivedCount;
    return {
      members: loaded.flatMap((space) => this.#readMembers(space) ?? []),
      entries: loaded.flatMap((space) => this.#readEntries(space)),
    };
  }

  saveManifest(loaded: readonly SpaceId[]): void {
    const { archivedCount } = this;
    if (archivedCount > 0) saveManifest(this.#core, membersBucket, { loaded, archivedCount });
  }

  #buildManifest(): Manifest {
    const loaded: SpaceId[] = [];
    const closed: { readonly space: SpaceId; readonly at: number }[] = [];
    for (const { record, isErased } of this.walk()) {
      const space = record.space as SpaceId;
      if (mayArchive(record, isErased)) closed.push({ space, at: record.at });
      else loaded.push(space);
    }
    for (const { space } of closed.sort((a, b) => b.at - a.at).splice(0, idleSpacesMax)) loaded.push(space);
    return { loaded: loaded.sort(compareText), archivedCount: closed.length };
  }

  /** Yields the committed membership records that contain `text`. */
  *walk(text = ''): Generator<SavedMembers> {
    for (const { key, value } of walkRows(this.#core.store, membersBucket)) {
      if (!this.#deleted?.has(key) && String(value).includes(text)) yield JSON.parse(value as string);
    }
  }

  members(space: SpaceId): SavedMembers | undefined {
    const mayExist = this.archivedCount > 0 && messageIdPattern.test(space) && !this.#deleted?.has(space);
    return mayExist ? this.#readMembers(space) : undefined;
  }

  take(space: SpaceId): readonly SpaceEntry[] {
    const entries = this.#readEntries(space);
    this.archivedCount -= 1;
    return entries;
  }

  put(space: SpaceId): void {
    this.archivedCount += 1;
    this.#owner.release(space);
  }

  /** Hides a space until its deletion is committed. */
  hide(space: SpaceId): void {
    this.#deleted = (this.#deleted ?? new Set<string>()).add(space);
    this.#core.turn.afterCommit(() => this.#deleted?.delete(space));
  }

  /** Yields the spaces that hold an entry with this id, among those that were created last before the entry. */
  *findHolding(id: string): Generator<SpaceId> {
    if (this.archivedCount === 0 || !messageIdPattern.test(id)) return;
    const { store } = this.#core;
    let left = searchedMax;
    // Ids begin with their time. The store reads only forwards, so the search goes back in growing steps.
    let toMs = Number.parseInt(id.slice(0, 8) + id.slice(9, 13), 16) + 1_000;
    for (let spanMs = 2_000; toMs > 0 && left > 0; toMs -= spanMs, spanMs *= 2) {
      for (const { key } of store.scan(membersBucket, keyAt(toMs - spanMs), keyAt(toMs), searchedMax)) {
        left -= 1;
        if (store.scan(entryBucket, `${key}|${id}|`, `${key}|${id}}`, 1).length > 0) yield key as SpaceId;
      }
    }
  }

  #readMembers(space: SpaceId): SavedMembers | undefined {
    const value = this.#core.store.get(membersBucket, space);
    return value === undefined ? undefined : JSON.parse(value as string);
  }

  #readEntries(space: SpaceId): SpaceEntry[] {
    return Array.from(walkRows(this.#core.store, entryBucket, `${space}|`, `${space}}`), ({ value }) =>
      JSON.parse(value as string),
    );
  }
}

function keyAt(atMs: number): string {
  const digits = Math.max(0, atMs).toString(16).padStart(12, '0');
  return `${digits.slice(0, 8)}-${digits.slice(8)}`;
}
