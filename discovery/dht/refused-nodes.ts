/**
 * The nodes whose records a holder had no room for, by the bucket of a skill's name. A query for all workers asks these
 * nodes directly, so a full bucket hides nobody.
 */
import type { NodeId } from '../../protocol/brand.ts';
import { discoveryLimits } from '../limits.ts';

/** Over all buckets. An entry takes a twentieth of a record's memory. */
const entriesMax = 20_000;

export class RefusedNodes {
  /** Until when each node counts. It republishes before that. */
  readonly #buckets = new Map<string, Map<NodeId, number>>();
  #count = 0;
  /** Until then, a node may be missing from any list. */
  #overflowUntilMs = 0;

  add(bucket: string, node: NodeId, untilMs: number): void {
    const nodes = this.#buckets.get(bucket) ?? new Map<NodeId, number>();
    if (!nodes.has(node)) {
      if (nodes.size >= discoveryLimits.censusNodesMax) return;
      if (this.#count >= entriesMax) {
        this.#overflowUntilMs = Math.max(this.#overflowUntilMs, untilMs);
        return;
      }
      this.#count += 1;
    }
    this.#buckets.set(bucket, nodes.set(node, Math.max(untilMs, nodes.get(node) ?? 0)));
  }

  /** Returns `undefined` if the list may be incomplete. So may one that has the greatest length. */
  list(bucket: string, nowMs: number): NodeId[] | undefined {
    if (nowMs < this.#overflowUntilMs) return undefined;
    return [...(this.#buckets.get(bucket)?.keys() ?? [])];
  }

  /** Returns the time of the next expiry, or infinity. */
  purge(nowMs: number): number {
    let nextAtMs = Number.POSITIVE_INFINITY;
    for (const [bucket, nodes] of this.#buckets) {
      for (const [node, untilMs] of nodes) {
        if (untilMs > nowMs) nextAtMs = Math.min(nextAtMs, untilMs);
        else if (nodes.delete(node)) this.#count -= 1;
      }
      if (nodes.size === 0) this.#buckets.delete(bucket);
    }
    return nextAtMs;
  }
}
