/**
 * Keeps a node's memory near its live data. After a full collection, V8 lets the heap grow to four times the live size
 * before the next one. That is cheap for a small heap, but a leader with 500,000 open tasks would hold 400 MB of garbage.
 */
import { getHeapStatistics, setFlagsFromString } from 'node:v8';

/** Heuristic: more than the garbage of a node that relays long prompts. Below it, V8 decides. */
const largeHeapBytes = 512e6;
const growthPercent = 25;
/** Polling is cheaper than observing collections, which are also reported for the young generation. */
const checkMs = 1_000;

/** Limits the growth between two full collections while the heap is large. Does nothing if the operator has set it. */
export function limitHeapGrowth(): void {
  if (process.execArgv.some((flag) => /^--heap.growing.percent/.test(flag))) return;
  let isLimited = false;
  setInterval(() => {
    const isLarge = getHeapStatistics().total_heap_size > largeHeapBytes;
    if (isLarge !== isLimited) setFlagsFromString(`--heap-growing-percent=${isLarge ? growthPercent : 0}`);
    isLimited = isLarge;
  }, checkMs).unref();
}
