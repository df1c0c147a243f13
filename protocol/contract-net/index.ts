/**
 * The messages of the contract net, and the rules by which a call ranks its bids. `protocol/auction/` awards the work.
 *
 * @example
 * const score = scoreBy(call, bids); // for the call's rule: cost, time, quality or weighted
 */
export { allocateTasks } from './allocate-tasks.ts';
export {
  type BidOffer,
  bidsPerCallMax,
  type Cfp,
  type Partial,
  type Progress,
  type Result,
} from './bodies.ts';
export { findUnfitReason, type OfferTerms, scoreBy } from './choose-winner.ts';
