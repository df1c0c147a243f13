/**
 * Triggers garbage collection during large transfers. Buffers live outside the JavaScript heap and do not trigger a
 * minor GC, so about 100 MiB of dead buffers can accumulate (measured, see the README). Transfer code reports its bytes
 * here, which forces a minor GC every few MiB, and a major GC when many dead buffers have reached the old generation.
 */
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

/** Bytes transferred between two collections. Heuristic: a minor GC takes about a millisecond. */
const bytesBetween = 2 * 1024 * 1024;

/**
 * Buffer growth that triggers a major GC. Heuristic: it takes about 40 ms, a tenth of the time to transfer this much.
 */
const oldBytesMax = 16 * 1024 * 1024;

type Collect = (options: {
  readonly type: 'minor' | 'major';
  readonly execution: 'sync';
  readonly flavor?: 'last-resort';
}) => void;

let collect: Collect | undefined;
let passedBytes = 0;
/** The smallest size of all buffers since the last major GC, which frees them only later, on another thread. */
let usedBytes = 0;

/** Reports transferred bytes whose buffers are now garbage, and runs a collection when one is due. */
export function countPassed(bytes: number): void {
  passedBytes += bytes;
  if (passedBytes < bytesBetween) return;
  passedBytes = 0;
  collect ??= findCollector();
  collect({ type: 'minor', execution: 'sync' });
  const { arrayBuffers } = process.memoryUsage();
  usedBytes = Math.min(usedBytes, arrayBuffers);
  if (arrayBuffers < usedBytes + oldBytesMax) return;
  collect({ type: 'major', execution: 'sync' });
  usedBytes = process.memoryUsage().arrayBuffers;
}

/** Returns the heap's free pages to the operating system. After an ordinary collection, V8 keeps them for reuse. */
export function releaseFreePages(): void {
  collect ??= findCollector();
  collect({ type: 'major', execution: 'sync', flavor: 'last-resort' });
}

/** V8 exposes `gc` only to contexts created after the flag is set. */
function findCollector(): Collect {
  if (globalThis.gc !== undefined) return globalThis.gc as Collect;
  setFlagsFromString('--expose-gc');
  const collector = runInNewContext('gc') as Collect;
  // While the flag is set, V8 rejects cached code, so every later thread and import would start slowly.
  setFlagsFromString('--no-expose-gc');
  return collector;
}
