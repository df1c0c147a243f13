/**
 * Reads a libp2p stream with backpressure. libp2p's own iterator buffers without limit, so this one pauses the stream
 * while chunks are waiting, and the multiplexer's flow control then stops the sender.
 */
import type { Stream, StreamMessageEvent } from '@libp2p/interface';

/** High and low watermarks for pausing and resuming the stream. Heuristic values. */
const waitingBytesMax = 512 * 1024;
const waitingBytesLow = 128 * 1024;
/** A resumed stream emits its whole buffer at once. Copying that into one chunk would double its memory. */
const chunkBytesMax = 256 * 1024;

/** Yields chunks until the remote side closes. Throws the stream's error if it ends abnormally. */
export async function* readChunks(stream: Stream): AsyncGenerator<Uint8Array> {
  const waiting: StreamMessageEvent['data'][] = [];
  let waitingBytes = 0;
  let isOver = false;
  let isResuming = false;
  let problem: Error | undefined;
  let wake = Promise.withResolvers<void>();

  function pauseWhenFull(): void {
    // An open stream is no longer readable once it has emitted its last byte, and `pause` would then throw.
    if (waitingBytes > waitingBytesMax && stream.status === 'open' && stream.readStatus === 'readable') {
      stream.pause();
    }
  }

  /**
   * `resume` emits buffered chunks synchronously. Pausing during that call would not stop the sender, so pause
   * afterwards.
   */
  function resumeWhenLow(): void {
    if (stream.readStatus !== 'paused' || waitingBytes >= waitingBytesLow) return;
    // A stream that closed while it was paused still holds its last bytes.
    if (stream.status !== 'open' && stream.readBufferLength === 0) return;
    isResuming = true;
    stream.resume();
    isResuming = false;
    pauseWhenFull();
  }

  function ring(): void {
    wake.resolve();
  }
  const onMessage = ({ data }: StreamMessageEvent): void => {
    if (data instanceof Uint8Array || data.byteLength <= chunkBytesMax) {
      waiting.push(data);
    } else {
      for (let at = 0; at < data.byteLength; at += chunkBytesMax) {
        waiting.push(data.sublist(at, Math.min(data.byteLength, at + chunkBytesMax)));
      }
    }
    waitingBytes += data.byteLength;
    if (!isResuming) pauseWhenFull();
    ring();
  };
  const onClose = (event: Event & { readonly error?: Error }): void => {
    isOver = true;
    problem = event.error;
    ring();
  };
  const onRemoteClose = (): void => {
    isOver = true;
    ring();
  };

  stream.addEventListener('close', onClose);
  stream.addEventListener('remoteCloseWrite', onRemoteClose);
  stream.addEventListener('message', onMessage);
  // The stream may have ended before the listeners were added. Its buffered data is still delivered.
  if (
    stream.status !== 'open' ||
    (stream.remoteWriteStatus !== 'writable' && stream.readBufferLength === 0)
  ) {
    isOver = true;
  }
  try {
    for (;;) {
      const chunk = waiting.shift()?.subarray();
      if (chunk !== undefined) {
        waitingBytes -= chunk.length;
        yield chunk;
        resumeWhenLow();
        continue;
      }
      if (isOver) break;
      await wake.promise;
      wake = Promise.withResolvers();
    }
    if (problem !== undefined) throw problem;
  } finally {
    stream.removeEventListener('message', onMessage);
    stream.removeEventListener('close', onClose);
    stream.removeEventListener('remoteCloseWrite', onRemoteClose);
  }
}
