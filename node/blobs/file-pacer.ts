/**
 * Paces the files that this node sends, so that they fill the line and not its queues. The receiver acknowledges what
 * it reads: each byte that it sends back is a number of KiB. All transfers to one node share a window, and take turns.
 */
import type { Stream } from '@libp2p/interface';
import type { NodeId } from '../../protocol/brand.ts';
import { type Flight, SendWindow } from './send-window.ts';

const unitBytes = 1024;
/** A chunk is an eighth of the window, within these bounds. Larger chunks cost less CPU time, while one fits a Noise message. */
const chunkBytes = { min: 2 * unitBytes, max: 63 * unitBytes } as const;
/** Limit of the pause in which the queue empties before round trips are measured again. */
const pauseMsMax = 2_000;
/** A window outlasts its last transfer, so that each of many small files does not begin with small chunks again. */
const lingerMs = 2_000;

export interface PacedTransfer {
  /** Resolves with the number of bytes to send now, at most `wantedBytes`. Rejects if the receiver stalls or leaves. */
  take(wantedBytes: number): Promise<number>;
}

interface Receiver {
  readonly window: SendWindow;
  transferCount: number;
  /** Forgets the receiver, once it has no transfer. */
  lingering?: NodeJS.Timeout;
  /** The transfers that wait, oldest first. Each function sends a chunk if it may. */
  readonly waiting: Set<() => void>;
}

export class FilePacer {
  readonly #receivers = new Map<NodeId, Receiver>();
  readonly #idleMs: number;
  #isPaused = false;

  constructor(idleMs: number) {
    this.#idleMs = idleMs;
  }

  /** Paces a stream until it closes. `acknowledgements` is what the receiver sends after its request. */
  open(to: NodeId, stream: Stream, acknowledgements: AsyncIterable<Uint8Array>): PacedTransfer {
    const receiver: Receiver = this.#receivers.get(to) ?? {
      window: new SendWindow(),
      transferCount: 0,
      waiting: new Set(),
    };
    this.#receivers.set(to, receiver);
    receiver.transferCount += 1;
    clearTimeout(receiver.lingering);
    const { window, waiting } = receiver;
    const flights: Flight[] = [];
    let isOver = false;

    const readAcknowledgements = async () => {
      let arrivedBytes = 0;
      for await (const counts of acknowledgements) {
        const atMs = performance.now();
        for (const count of counts) arrivedBytes += count * unitBytes;
        while (flights[0] !== undefined && flights[0].bytes <= arrivedBytes) {
          arrivedBytes -= flights[0].bytes;
          window.onAcknowledged(flights.shift()!, atMs);
        }
        if (window.isStale(atMs)) this.#pause(window.roundTripMs);
        wake(receiver);
      }
    };
    const end = () => {
      isOver = true;
      for (const flight of flights.splice(0)) window.onAbandoned(flight);
      receiver.transferCount -= 1;
      if (receiver.transferCount === 0) {
        receiver.lingering = setTimeout(() => this.#receivers.delete(to), lingerMs).unref();
      }
      wake(receiver);
    };
    // A receiver resets the stream when it has the whole file. `take` reports a reset that comes earlier.
    readAcknowledgements().then(end, end);

    return {
      take: (wantedBytes) =>
        new Promise((resolve, reject) => {
          const timer = setTimeout(() => stream.abort(new Error('the reader is too slow')), this.#idleMs);
          const attempt = () => {
            const hasRoom = window.flyingBytes < window.bytes;
            // A transfer may always have one small chunk under way, so that a stalled one cannot block the others.
            if (!isOver && (this.#isPaused || (!hasRoom && flights.length > 0))) return;
            clearTimeout(timer);
            waiting.delete(attempt);
            if (isOver) return reject(new Error('the stream was closed'));
            const eighth = hasRoom ? unitBytes * Math.floor(window.bytes / 8 / unitBytes) : 0;
            const bytes = Math.min(wantedBytes, chunkBytes.max, Math.max(chunkBytes.min, eighth));
            flights.push(window.onSent(bytes, performance.now()));
            resolve(bytes);
          };
          waiting.add(attempt);
          wake(receiver);
        }),
    };
  }

  /** Stops all transfers at once, because they may share one uplink, and each would measure the others' queue. */
  #pause(forMs: number): void {
    if (this.#isPaused) return;
    this.#isPaused = true;
    const resume = () => {
      this.#isPaused = false;
      for (const receiver of this.#receivers.values()) {
        receiver.window.remeasure();
        wake(receiver);
      }
    };
    setTimeout(resume, Math.min(pauseMsMax, forMs)).unref();
  }
}

function wake({ waiting }: Receiver): void {
  for (const attempt of waiting) attempt();
}

/**
 * Passes the chunks of a stream on, and acknowledges each as it is read. A slow disk therefore slows the sender like a slow
 * line, instead of filling the receiver's memory.
 */
export async function* acknowledgeChunks(
  stream: Stream,
  chunks: AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array> {
  let openBytes = 0;
  for await (const chunk of chunks) {
    openBytes += chunk.length;
    const count = Math.floor(openBytes / unitBytes);
    if (count > 0 && stream.writeStatus === 'writable') {
      openBytes -= count * unitBytes;
      const counts = new Uint8Array(Math.ceil(count / 255)).fill(255);
      counts[0] = count - 255 * (counts.length - 1);
      stream.send(counts);
    }
    yield chunk;
  }
}
