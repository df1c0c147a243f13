/** The queue of calls waiting for one LLM server, and the policy that picks the next one. */
import { type CallPriority, callPriorities } from '../../protocol/model-slots.ts';

/**
 * `round-robin` takes one call from each agent in turn. `priority` does so within each priority level, highest first.
 */
export type CallOrder = 'fifo' | 'round-robin' | 'priority';

interface QueuedCall {
  readonly agent: string;
  readonly priority: CallPriority;
}

export interface CallQueue<Call> {
  readonly size: number;
  add(call: Call): void;
  remove(call: Call): void;
  /** Removes and returns the next call. */
  next(): Call | undefined;
}

export function createCallQueue<Call extends QueuedCall>(order: CallOrder): CallQueue<Call> {
  /** One map of per-agent queues for each priority. The order of a map's keys is the round-robin order. */
  const levels = callPriorities.map(() => new Map<string, Set<Call>>());
  const lanesOf = (call: Call) => levels[order === 'priority' ? callPriorities.indexOf(call.priority) : 0]!;
  const laneOf = (call: Call) => (order === 'fifo' ? '' : call.agent);
  let size = 0;

  return {
    get size() {
      return size;
    },
    add(call) {
      const lanes = lanesOf(call);
      lanes.set(laneOf(call), (lanes.get(laneOf(call)) ?? new Set<Call>()).add(call));
      size += 1;
    },
    remove(call) {
      const lane = lanesOf(call).get(laneOf(call));
      if (lane?.delete(call)) size -= 1;
      if (lane?.size === 0) lanesOf(call).delete(laneOf(call));
    },
    next() {
      const lanes = levels.find((level) => level.size > 0);
      if (lanes === undefined) return undefined;
      const [name, lane] = lanes.entries().next().value!;
      const call = lane.values().next().value!;
      lane.delete(call);
      size -= 1;
      lanes.delete(name);
      if (lane.size > 0) lanes.set(name, lane);
      return call;
    },
  };
}
