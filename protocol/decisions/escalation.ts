/** Summarises an undecided vote for the person who has to settle it. */
import type { Did } from '../brand.ts';
import type { BallotCertificate } from './decision-certificate.ts';

/** One option with its support and the voters' opinions. */
export interface EscalatedOption {
  readonly option: string;
  readonly voterCount: number;
  readonly weight: number;
  readonly opinions: readonly { readonly voter: Did; readonly opinion: string }[];
}

export interface Escalation {
  readonly decision: string;
  readonly question: string;
  readonly why: string;
  /** Most supported first. */
  readonly options: readonly EscalatedOption[];
}

/** Gather options and opinions from the ballots. */
export function gatherEscalation(
  certificate: BallotCertificate,
  decisionHash: string,
  why: string,
): Escalation {
  const { decision, ballots } = certificate;
  const weights = new Map(decision.voters.map((voter) => [voter.did, voter.weight]));
  const options = decision.options.map((option) => {
    const own = ballots.filter((ballot) => ballot.choice[0] === option);
    return {
      option,
      voterCount: own.length,
      weight: own.reduce((sum, ballot) => sum + (weights.get(ballot.voter) ?? 0), 0),
      opinions: own.flatMap(({ voter, opinion }) =>
        opinion === undefined ? [] : [{ voter: voter as Did, opinion }],
      ),
    };
  });
  options.sort(
    (a, b) => b.weight - a.weight || decision.options.indexOf(a.option) - decision.options.indexOf(b.option),
  );
  return { decision: decisionHash, question: decision.question, why, options };
}
