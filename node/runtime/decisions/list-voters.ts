/** Lists who has voted how. */
import type { Did } from '../../../protocol/brand.ts';
import { findCount } from '../../../protocol/decisions/index.ts';
import type { KnownDecision } from './decision-store.ts';

export interface VoterChoice {
  readonly voter: string;
  readonly name: string | undefined;
  /** Empty for an abstention, and absent if this node has no ballot. */
  readonly choice: readonly string[] | undefined;
  /** Whether the ballot is in the certificate. */
  readonly isCounted: boolean;
}

/** A vote that is open, or whose nodes did not agree, has only the ballots that reached this node. */
export function listVoters({ opened, ballots, outcome }: KnownDecision): readonly VoterChoice[] {
  const counted = new Map(findCount(outcome?.certificate)?.ballots.map((ballot) => [ballot.voter, ballot]));
  const names = new Map(opened.opening.attachments.map(({ agent, name }) => [agent, name]));

  return opened.decision.voters.map(({ did }) => ({
    voter: did,
    name: names.get(did),
    choice: (counted.get(did) ?? ballots.get(did as Did)?.[0])?.choice,
    isCounted: counted.has(did),
  }));
}
