/** Decides when a former keeper deletes its copy of the rows, because that copy holds data which has been erased since. */
import { erasureKey, type KeeperDisk } from './keeper-disk.ts';
import type { KeeperGroup } from './messages.ts';

/** A node that is about to become a keeper again gets entries much sooner. */
const idleMs = 20_000;

export class StaleCopy {
  #seen: { readonly facts: string; readonly atMs: number } | undefined;

  /** `group` comes from its leader, and does not list this node. */
  isDue(disk: KeeperDisk, { erasure, term }: KeeperGroup, atMs: number): boolean {
    if (erasure === undefined || Number(disk.getRow(erasureKey) ?? 0) >= Number(erasure)) return false;

    const facts = `${term} ${disk.lastIndex}`;
    if (this.#seen?.facts !== facts) this.#seen = { facts, atMs };
    return atMs - this.#seen.atMs >= idleMs;
  }
}
