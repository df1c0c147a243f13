/** The readable side of a simulated stream. Node's own streams wait for ticks, which a scenario never runs. */

export class ByteQueue {
  readonly #chunks: Buffer[] = [];
  #hasEnded = false;
  #error: unknown;
  #wake: (() => void) | undefined;

  get length(): number {
    return this.#chunks.reduce((sum, { length }) => sum + length, 0);
  }

  push(piece: string | Uint8Array): void {
    if (this.#hasEnded) return;
    this.#chunks.push(Buffer.isBuffer(piece) ? piece : Buffer.from(piece));
    this.#wake?.();
  }

  /** The reader gets the error after the last chunk. Only the first call counts. */
  end(error?: unknown): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    this.#error = error;
    this.#wake?.();
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<Buffer> {
    while (this.#chunks.length > 0 || !this.#hasEnded) {
      const chunk = this.#chunks.shift();
      if (chunk === undefined) {
        await new Promise<void>((resolve) => {
          this.#wake = resolve;
        });
      } else {
        yield chunk;
      }
    }
    if (this.#error !== undefined) throw this.#error;
  }
}
