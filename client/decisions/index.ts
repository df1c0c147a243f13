/** Votes, and questions for a person. */

export { findCount } from '../../protocol/decisions/index.ts';
export {
  type ApprovalReply,
  isOperatorOf,
  openApprovals,
  type PersonAnswer,
  type QueuedQuestion,
} from './approvals.ts';
export { type AskPersonInit, askPerson, gate } from './ask-person.ts';
export { checkVoteOptions } from './check-options.ts';
export {
  type Answer,
  abstainFor,
  answerBallots,
  answerTopic,
  decide,
  holdDecision,
  holdDirectly,
  onBallot,
  type Question,
} from './decide.ts';
export type { DecideInit, DecideOutcome, DecideRule, DecisionInit } from './decide-types.ts';
export { answerInvitation, isPlainInvitation, isVoteInvitation } from './invitations.ts';
export { listBallots } from './list-ballots.ts';
export { reportUndecided } from './report-vote.ts';
export { readVoteBounds, topicOfVote, voteMark } from './vote-account.ts';
