/** The calls that a node has forwarded in one direction and seen no end of. They exist only in memory. */
import type { Did } from '../../../protocol/brand.ts';
import { callLimits, type FrameOf } from '../../../protocol/calls/index.ts';

export interface OpenCall extends Pick<FrameOf<'call'>, 'id' | 'skill' | 'trace' | 'parentSpan'> {
  readonly caller: Did;
  readonly worker: Did;
  readonly atMs: number;
  readonly deadlineAt: number;
  /** It belongs to an auction, whose requester tracks and rates it. */
  readonly isPart?: boolean;
}

export class OpenCalls {
  /** By local agent, and then by the other agent and the id. */
  readonly #calls = new Map<Did, Map<string, OpenCall>>();
  readonly #local: 'caller' | 'worker';

  /** @param local the end that is attached to this node */
  constructor(local: 'caller' | 'worker') {
    this.#local = local;
  }

  get isEmpty(): boolean {
    return this.#calls.size === 0;
  }

  /** Returns false if the local agent has reached its limit. */
  add(call: OpenCall): boolean {
    const own = call[this.#local];
    const calls = this.#calls.get(own) ?? new Map<string, OpenCall>();
    if (calls.size >= callLimits.openMax) return false;
    this.#calls.set(own, calls.set(`${this.#otherOf(call)} ${call.id}`, call));
    return true;
  }

  has(own: Did, other: Did, id: string): boolean {
    return this.#calls.get(own)?.has(`${other} ${id}`) === true;
  }

  take(own: Did, other: Did, id: string): OpenCall | undefined {
    const calls = this.#calls.get(own);
    const key = `${other} ${id}`;
    const call = calls?.get(key);
    if (calls?.delete(key) && calls.size === 0) this.#calls.delete(own);
    return call;
  }

  remove(call: OpenCall): void {
    this.take(call[this.#local], this.#otherOf(call), call.id);
  }

  /** The calls of one local agent, or of all. */
  list(own?: Did): readonly OpenCall[] {
    const tables = own === undefined ? [...this.#calls.values()] : [this.#calls.get(own)];
    return tables.flatMap((calls) => [...(calls?.values() ?? [])]);
  }

  #otherOf(call: OpenCall): Did {
    return this.#local === 'caller' ? call.worker : call.caller;
  }
}
