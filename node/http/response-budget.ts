/** Limits the memory that all responses of a node hold for readers that are slow or have stalled. */
import type { ServerResponse } from 'node:http';

export interface ResponseLimits {
  /** Beyond it, the readers that have stood still for the longest time are disconnected. */
  readonly bytesMax: number;
  /** A reader that takes nothing of a large backlog for this long is disconnected. */
  readonly stallMs: number;
}

interface Backlog {
  bytes: number;
  writeCount: number;
  /** This value changes whenever the reader takes bytes. */
  position: string;
  movedAtMs: number;
}

/** There is room for the largest output, which AG-UI sends twice. */
const defaults: ResponseLimits = { bytesMax: 160 * 2 ** 20, stallMs: 60_000 };
/** A backlog up to this size never counts as stalled, so the reader of a paced route may pause, as a pager does. */
const smallBytesMax = 2 ** 20;
/** Node keeps several objects for each write, which outweigh a short event. */
const bytesPerWrite = 512;
/** A longer text is copied out of the heap. */
const textLengthMax = 16_384;
/** No event tells that a socket has sent a part of a write. */
const checkMs = 1_000;

export class ResponseBudget {
  readonly #limits: ResponseLimits;
  readonly #backlogs = new Map<ServerResponse, Backlog>();
  #bytes = 0;
  #timer: NodeJS.Timeout | undefined;

  constructor(limits = defaults) {
    this.#limits = limits;
  }

  /** Counts every write to this response, whichever route or library makes it. */
  watch(response: ServerResponse): void {
    for (const name of ['write', 'end'] as const) {
      const method: (...given: never[]) => unknown = response[name];

      response[name] = ((chunk: unknown, ...rest: unknown[]) => {
        const isLong =
          typeof chunk === 'string' && chunk.length > textLengthMax && typeof rest[0] !== 'string';
        const result = Reflect.apply(method, response, [isLong ? Buffer.from(chunk) : chunk, ...rest]);
        this.#noteWrite(response);
        return result;
      }) as never;
    }
    response.once('close', () => this.#forget(response));
  }

  #noteWrite(response: ServerResponse): void {
    if (!this.#backlogs.has(response) && !response.destroyed && response.writableLength > textLengthMax) {
      this.#backlogs.set(response, { bytes: 0, writeCount: 0, position: '', movedAtMs: Date.now() });
      this.#timer ??= setInterval(() => this.#check(), checkMs).unref();
    }

    const backlog = this.#backlogs.get(response);
    if (backlog === undefined) return;
    backlog.writeCount += 1;
    this.#measure(response, backlog);
    if (this.#bytes > this.#limits.bytesMax && this.#backlogs.size > 1) this.#check();
  }

  #check(): void {
    for (const [response, backlog] of this.#backlogs) this.#measure(response, backlog);

    const { bytesMax, stallMs } = this.#limits;
    const stalest = [...this.#backlogs].sort(([, a], [, b]) => a.movedAtMs - b.movedAtMs);
    for (const [response, { bytes, movedAtMs }] of stalest) {
      const hasStalled = bytes > smallBytesMax && Date.now() - movedAtMs >= stallMs;
      if (!hasStalled && this.#bytes <= bytesMax) continue;

      this.#forget(response);
      response.destroy();
    }
  }

  #measure(response: ServerResponse, backlog: Backlog): void {
    const unsent = response.writableLength;
    if (unsent === 0) return this.#forget(response);

    const bytes = unsent + Math.min(backlog.writeCount * bytesPerWrite, 4 * unsent);
    this.#bytes += bytes - backlog.bytes;
    backlog.bytes = bytes;

    const position = readPosition(response);
    if (position !== backlog.position) backlog.movedAtMs = Date.now();
    backlog.position = position;
  }

  #forget(response: ServerResponse): void {
    this.#bytes -= this.#backlogs.get(response)?.bytes ?? 0;
    this.#backlogs.delete(response);
    if (this.#backlogs.size > 0) return;

    clearInterval(this.#timer);
    this.#timer = undefined;
  }
}

/**
 * The bytes that the socket has handed to its handle, and the bytes that still wait there. Node's idle timeout
 * reads these counts too.
 */
function readPosition({ socket }: ServerResponse): string {
  const handle: { bytesWritten?: number; writeQueueSize?: number } | undefined =
    socket && Reflect.get(socket, '_handle');
  return `${handle?.bytesWritten} ${handle?.writeQueueSize}`;
}
