/** A holder's side of `slices.ts`. It sends one request at a time. */
import { newHolder, type Slice, type SliceRequest } from './slices.ts';
import { maxSpending, type Spending } from './spending.ts';

export type Position = Omit<SliceRequest, 'serial'>;
export type SendSliceRequest = (request: SliceRequest) => Promise<Slice>;

export class SliceHolder {
  /** While a request is under way, its ceiling is no higher than what that request keeps. */
  slice: Slice = { ...newHolder, ceiling: {}, state: 'open', spent: {} };
  readonly #send: SendSliceRequest;
  readonly #readPosition: () => Position;
  #serial = 0;
  #last: Promise<unknown> = Promise.resolve();
  #next: Promise<Slice> | undefined;

  constructor(send: SendSliceRequest, readPosition: () => Position) {
    this.#send = send;
    this.#readPosition = readPosition;
  }

  /** Takes over what an earlier process of this holder has left. */
  async adopt(): Promise<Slice> {
    this.slice = await this.#send({ serial: 0, limit: this.#readPosition().limit });
    this.#serial = this.slice.serial;
    return this.slice;
  }

  /** Resolves when the ledger has a position that was read after this call. Calls that wait share one request. */
  update(): Promise<Slice> {
    if (this.#next === undefined) {
      this.#next = this.#last.then(() => this.#state());
      this.#last = Promise.allSettled([this.#next]);
    }
    return this.#next;
  }

  async #state(): Promise<Slice> {
    this.#next = undefined;
    const position = this.#readPosition();
    const kept: Spending = maxSpending(position.used ?? {}, position.uses ?? {});
    this.slice = { ...this.slice, ceiling: kept };

    this.#serial += 1;
    this.slice = await this.#send({ ...position, serial: this.#serial });
    this.#serial = Math.max(this.#serial, this.slice.serial);
    return this.slice;
  }
}
