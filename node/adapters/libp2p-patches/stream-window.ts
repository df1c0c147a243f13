/** Yamux limits the windows of all streams alike. A window of 1 MiB limits a file to 11 MB/s at a round trip of 90 ms. */
import type { Stream } from '@libp2p/interface';

/** Internals of a Yamux stream. */
interface Windowed {
  recvWindow: number;
  maxStreamWindowSize: number;
  sendWindowUpdate(): void;
}

/** Lets the other side send up to `bytes` ahead on this stream. Other multiplexers are left as they are. */
export function widenWindow(stream: Stream & Partial<Windowed>, bytes: number): void {
  if (stream.sendWindowUpdate === undefined || stream.status !== 'open') return;
  // A paused stream buffers a whole window, and libp2p resets a stream whose buffer overflows.
  stream.maxReadBufferLength = Math.max(stream.maxReadBufferLength, bytes);
  stream.maxStreamWindowSize = bytes;
  stream.recvWindow = bytes;
  stream.sendWindowUpdate();
}
