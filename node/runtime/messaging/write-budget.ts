/**
 * The daily quota for knowledge-graph writes. It is needed because every node of a space stores all entries in RAM and
 * on disk.
 */
import { CompactMap } from '../../../protocol/collections/compact-map.ts';
import { accept, type Checked, refuse } from '../../../protocol/errors.ts';
import { hasRight } from '../../permissions/index.ts';
import type { LocalAgent } from '../presence/index.ts';

/**
 * Message types that add entries. Traces and shared values overwrite earlier ones, and documents have their own limit.
 */
const writes: ReadonlySet<string> = new Set(['claim', 'attest', 'relate']);
/** Heuristic: enough for one claim every one to two seconds, all day. */
const dailyBytesMax = 32 * 1024 * 1024;
/** Overhead of the signed frame around one entry. */
const frameBytes = 400;
const dayMs = 24 * 3_600_000;

export class WriteBudget {
  #spent: CompactMap<string, number> | undefined;
  #day = 0;

  /** Charges a write to the agent's issued token, or to the agent if it has none. Operators have no quota. */
  spend(
    { did, link }: LocalAgent,
    { type, bytes }: { readonly type: string; readonly bytes: number },
    nowMs: number,
  ): Checked<undefined> {
    const access = link?.access;
    if (!writes.has(type) || access === undefined || hasRight(access, 'operate')) return accept(undefined);
    const day = Math.floor(nowMs / dayMs);
    if (this.#spent === undefined || day !== this.#day) this.#spent = new CompactMap();
    this.#day = day;
    const holder = access.hash ?? did;
    const spent = (this.#spent.get(holder) ?? 0) + bytes + frameBytes;
    if (spent > dailyBytesMax) {
      return refuse(
        'AMP-1708',
        `Not written: the daily quota of ${dailyBytesMax / 2 ** 20} MiB of claims is used up.`,
      );
    }
    this.#spent.set(holder, spent);
    return accept(undefined);
  }
}
