/** Classifies bids, computes their content hashes, and implements the commitment for sealed bids. */
import type { Did, MessageId, Sha256 } from '../brand.ts';
import type { Keys } from '../ports.ts';
import { hashObject } from '../signing/signing.ts';
import type { Bid, BidOffer } from './bodies.ts';

export type BidForm = 'open' | 'sealed' | 'opening' | 'malformed';

export function readBidForm(bid: Bid): BidForm {
  const [offer, seal, nonce] = [bid.offer !== undefined, bid.seal !== undefined, bid.nonce !== undefined];
  if (offer && !seal) return nonce ? 'opening' : 'open';
  return seal && !offer && !nonce ? 'sealed' : 'malformed';
}

/** Returns the hash that identifies a bid in an award. A revealed sealed bid has the same hash as its commitment. */
export function hashBid(keys: Pick<Keys, 'hash'>, bidder: Did, bid: Bid): Sha256 {
  const { task, offer, nonce } = bid;
  const named = offer && nonce ? { task, seal: commitToOffer(keys, { bidder, task, offer, nonce }) } : bid;
  const { task: taskId, offer: openOffer, seal } = named as Bid;
  return hashObject(keys, { kind: 'bid', bidder, task: taskId, offer: openOffer, seal }) as Sha256;
}

/**
 * Returns a sealed bid's commitment. The nonce (16+ random characters) hides it; bidder and task prevent copying it.
 */
export function commitToOffer(
  keys: Pick<Keys, 'hash'>,
  facts: { bidder: Did; task: MessageId; offer: BidOffer; nonce: string },
): Sha256 {
  return hashObject(keys, { kind: 'seal', ...facts }) as Sha256;
}
