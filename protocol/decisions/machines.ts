/** A machine controls the ballots of all voters that it runs. So a count also says how many machines cast them. */
import { faultMax } from '../consensus/quorum.ts';
import type { Attachment } from '../records.ts';
import type { BallotCertificate, Outcome } from './decision-certificate.ts';
import { findKeyProof } from './key-proofs.ts';
import type { DecisionRecord } from './records.ts';

export interface JudgedCount {
  /** That of the count, unless too few machines cast its ballots. */
  readonly outcome: Outcome;
  /** `undefined` if the certificate does not show the machine of every ballot. */
  readonly machineCount: number | undefined;
  readonly machinesMin: number | undefined;
  /** How many faulty machines cannot change the outcome. */
  readonly toleratedFaults: number;
}

/** @param nodes the node of each voter */
export function describeMachines(
  nodes: readonly (string | undefined)[],
  min = 1,
): NonNullable<DecisionRecord['machines']> {
  const known = [...new Set(nodes)].filter((node) => node !== undefined);
  const ofVoters = nodes.map((node) => (node === undefined ? 0 : known.indexOf(node) + 1));
  return { ofVoters, ...(min > 1 && { min }) };
}

/**
 * Applies the minimum of machines to a count. The count itself ignores it, because nodes of all releases must agree on it.
 * @param proofs the voters' attachment records. They are signed by the voters, so they win over the requester's list.
 * @param committeeSize 0 unless a Byzantine fault tolerant committee has agreed on the count
 */
export function judgeCount(
  count: BallotCertificate,
  proofs: readonly Attachment[],
  committeeSize: number,
): JudgedCount {
  const loads = countBallotsByMachine(count, proofs);
  const machineCount = loads?.length;
  const machinesMin = count.decision.machines?.min;
  const hasTooFew = count.outcome.type === 'decided' && (machineCount ?? 0) < (machinesMin ?? 0);

  // Half of the ballots could cause a tie, or win one.
  let held = 0;
  let harmlessCount = 0;
  for (const load of loads ?? []) {
    held += load;
    if (2 * held < count.ballots.length) harmlessCount += 1;
  }

  return {
    outcome: hasTooFew ? { type: 'undecided', reason: 'too-few-machines' } : count.outcome,
    machineCount,
    machinesMin,
    toleratedFaults: committeeSize === 0 ? 0 : Math.min(faultMax(committeeSize), harmlessCount),
  };
}

/** The number of counted ballots of each machine, the largest first. */
function countBallotsByMachine({ decision, ballots }: BallotCertificate, proofs: readonly Attachment[]) {
  const cast = new Set(ballots.map(({ voter }) => voter));
  const voters = decision.voters.map((voter, at) => ({
    did: voter.did,
    proven: findKeyProof(proofs, decision.mesh, voter)?.node,
    stated: decision.machines?.ofVoters[at],
  }));
  const counted = voters.filter(({ did }) => cast.has(did));

  const source = (['proven', 'stated'] as const).find((field) =>
    counted.every((voter) => voter[field] !== undefined),
  );
  if (source === undefined) return undefined;

  const located = counted.filter((voter) => voter[source] !== 0);
  return [...Map.groupBy(located, (voter) => voter[source]).values()]
    .map(({ length }) => length)
    .sort((a, b) => b - a);
}
