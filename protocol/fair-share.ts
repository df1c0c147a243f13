/**
 * Room that several share, of which one cannot take all. Until it is full anybody may fill it. Then those who hold less
 * than an equal share still get in, until it holds twice its size.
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

  /** A negative amount gives room back. */
  add(holder: string, amount: number): void {
    const own = (this.#held.get(holder) ?? 0) + amount;
    this.total += amount;
    if (own > 0) this.#held.set(holder, own);
    else this.#held.delete(holder);
  }
}
