/**
 * The limit that a budget adds to a request that has no limit. Providers count the limit against their rate and
 * their window, so a large limit can slow or break a call that works without it. After a model has objected, its
 * whole answers start with a short limit. An answer that the short limit cuts off is asked for again, within the
 * same reservation.
 */
import type { TokenCounts } from '../../protocol/models/model-prices.ts';
import type { Allowance } from './allowance.ts';

/** This node's observations of one model's answers. */
export interface AnswerSizes {
  hasObjected?: boolean;
  largest?: number;
}

const shortTokens = { first: 1_024, min: 256 };

export class AnswerLimit {
  /** The limit of the next try. */
  tokens: number | undefined;
  readonly #allowance: Allowance;
  readonly #sizes: AnswerSizes;
  /** Only a limit that the caller has not set may change. */
  readonly #isAdded: boolean;
  /** Nobody has seen a whole answer before its end, so it can be asked for again. */
  readonly #isWhole: boolean;
  /** The limit that has cut the answer off. */
  #cutAt = 0;
  #isShort = false;

  constructor(allowance: Allowance, sizes: AnswerSizes, request: { isAdded: boolean; isWhole: boolean }) {
    this.tokens = allowance.outputMax;
    this.#allowance = allowance;
    this.#sizes = sizes;
    this.#isAdded = request.isAdded && this.tokens !== undefined;
    this.#isWhole = request.isWhole;
    if (sizes.hasObjected) this.#shorten();
  }

  noteRateLimit(): void {
    if (this.#isAdded) this.#sizes.hasObjected = true;
  }

  /** Call it after a refusal for the request's size. Returns whether a lower limit is worth a try. */
  lower(): boolean {
    if (!this.#isAdded || this.#isShort) return false;
    if (this.#cutAt === 0 && this.#shorten()) return true;

    const half = Math.floor(this.tokens! / 2);
    if (half <= Math.max(this.#cutAt, shortTokens.min)) return false;
    this.tokens = half;
    return true;
  }

  /**
   * Call this with the usage of each whole answer. Returns whether to ask for the answer again, with a higher
   * limit.
   */
  raiseAfter(used: TokenCounts, isCut: boolean): boolean {
    const sizes = this.#sizes;
    sizes.largest = Math.max(sizes.largest ?? 0, used.output);
    if (!this.#isShort) return false;

    sizes.hasObjected = true;
    const { input, output } = this.#allowance;
    const left = output - used.output - Math.max(0, 2 * used.input - input);
    if (!isCut || left <= this.tokens!) return false;

    this.#cutAt = this.tokens!;
    this.#isShort = false;
    this.tokens = left;
    return true;
  }

  #shorten(): boolean {
    const { largest } = this.#sizes;
    const short = largest === undefined ? shortTokens.first : Math.max(shortTokens.min, 2 * largest);

    // The rest of the reservation must be worth a second try.
    this.#isShort = this.#isAdded && this.#isWhole && 4 * short <= this.tokens!;
    if (this.#isShort) this.tokens = short;
    return this.#isShort;
  }
}
