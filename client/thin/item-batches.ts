/** Passes the items of a stream on in lists: all that have arrived while the agent handled the last list. */
import { thinLimits } from '../../protocol/connections/thin.ts';
import { encodeValue } from '../calls/index.ts';

/** A character of JSON takes at most six bytes, so such a list fits into a frame. */
const batchCharsMax = thinLimits.sentBytesMax / 8;
/** The quotes and the comma of an item. */
const itemChars = 3;

export class ItemBatches {
  readonly #send: (items: readonly unknown[]) => Promise<unknown>;
  #waiting: unknown[] = [];
  #waitingChars = 0;
  /** The send in progress. The promise stays after a failure, which then ends the stream. */
  #sending: Promise<void> | undefined;
  #hasFailed = false;

  constructor(send: (items: readonly unknown[]) => Promise<unknown>) {
    this.#send = send;
  }

  /** Resolves, or throws the stream's error, when the agent has handled all items. */
  async pass(items: AsyncIterable<unknown>): Promise<void> {
    try {
      for await (const item of items) {
        const chars = typeof item === 'string' ? item.length : (await encodeValue('An item', item)).charCount;
        if (this.#hasFailed || this.#waitingChars + chars > batchCharsMax) await this.#sending;

        this.#waiting.push(item);
        this.#waitingChars += chars + itemChars;
        if (this.#sending === undefined) this.#begin();
      }
    } finally {
      await this.#sending;
    }
  }

  /** Drops the items that the agent has not got yet. */
  clear(): void {
    this.#waiting = [];
    this.#waitingChars = 0;
  }

  #begin(): void {
    this.#sending = this.#sendAll();
    this.#sending.catch(() => {
      this.#hasFailed = true;
    });
  }

  async #sendAll(): Promise<void> {
    while (this.#waiting.length > 0) {
      const items = this.#waiting;
      this.clear();
      await this.#send(items);
    }
    this.#sending = undefined;
  }
}
