/** All that is sent to an agent in one go leaves in one system call, and wakes the agent once. */
import type { Writable } from 'node:stream';

/** Call before each write. */
export function joinWrites(stream: Writable): void {
  if (stream.writableCorked === 0) {
    stream.cork();
    process.nextTick(() => stream.uncork());
  } else if (stream.writableLength >= stream.writableHighWaterMark) {
    // What is held back here must not look like a slow reader.
    stream.uncork();
    stream.cork();
  }
}
