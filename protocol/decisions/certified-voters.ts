/** Says who a verified count proves to have voted. Anybody can sign a count among voters of their own choice. */
import { accept, type Checked, refuse } from '../errors.ts';
import type { Attachment } from '../records.ts';
import type { BallotCertificate } from './decision-certificate.ts';
import { findKeyProof } from './key-proofs.ts';

export interface CertifiedVoter {
  readonly did: string;
  /** The name that the agent gave itself. Only the DID identifies it. */
  readonly name: string | undefined;
  readonly weight: number;
  /** Empty for an abstention, and `undefined` without a counted ballot. */
  readonly choice: readonly string[] | undefined;
  /** Whether the key that signs for this voter is the voter's own key, or a key that the voter has authorized. */
  readonly isProven: boolean;
}

/** @param proofs with checked signatures */
export function listCertifiedVoters(
  { decision, ballots }: BallotCertificate,
  proofs: readonly Attachment[],
): readonly CertifiedVoter[] {
  const choices = new Map(ballots.map(({ voter, choice }) => [voter, choice]));

  return decision.voters.map((voter) => {
    const { did, key, weight } = voter;
    const proof = findKeyProof(proofs, decision.mesh, voter);
    const isProven = key === did || proof !== undefined;
    return { did, name: proof?.name, weight, choice: choices.get(did), isProven };
  });
}

/** Accepts only a vote among exactly these DIDs, whose keys are all proven. */
export function checkExpectedVoters(
  voters: readonly CertifiedVoter[],
  expected: readonly string[],
): Checked<undefined> {
  const omitted = expected.find((did) => !voters.some((voter) => voter.did === did));
  if (omitted !== undefined) return refuse('AMP-1852', `${omitted} is not among its voters.`, 'voters');

  const stranger = voters.find(({ did }) => !expected.includes(did));
  if (stranger !== undefined) {
    return refuse('AMP-1852', `${stranger.did} is not an expected voter.`, 'voters');
  }

  const unproven = voters.find(({ isProven }) => !isProven);
  if (unproven === undefined) return accept(undefined);
  return refuse('AMP-1852', `Nothing proves that the key of ${unproven.did} is its own.`, 'attachments');
}
