/** Inputs of the auction's state machine. By default, a bidder has one free place, and bids 0.9 for the skill `saw`. */
import type { AuctionInput, Capacity, RequestState } from '../../../../protocol/auction/index.ts';
import type { LivenessVerdict } from '../../../../protocol/machines/liveness.ts';

type BidInput = Extract<AuctionInput, { type: 'bid' }>;

export const free: Capacity = { placeCount: 1, freeCount: 1, waitMs: 0, usualMs: 0, idleMs: 0 };
export const places = (count: number): Capacity => ({ ...free, placeCount: count, freeCount: count });
export const busy = (waitMs: number): Capacity => ({ ...free, freeCount: 0, waitMs });

export const times = { startedAt: 0, endsAt: 60_000, travelMs: 0 };
export const part = (key: string, lot = 'saw', skill = 'saw') => ({ key, lot, skill });

export function bid(bidder: string, more: Partial<BidInput> = {}): BidInput {
  const terms = { confidence: 0.9 };
  return {
    type: 'bid',
    bidder,
    skill: 'saw',
    lot: 'saw',
    terms,
    pool: '',
    capacity: free,
    mayRepeat: true,
    ...more,
  };
}

export const request = (bidder: string, state: RequestState, skill = 'saw') =>
  ({ type: 'request', bidder, skill, state }) as const;
export const verdict = (bidder: string, given: LivenessVerdict) =>
  ({ type: 'verdict', bidder, verdict: given }) as const;
export const held = (ticket: number, confidence = 0.9) =>
  ({ type: 'ticket-held', ticket, terms: { confidence } }) as const;
export const queued = (ticket: number, waitMs: number) =>
  ({ type: 'ticket-queued', ticket, waitMs }) as const;
