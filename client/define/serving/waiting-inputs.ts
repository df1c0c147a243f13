/** Bounds the bytes of the inputs that wait for a skill's places. `python/ampmesh/define/waiting_inputs.py` does the same. */
import { callLimits } from '../../../protocol/calls/index.ts';
import { CallRefusal } from '../../calls/index.ts';

/**
 * The share of the limit that a caller may fill if it already has waiting inputs. The rest is left for other
 * callers.
 */
const repeatedShare = 7 / 8;

export class WaitingInputs {
  #bytes = 0;
  readonly #countByCaller = new Map<string, number>();

  /** Counts `input` while `wait` runs. @throws CallRefusal if the other inputs leave no room for it */
  async hold<Value>(caller: string, input: unknown, wait: () => Promise<Value>): Promise<Value> {
    const bytes = measureValue(input);
    const count = this.#countByCaller.get(caller) ?? 0;
    const bytesMax = callLimits.waitingBytesMax * (count > 0 ? repeatedShare : 1);
    if (this.#bytes > 0 && this.#bytes + bytes > bytesMax) {
      throw new CallRefusal('overloaded', `${Math.round(this.#bytes / 2 ** 20)} MiB of inputs are waiting`);
    }

    this.#bytes += bytes;
    this.#countByCaller.set(caller, count + 1);
    try {
      return await wait();
    } finally {
      this.#bytes -= bytes;
      const leftCount = this.#countByCaller.get(caller)! - 1;
      if (leftCount > 0) this.#countByCaller.set(caller, leftCount);
      else this.#countByCaller.delete(caller);
    }
  }
}

/** About the memory of a value that has arrived in a call. */
function measureValue(value: unknown): number {
  if (typeof value === 'string') return value.length;
  if (value instanceof Uint8Array) return value.length;
  if (value instanceof Blob) return value.size;
  if (typeof value !== 'object' || value === null) return 8;

  let bytes = 0;
  for (const [key, field] of Object.entries(value)) bytes += key.length + measureValue(field);
  return bytes;
}
