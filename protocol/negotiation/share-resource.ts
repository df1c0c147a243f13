/**
 * Allocates a scarce resource by a VCG auction with redistribution. Bids state utility. Winners pay the cost that they
 * impose on the others, and most of the revenue is rebated to compensate the losers.
 *
 * Truthful bidding is a dominant strategy, because an agent's price and rebate never depend on its own bid. Rebates
 * never exceed payments, and any surplus is burnt.
 * @see Vickrey 1961, Clarke 1971, Groves 1973; R. Cavallo, Optimal decision-making with minimal waste, 2006
 */
import type { Did } from '../brand.ts';
import { compareText } from '../bytes.ts';

export interface UtilityBid {
  readonly agent: Did;
  /** The value of one unit to this agent, in whole credits. */
  readonly utility: number;
}

export interface ResourceShare {
  readonly agent: Did;
  readonly wins: boolean;
  readonly pays: number;
  /** This agent's share of the winners' payments, which compensates the losers. */
  readonly rebate: number;
}

/** `units` identical units, at most one each. Ties go to the smaller DID. Shares come in the order of rank. */
export function shareResource(bids: readonly UtilityBid[], units: number): readonly ResourceShare[] {
  const ranked = [...bids].sort((a, b) => b.utility - a.utility || compareText(a.agent, b.agent));
  const price = ranked[units]?.utility ?? 0;
  return ranked.map(({ agent }, rank) => {
    const others = ranked.filter((bid) => bid.agent !== agent);
    // The sum that the other bidders would pay among themselves: `units` times the first price that loses.
    const revenueWithout = Math.min(units, others.length) * (others[units]?.utility ?? 0);
    const wins = rank < units;
    return { agent, wins, pays: wins ? price : 0, rebate: Math.floor(revenueWithout / ranked.length) };
  });
}
