/**
 * Evidence of Byzantine behaviour: two signed messages that an honest member would never both sign.
 * @see Buchman, Guerraoui, Komatovic, Milosevic, Seredinschi, Zamfir 2022, "Revisiting Tendermint: Design Tradeoffs,
 * Accountability, and Practical Use" (prevotes that name the round that justifies them)
 */
import type { Did } from '../brand.ts';
import { accept, type Checked, refuse } from '../errors.ts';
import { type ConsensusInstance, isOfInstance } from './instance.ts';
import type { Evidence, Proposal, Vote } from './records.ts';
import { isSameVote } from './vote-log.ts';

/** The member that the evidence is against. */
export function culpritOf(evidence: Evidence): Did {
  return (evidence.kind === 'double-proposal' ? evidence.first.proposer : evidence.first.voter) as Did;
}

/** Checks that two records, whose signatures are already verified, prove misbehaviour by one member. */
export function checkEvidence(instance: ConsensusInstance, evidence: Evidence): Checked<Evidence> {
  const { first, second } = evidence;
  if (!isOfInstance(instance, first) || !isOfInstance(instance, second)) {
    return weak('for another consensus instance');
  }
  if (!instance.indexes.has(culpritOf(evidence))) {
    return weak('against a signer that is not a member of the roster');
  }
  let holds: boolean;
  if (evidence.kind === 'double-vote') {
    holds = isDoubleVote(evidence.first, evidence.second);
  } else if (evidence.kind === 'double-proposal') {
    holds = isDoubleProposal(evidence.first, evidence.second);
  } else {
    holds = isAmnesia(evidence.first, evidence.second);
  }

  return holds ? accept(evidence) : weak('invalid, because an honest member may sign both messages');
}

function weak(what: string): Checked<Evidence> {
  return refuse('AMP-1854', `The evidence is ${what}.`, 'evidence');
}

/** Two different votes of one member in the same round and of the same type (S3). */
export function isDoubleVote(a: Vote, b: Vote): boolean {
  return a.voter === b.voter && a.round === b.round && a.type === b.type && !isSameVote(a, b);
}

export function isDoubleProposal(a: Proposal, b: Proposal): boolean {
  const isSame = a.value === b.value && a.validRound === b.validRound;
  return a.proposer === b.proposer && a.round === b.round && !isSame;
}

/**
 * Detects an amnesia attack: after locking on one value, the member prevoted another without a newer polka (prevote
 * quorum). An honest prevote for another value cites a round at or after its lock (S5, S6), so there are no false
 * positives.
 */
export function isAmnesia(precommit: Vote, prevote: Vote): boolean {
  return (
    precommit.voter === prevote.voter &&
    precommit.type === 'precommit' &&
    prevote.type === 'prevote' &&
    precommit.value !== null &&
    prevote.value !== null &&
    precommit.value !== prevote.value &&
    prevote.round > precommit.round &&
    prevote.validRound < precommit.round
  );
}

/** Returns evidence if a new vote and an earlier vote of the same member show an amnesia attack. */
export function findAmnesia(vote: Vote, earlier: readonly Vote[]): Evidence | undefined {
  for (const other of earlier) {
    const first = vote.type === 'precommit' ? vote : other;
    const second = vote.type === 'precommit' ? other : vote;
    if (isAmnesia(first, second)) return { kind: 'amnesia', first, second };
  }
  return undefined;
}
