/** Coalesces all writes to an agent in one tick into one system call, so that the agent wakes up only once. */
import type { Writable } from 'node:stream';

/** Call before each write. */
export function joinWrites(stream: Writable): void {
  if (stream.writableCorked === 0) {
    stream.cork();
    process.nextTick(() => stream.uncork());
  } else if (stream.writableLength >= stream.writableHighWaterMark) {
    // Flush, so that corked data is not mistaken for a slow reader.
    stream.uncork();
    stream.cork();
  }
}
