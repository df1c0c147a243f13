/**
 * Where a worker thread shows from outside that its run goes on: which agent is being called, and how many calls there
 * were. A loop that never ends leaves both as they are.
 */
import { workerData } from 'node:worker_threads';

export interface Pulse {
  /** Agent number plus one, 0 outside of agents; calls so far. */
  readonly cells: Int32Array;
}

/** Data for a new worker, which finds it again here. */
export function createPulse(): Pulse {
  return { cells: new Int32Array(new SharedArrayBuffer(8)) };
}

/** Of this thread; in one that nobody watches it is seen by nobody. */
const own: Int32Array =
  workerData !== null && typeof workerData === 'object' && 'cells' in workerData
    ? (workerData as Pulse).cells
    : new Int32Array(2);

/** In place of an agent's number: the module itself, its environment or its observer. */
export const noAgent = -2;

export function enterAgent(agent: number): void {
  own[0] = agent + 1;
  own[1] = own[1]! + 1;
}

export function leaveAgent(): void {
  own[0] = 0;
}
