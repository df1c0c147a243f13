/** Pure functions that say whether an offer is eligible, and score it by a call's rule. */
import { amountKinds, fitsCeiling } from '../budget/amount.ts';
import type { BidOffer, Cfp } from './bodies.ts';

export type OfferTerms = Pick<Cfp, 'criteria' | 'ceiling' | 'minConfidence'>;

export interface RatedOffer {
  readonly offer: BidOffer;
  /** From 0 to 1, based on signed outcomes. 0.5 for an unknown agent. */
  readonly reputation: number;
}

export type UnfitReason = 'over-budget' | 'missing-skill' | 'low-confidence';

/** Returns why an offer is not eligible for this call, or `undefined` if it is. */
export function findUnfitReason(
  cfp: OfferTerms & Pick<Cfp, 'skills'>,
  offer: BidOffer,
): UnfitReason | undefined {
  if (!fitsCeiling(offer.cost, cfp.ceiling)) return 'over-budget';
  if (!cfp.skills.every((skill) => offer.skills.includes(skill))) return 'missing-skill';
  if (offer.confidence < cfp.minConfidence) return 'low-confidence';
  return undefined;
}

/** Returns the function that scores each of these bids. Cost and time count relative to the highest, so that no unit dominates. */
export function scoreBy(cfp: OfferTerms, fit: readonly RatedOffer[]): (bid: RatedOffer) => number {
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
