/**
 * A progress indicator in shared memory: the agent that a worker thread is calling, and the number of calls so far.
 * Neither changes during an infinite loop, which lets the parent detect a hang.
 */
import { workerData } from 'node:worker_threads';

export interface Pulse {
  /** The agent's index plus one (0 outside of agents), the calls so far, and the virtual seconds or steps simulated. */
  readonly cells: Int32Array;
}

/** Creates the `workerData` for a new worker thread. */
export function createPulse(): Pulse {
  return { cells: new Int32Array(new SharedArrayBuffer(12)) };
}

/** This thread's progress cells. An unmonitored thread gets private ones. */
const own: Int32Array =
  workerData !== null && typeof workerData === 'object' && 'cells' in workerData
    ? (workerData as Pulse).cells
    : new Int32Array(3);

/** Used instead of an agent index when the module itself, its environment or its observer runs. */
export const noAgent = -2;

export function enterAgent(agent: number): void {
  own[0] = agent + 1;
  own[1] = own[1]! + 1;
}

export function leaveAgent(): void {
  own[0] = 0;
}

/** Publishes the run's virtual seconds, or the step of a stepped model, for progress messages. */
export function reportProgress(at: number): void {
  own[2] = at;
}

/** Tells the watchdog that the thread is waiting for a real model, and does not hang. */
export function reportWaiting(): void {
  Atomics.add(own, 1, 1);
}
