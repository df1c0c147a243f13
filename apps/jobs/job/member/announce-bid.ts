/** Puts an LLM agent's bid on its capability, so that a requester need not broadcast its request to reach the agent. */
import type { Agent } from '../../../../client/connection/index.ts';
import { withBidLabels, withoutBidLabels } from '../../../../protocol/job/standing-bid.ts';
import type { Offer } from './member-types.ts';

/** Announces the capability again if its labels differ. `ask` says that the agent bids by call, and `none` that it does not. */
export function announceBid(agent: Agent, offer: Pick<Offer, 'offer' | 'bid'> | 'ask' | 'none'): void {
  // With a higher threshold, the agent does not want to hear every request.
  if (agent.threshold !== 0) return;
  const capability = agent.capabilities.find(({ tags }) => !tags?.some((tag) => tag.startsWith('amp/')));
  if (capability === undefined) return;
  const before = (capability.guarantees ?? []) as readonly string[];
  const bid = typeof offer === 'object' && offer.offer === capability.text ? offer.bid : undefined;
  const guarantees = offer === 'none' ? withoutBidLabels(before) : withBidLabels(before, bid);
  if (String(guarantees) !== String(before)) agent.announce({ ...capability, guarantees });
}
