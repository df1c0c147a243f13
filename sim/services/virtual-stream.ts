/**
 * One end of a simulated HTTP/2 stream, with the methods and events of Node's that `node/model-sharing/` uses. It has no
 * flow control. Node's own HTTP/2 writes in immediates of the real event loop, so it cannot run in virtual time.
 */
import { EventEmitter } from 'node:events';
import type { IncomingHttpHeaders, OutgoingHttpHeaders } from 'node:http2';
import { ByteQueue } from './byte-queue.ts';
import type { Line } from './ordered-line.ts';

/** On the wire, every header but the status is a text. */
export function toReceived(headers: OutgoingHttpHeaders): IncomingHttpHeaders {
  const given = Object.entries(headers).filter(([, value]) => value !== undefined);
  const received = given.map(([name, value]) => [name, name === ':status' ? value : String(value)]);
  return Object.fromEntries(received);
}

export class VirtualStream extends EventEmitter {
  far!: VirtualStream;
  closed = false;
  headersSent = false;
  readonly #line: Line;
  readonly #received = new ByteQueue();

  constructor(line: Line) {
    super();
    this.#line = line;
  }

  get destroyed(): boolean {
    return this.closed;
  }

  get readableLength(): number {
    return this.#received.length;
  }

  [Symbol.asyncIterator]() {
    return this.#received[Symbol.asyncIterator]();
  }

  iterator() {
    return this[Symbol.asyncIterator]();
  }

  resume(): void {
    // Unread data holds nothing up.
  }

  additionalHeaders(headers: OutgoingHttpHeaders): void {
    this.#send((far) => far.emit('headers', toReceived(headers)));
  }

  respond(headers: OutgoingHttpHeaders): void {
    this.headersSent = true;
    this.#send((far) => far.emit('response', toReceived(headers)));
  }

  write(piece: string | Buffer, encoding?: BufferEncoding): boolean {
    const bytes = typeof piece === 'string' ? Buffer.from(piece, encoding) : piece;
    if (bytes.length > 0) this.#send((far) => far.#received.push(bytes));
    return true;
  }

  sendTrailers(trailers: OutgoingHttpHeaders): void {
    this.#send((far) => far.emit('trailers', toReceived(trailers)));
  }

  /** The end of the reply closes the stream. */
  end(piece: string | Buffer = ''): void {
    this.write(piece);
    this.emit('wantTrailers');
    this.#send((far) => far.#received.end());
    if (this.headersSent) this.close();
  }

  close(): void {
    this.destroy();
  }

  destroy(error?: Error): void {
    this.#send((far) => far.finish(error && new Error('the stream was reset')));
    this.finish(error);
  }

  /** Closes only this end. */
  finish(error?: Error): void {
    if (this.closed) return;
    this.closed = true;
    this.#received.end(error);

    queueMicrotask(() => {
      if (error !== undefined && this.listenerCount('error') > 0) this.emit('error', error);
      this.emit('close');
    });
  }

  #send(deliver: (far: VirtualStream) => unknown): void {
    if (!this.closed) this.#line(() => this.far.closed || deliver(this.far));
  }
}
