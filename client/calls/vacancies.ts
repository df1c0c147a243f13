/** The idle side of `Overflow`: offers a worker's free places to the replicas that have a queue. It holds no place. */
import type { Did } from '../../protocol/brand.ts';
import { type VacancyReply, vacancyRequest } from '../../protocol/calls/index.ts';
import { CallRefusal } from './errors.ts';
import type { IncomingCall } from './incoming-calls.ts';

/** The state of the places that one skill uses. */
export interface PlaceCounts {
  readonly freeCount: number;
  readonly queuedCount: number;
  /** How long new work would wait. */
  readonly waitMs: number;
  /** The usual duration of the skill, or 0. */
  readonly usualMs: number;
}

export interface VacanciesInit {
  /** Only replicas with the same terms exchange work. */
  readonly terms?: string;
  describe(): PlaceCounts;
  /** A worker that fails quickly is always idle, and would attract everything. */
  isFailing(): boolean;
  /** This agent has withdrawn the skill, so it takes no work and passes its queue on. */
  isRetiring(): boolean;
}

interface OpenRequest {
  readonly from: Did;
  /** When the request's oldest work began to wait. */
  readonly since: number;
  readonly count: number;
  answer(count: number): void;
}

/** How long a request waits for a free place. It ends before its caller's first probe is due. */
export const requestMs = 700;
/** A place is not offered twice within this time. Any work may still take it. */
const offerMs = 500;
const placesPerOfferMax = 64;
/** Work that fails at once has failed within this time. */
const quickFailureMs = 50;

export class Vacancies {
  readonly #init: VacanciesInit;
  readonly #requests = new Set<OpenRequest>();
  /** One entry for each offered place whose work has not arrived. */
  #offers: { readonly to: Did; readonly until: number }[] = [];
  #startedCount = 0;
  #isDraining = false;

  constructor(init: VacanciesInit) {
    this.#init = init;
  }

  get #isClosed(): boolean {
    return this.#isDraining || this.#init.isRetiring() || this.#init.isFailing();
  }

  /** Replies as soon as a place is free, and at the latest after {@link requestMs}. */
  async answer({ from, value }: IncomingCall): Promise<VacancyReply> {
    const { count, waitedMs, terms } = vacancyRequest.parse(value);
    if (terms !== this.#init.terms) throw new CallRefusal('invalid', 'its version of the skill differs');

    let offeredCount = 0;
    if (count === 0) this.#offers = this.#offers.filter(({ to }) => to !== from);
    else if (!this.#isClosed) offeredCount = await this.#awaitPlaces(from, count, waitedMs);
    this.noteFree();

    // Any reply says that this replica stays, so a stopping worker relies on it.
    if (this.#isClosed) throw new CallRefusal('overloaded', 'it takes no work of others');
    const { queuedCount, usualMs } = this.#init.describe();
    return { count: offeredCount, queuedCount, usualMs };
  }

  async #awaitPlaces(from: Did, count: number, waitedMs: number): Promise<number> {
    const { promise, resolve } = Promise.withResolvers<number>();
    const request = { from, count, since: Date.now() - waitedMs, answer: resolve };
    const timer = setTimeout(() => resolve(0), requestMs);
    this.#requests.add(request);
    this.noteFree();

    try {
      return await promise;
    } finally {
      clearTimeout(timer);
      this.#requests.delete(request);
    }
  }

  /** Counts a start, and uses up one offer. Call this when work has taken a place. */
  noteStart(): void {
    this.#startedCount += 1;
    if (this.#offers.shift() === undefined) return;
    if (this.#init.describe().freeCount > 0) setTimeout(() => this.noteFree(), quickFailureMs);
  }

  /** Offers free places to the work that has waited longest. Call it when a place may have become free. */
  noteFree(): void {
    if (this.#requests.size === 0) return;
    this.#offers = this.#offers.filter(({ until }) => until > Date.now());
    // A new replica doubles its work step by step, so a broken one fails one call and not one for each place.
    const freeCount = Math.min(this.#init.describe().freeCount, Math.max(1, this.#startedCount));

    for (const request of [...this.#requests].sort((a, b) => a.since - b.since)) {
      const count = Math.min(request.count, freeCount - this.#offers.length, placesPerOfferMax);
      if (count <= 0) return;

      const offer = { to: request.from, until: Date.now() + offerMs };
      this.#offers.push(...Array.from({ length: count }, () => offer));
      this.#requests.delete(request);
      request.answer(count);
    }
  }

  /** Offers no more places. */
  drain(): void {
    this.#isDraining = true;
    for (const { answer } of this.#requests) answer(0);
  }
}
