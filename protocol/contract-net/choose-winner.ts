/** Pure functions that filter bids for eligibility and rank them. */
import type { Did, Sha256 } from '../brand.ts';
import { amountKinds, fitsCeiling } from '../budget/amount.ts';
import { compareText } from '../bytes.ts';
import type { BidOffer, Cfp } from './bodies.ts';

export interface RankedBid {
  readonly bidder: Did;
  readonly hash: Sha256;
  readonly offer: BidOffer;
  /** From 0 to 1, based on signed outcomes. 0.5 for an unknown agent. */
  readonly reputation: number;
}

export type UnfitReason = 'over-budget' | 'missing-skill' | 'low-confidence';

/** Returns why an offer is not eligible for this call, or `undefined` if it is. */
export function findUnfitReason(cfp: Cfp, offer: BidOffer): UnfitReason | undefined {
  if (!fitsCeiling(offer.cost, cfp.ceiling)) return 'over-budget';
  if (!cfp.skills.every((skill) => offer.skills.includes(skill))) return 'missing-skill';
  if (offer.confidence < cfp.minConfidence) return 'low-confidence';
  return undefined;
}

/**
 * Returns the eligible bids, best first. Ties are broken by reputation and then by bid hash. Cost and time are
 * normalized by the most expensive eligible bid, so that no unit dominates through its scale.
 */
export function rankBids(cfp: Cfp, bids: readonly RankedBid[]): readonly RankedBid[] {
  const fit = bids.filter((bid) => findUnfitReason(cfp, bid.offer) === undefined);
  const score = scoreBy(cfp, fit);
  return fit
    .map((bid) => ({ bid, score: score(bid) }))
    .sort(
      (a, b) =>
        b.score - a.score || b.bid.reputation - a.bid.reputation || compareText(a.bid.hash, b.bid.hash),
    )
    .map((entry) => entry.bid);
}

type RatedOffer = Pick<RankedBid, 'offer' | 'reputation'>;

/** Returns the function that scores each of these eligible bids by the call's rule. */
export function scoreBy(cfp: Cfp, fit: readonly RatedOffer[]): (bid: RatedOffer) => number {
  const maxima = new Map(
    amountKinds.map((kind) => [kind, Math.max(1, ...fit.map((b) => b.offer.cost[kind]))]),
  );
  const thrift = (bid: RatedOffer) =>
    1 -
    (bid.offer.cost.tokens / maxima.get('tokens')! +
      bid.offer.cost.moneyMicros / maxima.get('moneyMicros')!) /
      2;
  const speed = (bid: RatedOffer) => 1 - bid.offer.cost.timeMs / maxima.get('timeMs')!;
  const quality = (bid: RatedOffer) => bid.offer.quality * bid.offer.confidence * bid.reputation;
  const weights = cfp.criteria.weights ?? { cost: 1, time: 1, quality: 1 };
  switch (cfp.criteria.rule) {
    case 'cost':
      return thrift;
    case 'time':
      return speed;
    case 'quality':
      return quality;
    case 'weighted':
      return (bid) => weights.cost * thrift(bid) + weights.time * speed(bid) + weights.quality * quality(bid);
  }
}
