/** Bounds the number of graphs in memory. An unloaded graph stays on disk, and opens again on demand. */

import type { SpaceId } from '../../../protocol/brand.ts';
import { isCommons } from '../../../protocol/identity/environment.ts';

/** A heuristic value. */
export const openSpacesMax = 1_024;
/** Other nodes name each shared space every few seconds. Their packets unload only a space that was unused for this long. */
export const idleSpaceMs = 600_000;

interface OpenSpacesComponents {
  readonly nowMs: () => number;
  readonly isOver: (id: SpaceId) => boolean;
  /** Whether a local agent has subscribed to the space, or keeps a copy of it. */
  readonly isWatched: (id: SpaceId) => boolean;
  readonly close: (id: SpaceId) => void;
}

export class OpenSpaces {
  readonly #parts: OpenSpacesComponents;
  /** The least recently used first. */
  readonly #usedAtMs = new Map<SpaceId, number>();

  constructor(parts: OpenSpacesComponents) {
    this.#parts = parts;
  }

  noteUse(id: SpaceId): void {
    this.#usedAtMs.delete(id);
    if (!isCommons(id)) this.#usedAtMs.set(id, this.#parts.nowMs());
  }

  noteClosed(id: SpaceId): void {
    this.#usedAtMs.delete(id);
  }

  /** Returns whether the space can be opened. At the limit, it unloads one that is dissolved, or unused for `idleMs`. */
  reserve(id: SpaceId, idleMs = 0): boolean {
    const { nowMs, isOver, isWatched, close } = this.#parts;
    const used = this.#usedAtMs;
    if (isCommons(id) || used.has(id) || used.size < openSpacesMax) return true;

    const latestMs = nowMs() - idleMs;
    const spare =
      used.keys().find(isOver) ?? used.keys().find((key) => used.get(key)! < latestMs && !isWatched(key));
    if (spare !== undefined) close(spare);
    return spare !== undefined;
  }
}
