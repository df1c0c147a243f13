/**
 * A shared capacity that no single holder can monopolize. Any holder may fill it until it is full. After that, only
 * holders below an equal share are admitted, up to twice the nominal size.
 */
import { CompactMap } from './compact-map.ts';

export class FairShare {
  readonly #held = new CompactMap<string, number>();
  total = 0;

  fits(holder: string, amount: number, size: number): boolean {
    if (this.total + amount <= size) return true;
    const own = this.#held.get(holder) ?? 0;
    const share = size / (this.#held.size + (own === 0 ? 1 : 0));
    return own + amount <= share && this.total + amount <= 2 * size;
  }

  /** Adds to a holder's usage. A negative amount releases capacity. */
  add(holder: string, amount: number): void {
    const own = (this.#held.get(holder) ?? 0) + amount;
    this.total += amount;
    if (own > 0) this.#held.set(holder, own);
    else this.#held.delete(holder);
  }
}
