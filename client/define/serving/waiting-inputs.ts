/** Bounds the bytes of the inputs that wait for a skill's places. `python/ampmesh/define/waiting_inputs.py` does the same. */
import { callLimits } from '../../../protocol/calls/index.ts';
import { CallRefusal } from '../../calls/index.ts';

export class WaitingInputs {
  #bytes = 0;

  /** Counts `input` while `wait` runs. @throws CallRefusal if the other inputs leave no room for it */
  async hold<Value>(input: unknown, wait: () => Promise<Value>): Promise<Value> {
    const bytes = measureValue(input);
    if (this.#bytes > 0 && this.#bytes + bytes > callLimits.waitingBytesMax) {
      throw new CallRefusal('overloaded', `${Math.round(this.#bytes / 2 ** 20)} MiB of inputs are waiting`);
    }

    this.#bytes += bytes;
    try {
      return await wait();
    } finally {
      this.#bytes -= bytes;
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
