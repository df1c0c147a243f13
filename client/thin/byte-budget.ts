/** Limits the memory that a node holds for one thin agent. */
import { thinLimits } from '../../protocol/connections/thin.ts';

/**
 * The bytes that a waiting call takes beside its value. With this overhead, a full queue of the default size still
 * fits.
 */
const overheadBytes = 2_048;

export class ByteBudget {
  #heldBytes = 0;

  /** Returns the function that releases the bytes, or `undefined` if they do not fit. */
  reserve(valueBytes: number): (() => void) | undefined {
    const bytes = valueBytes + overheadBytes;
    if (this.#heldBytes + bytes > thinLimits.heldBytesMax) return undefined;

    this.#heldBytes += bytes;
    return () => {
      this.#heldBytes -= bytes;
    };
  }
}
