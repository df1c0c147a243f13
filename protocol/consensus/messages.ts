/** Builds consensus messages with the polkas (prevote quorums) that justify them. */
import type { Sha256 } from '../brand.ts';
import type { ProposalLog } from './proposal-log.ts';
import type { Certificate, ConsensusMessage, ProposedValue, Vote } from './records.ts';
import type { VoteLog } from './vote-log.ts';

/** Builds a vote message that includes its justifying polka, for members that did not get it with the proposal. */
export function provedVote(log: VoteLog, vote: Vote): ConsensusMessage {
  const polkas = proofsOf(log, vote.validRound, vote.value);
  return { type: 'vote', vote, ...(polkas && { polkas }) };
}

export function provedProposal(log: VoteLog, proposed: ProposedValue): ConsensusMessage {
  const polkas = proofsOf(log, proposed.proposal.validRound, proposed.proposal.value);
  return { type: 'proposal', ...proposed, ...(polkas && { polkas }) };
}

/** L6 a: builds a message with a polka, its value, and the earlier polkas that justify its votes. */
export function polkaMessage(
  log: VoteLog,
  proposals: ProposalLog,
  round: number,
  value: Sha256,
): ConsensusMessage {
  const certificate = log.certificate('polka', round, value);
  const polkas = log.proofs(certificate);
  const proposed = proposals.value(value)?.proposed;
  return {
    type: 'certificate',
    certificate,
    ...(proposed && { proposed }),
    ...(polkas.length > 0 && { polkas }),
  };
}

/** Returns the polka for a round and value with its own justifications, or undefined if it was lost in a restart. */
function proofsOf(log: VoteLog, round: number, value: Sha256 | null): Certificate[] | undefined {
  if (round < 0 || !log.hasPolka(round, value)) return undefined;
  const polka = log.certificate('polka', round, value);
  return [...log.proofs(polka), polka];
}
