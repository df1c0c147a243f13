/**
 * Filters out messages that cannot change the state, before their signatures are verified. Most messages of a round
 * repeat what a quorum already established, and verification costs a hundred times more than this check.
 */
import type { Did } from '../brand.ts';
import { culpritOf } from './evidence.ts';
import type { ConsensusInstance } from './instance.ts';
import type { Intake } from './intake.ts';
import type { OwnDecision } from './own-decision.ts';
import { isSameProposal, type ProposalLog } from './proposal-log.ts';
import type { Certificate, ConsensusMessage, Vote } from './records.ts';
import type { Rounds } from './rounds.ts';
import type { UndecidedLog } from './undecided-log.ts';
import { isSameVote, type VoteLog } from './vote-log.ts';

/** The parts of the machine's state that incoming messages are compared with. */
export interface RelevanceView {
  readonly instance: ConsensusInstance;
  readonly log: VoteLog;
  readonly proposals: ProposalLog;
  readonly undecided: UndecidedLog;
  readonly rounds: Pick<Rounds, 'round' | 'step'>;
  readonly outcome: Pick<OwnDecision, 'settled' | 'mayAnswer'>;
  readonly intake: Pick<Intake, 'isAccused'>;
}

export function isRelevant(view: RelevanceView, from: Did, message: ConsensusMessage, atMs: number): boolean {
  if (message.type === 'evidence') return !view.intake.isAccused(culpritOf(message.evidence));
  const { settled } = view.outcome;
  if (settled !== undefined) {
    if (message.type === 'certificate' && message.certificate.kind === 'decision') {
      return message.certificate.value !== settled.certificate.value;
    }
    return isEquivocation(view, message) || view.outcome.mayAnswer(indexOf(view, from), atMs);
  }
  if ('polkas' in message && message.polkas?.some((polka) => !view.log.hasPolka(polka.round, polka.value))) {
    return true;
  }
  switch (message.type) {
    case 'vote':
      return isNewsVote(view, message.vote);
    case 'proposal':
      return !isSameProposal(view.proposals.ofRound(message.proposal.round)?.proposal, message.proposal);
    case 'certificate':
      return isRelevantCertificate(view, message.certificate);
    case 'undecided':
      return view.undecided.of(indexOf(view, message.undecided.member)) === undefined;
  }
}

function isNewsVote(view: RelevanceView, vote: Vote): boolean {
  const index = indexOf(view, vote.voter);
  if (index < 0) return true;
  if (view.log.holds(index, vote)) return false;
  if (view.log.firstVote(index, vote.type, vote.round) !== undefined) return true;
  if (vote.round < view.rounds.round && vote.value === null) return false;
  // Once the prevote step is over, a prevote beyond a complete polka changes nothing.
  const isPast =
    vote.round < view.rounds.round || (vote.round === view.rounds.round && view.rounds.step === 'precommit');
  const isSuperfluous = vote.type === 'prevote' && isPast && view.log.polkaValue(vote.round) !== undefined;
  return !isSuperfluous;
}

function isRelevantCertificate(view: RelevanceView, certificate: Certificate): boolean {
  const { kind, round, value, votes } = certificate;
  if (kind === 'polka') {
    if (value === null) return false;
    const isKnown = view.log.hasPolka(round, value) && view.proposals.value(value) !== undefined;
    return !isKnown;
  }
  if (kind === 'round' && round < view.rounds.round) return false;
  return kind === 'decision' || !votes.every((vote) => view.log.holds(indexOf(view, vote.voter), vote));
}

/** Whether a vote differs from the same member's first vote of that round and type (equivocation). */
function isEquivocation(view: RelevanceView, message: ConsensusMessage): boolean {
  if (message.type !== 'vote') return false;
  const { voter, type, round } = message.vote;
  const first = view.log.firstVote(indexOf(view, voter), type, round);
  return first !== undefined && !isSameVote(first, message.vote);
}

function indexOf(view: RelevanceView, did: string): number {
  return view.instance.indexes.get(did) ?? -1;
}
