/** The queue of calls waiting for one LLM server, and the policy that picks the next one. */

import { BoundedMap } from '../../protocol/collections/bounded.ts';
import { type CallPriority, callPriorities } from '../../protocol/models/model-slots.ts';

/**
 * `round-robin` gives each slot to the caller with the fewest running calls, and among those to the one that has waited
 * longest for its turn. `priority` does so within each priority level, highest first.
 */
export type CallOrder = 'fifo' | 'round-robin' | 'priority';

export interface QueuedCall {
  /** The agent or person that gets a fair share. */
  readonly agent: string;
  readonly priority: CallPriority;
  /** While this returns false, other callers go first. */
  canStart?(): boolean;
}

export interface CallQueue<Call> {
  readonly size: number;
  add(call: Call): void;
  remove(call: Call): void;
  /** Removes and returns the next call that can start. */
  next(running?: Iterable<QueuedCall>): Call | undefined;
}

/** A caller whose last turn is forgotten counts as new. */
const turnsMax = 10_000;

export function createCallQueue<Call extends QueuedCall>(order: CallOrder): CallQueue<Call> {
  /** One map of per-caller queues for each priority. */
  const levels = callPriorities.map(() => new Map<string, Set<Call>>());
  const lanesOf = (call: Call) => levels[order === 'priority' ? callPriorities.indexOf(call.priority) : 0]!;
  const laneOf = (call: QueuedCall) => (order === 'fifo' ? '' : call.agent);
  const lastTurns = new BoundedMap<string, number>(turnsMax);
  let size = 0;
  let turn = 0;

  function remove(call: Call): void {
    const lane = lanesOf(call).get(laneOf(call));
    if (lane?.delete(call)) size -= 1;
    if (lane?.size === 0) lanesOf(call).delete(laneOf(call));
  }

  return {
    get size() {
      return size;
    },
    add(call) {
      const lanes = lanesOf(call);
      lanes.set(laneOf(call), (lanes.get(laneOf(call)) ?? new Set<Call>()).add(call));
      size += 1;
    },
    remove,
    next(running = []) {
      // A single caller needs no count.
      let held: Map<string, QueuedCall[]> | undefined;
      function heldBy(call: Call): number {
        held ??= Map.groupBy(running, laneOf);
        return held.get(laneOf(call))?.length ?? 0;
      }
      const turnOf = (call: Call) => lastTurns.get(laneOf(call)) ?? 0;
      for (const lanes of levels) {
        const call = [...lanes.values()]
          .map((lane) => lane.values().next().value!)
          .sort((a, b) => heldBy(a) - heldBy(b) || turnOf(a) - turnOf(b))
          .find((first) => first.canStart?.() ?? true);
        if (call === undefined) continue;
        remove(call);
        lastTurns.delete(laneOf(call));
        lastTurns.set(laneOf(call), ++turn);
        return call;
      }
      return undefined;
    },
  };
}
