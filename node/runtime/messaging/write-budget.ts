/** How much is written into shared memory in a day: every node of a space keeps all of it, in memory and on disk. */
import { CompactMap } from '../../../protocol/compact-map.ts';
import { accept, type Checked, refuse } from '../../../protocol/errors.ts';
import { hasRight } from '../../permissions/index.ts';
import type { LocalAgent } from '../presence/index.ts';

/** What adds entries. Marks and shared values replace earlier ones, and documents have a size of their own. */
const writes: ReadonlySet<string> = new Set(['claim', 'attest', 'relate']);
/** Judgement: a claim every one or two seconds, all day. */
const dailyBytesMax = 32 * 1024 * 1024;
/** The signed frame around an entry. */
const frameBytes = 400;
const dayMs = 24 * 3_600_000;

export class WriteBudget {
  #spent: CompactMap<string, number> | undefined;
  #day = 0;

  /** Counted for a further token as a whole, else for each agent; the operator's key has no bound. */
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
    if (spent > dailyBytesMax)
      return refuse('AMP-1708', `Not written: a day's ${dailyBytesMax / 2 ** 20} MiB of claims are used up.`);
    this.#spent.set(holder, spent);
    return accept(undefined);
  }
}
