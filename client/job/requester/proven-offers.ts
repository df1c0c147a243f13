/** Chooses among equivalent offers, using the history of similar jobs. */
import type { Did } from '../../../protocol/brand.ts';
import type { JobOffer } from '../../../protocol/job/offer.ts';
import type { Agent } from '../../connection/index.ts';

type Rival = Pick<JobOffer, 'agent' | 'confidence' | 'provides' | 'suffices'>;

interface Expectation {
  readonly mean: number;
  readonly deviation: number;
}

/**
 * Filters offers by track record. Of self-sufficient offers, only the most promising stays
 * (`discovery/learning/score-candidates.ts`). Offers for the same parts all stay as reviewers and substitutes, except
 * agents that have clearly done worse.
 */
export async function keepProven<Offer extends Rival>(
  agent: Pick<Agent, 'query'>,
  query: string,
  offers: readonly Offer[],
): Promise<readonly Offer[]> {
  const rivalsOf = (offer: Rival) =>
    offers.filter((other) => other !== offer && partOf(other) === partOf(offer));
  const agents = offers.filter((offer) => rivalsOf(offer).length > 0).map((offer) => offer.agent);
  if (agents.length === 0) return offers;
  // If the query fails, rank the offers without team history, so that the job does not fail.
  const found = await agent.query('experience', query.slice(0, 2_000), { agents }).catch(() => undefined);
  if (found?.explain?.kind === undefined) return offers;
  const known = new Map(
    (found.items as { agent: Did; expectation: Expectation; promise?: number }[]).map((one) => [
      one.agent,
      one,
    ]),
  );
  const bound = (offer: Rival, deviations: number): number => {
    const { mean = 0.5, deviation = 0 } = known.get(offer.agent)?.expectation ?? {};
    return mean + deviations * deviation;
  };
  // Older nodes report no `promise`. One bad answer outweighs about 0.25 more confidence.
  const promise = (offer: Rival): number =>
    (known.get(offer.agent)?.promise ?? bound(offer, 1.5)) * (3 + offer.confidence);
  return offers.filter((offer) =>
    rivalsOf(offer).every((other) =>
      offer.suffices === true ? promise(offer) >= promise(other) : bound(offer, 1) >= bound(other, -1),
    ),
  );
}

/** Returns a key that is equal for interchangeable offers. */
function partOf({ agent, provides, suffices }: Rival): string {
  if (suffices === true) return '';
  return provides.length === 0 ? agent : JSON.stringify(provides.map(({ id }) => id).sort());
}
