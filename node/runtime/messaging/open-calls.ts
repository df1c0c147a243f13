/** The calls that a node has forwarded in one direction and seen no end of. They exist only in memory. */
import type { Did, NodeId } from '../../../protocol/brand.ts';
import { callLimits, type FrameOf, listenSkill } from '../../../protocol/calls/index.ts';

export interface OpenCall extends Pick<FrameOf<'call'>, 'id' | 'skill' | 'trace' | 'parentSpan'> {
  readonly caller: Did;
  readonly worker: Did;
  readonly atMs: number;
  readonly deadlineAt: number;
  /** The call belongs to an auction, whose requester tracks and rates it. */
  readonly part?: FrameOf<'call'>['part'];
  /** The caller's node when the call began. It is absent for a call that outlives its caller. */
  readonly callerNode?: NodeId | undefined;
}

export class OpenCalls {
  /** By local agent, and then by the other agent and the id. */
  readonly #calls = new Map<Did, Map<string, OpenCall>>();
  /** By local agent: its calls that carry questions and events. Each relayed call may have one, so they count apart. */
  readonly #listenCounts = new Map<Did, number>();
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
    const listenCount = this.#listenCounts.get(own) ?? 0;
    const count = call.skill === listenSkill ? listenCount : calls.size - listenCount;
    if (count >= callLimits.openMax) return false;

    const key = `${this.#otherOf(call)} ${call.id}`;
    this.#count(own, calls.get(key), -1);
    this.#count(own, call, 1);
    this.#calls.set(own, calls.set(key, call));
    return true;
  }

  has(own: Did, other: Did, id: string): boolean {
    return this.#calls.get(own)?.has(`${other} ${id}`) === true;
  }

  take(own: Did, other: Did, id: string): OpenCall | undefined {
    const calls = this.#calls.get(own);
    const key = `${other} ${id}`;
    const call = calls?.get(key);
    this.#count(own, call, -1);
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

  #count(own: Did, call: OpenCall | undefined, change: number): void {
    if (call?.skill !== listenSkill) return;

    const count = (this.#listenCounts.get(own) ?? 0) + change;
    if (count === 0) this.#listenCounts.delete(own);
    else this.#listenCounts.set(own, count);
  }

  #otherOf(call: OpenCall): Did {
    return this.#local === 'caller' ? call.worker : call.caller;
  }
}
