/** Calls that wait for one model server, and which of them is next. */
import { type CallPriority, callPriorities } from '../../protocol/model-slots.ts';

/** `round-robin`: one call of each agent in turn. `priority`: the same within each priority, the most pressing first. */
export type CallOrder = 'fifo' | 'round-robin' | 'priority';

interface QueuedCall {
  readonly agent: string;
  readonly priority: CallPriority;
}

export interface CallQueue<Call> {
  readonly size: number;
  add(call: Call): void;
  remove(call: Call): void;
  /** Remove the call whose turn it is. */
  next(): Call | undefined;
}

export function createCallQueue<Call extends QueuedCall>(order: CallOrder): CallQueue<Call> {
  /** For each priority the lanes that take turns; the order of a map's keys is the order of their turns. */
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
