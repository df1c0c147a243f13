/** Votes, debates, and questions for a person. */

export {
  type ApprovalReply,
  isOperatorOf,
  openApprovals,
  type PersonAnswer,
  type QueuedQuestion,
} from './approvals.ts';
export { type AskPersonInit, askPerson, gate } from './ask-person.ts';
export {
  type Argument,
  type DebateAnswer,
  type DebateEnd,
  type DebateInit,
  type DebateTurn,
  debate,
  forgetDebate,
  onDebate,
} from './debate.ts';
export {
  type Answer,
  answerBallots,
  answerTopic,
  type DecideInit,
  type DecideOutcome,
  type DecideRule,
  decide,
  onBallot,
  type Question,
} from './decide.ts';
export { type DecideTierInit, decideTier, type TierOutcome, type TierReport } from './decide-tier.ts';
export { answerInvitation, isPlainInvitation, isVoteInvitation } from './invitations.ts';
export { findCount, listBallots } from './list-ballots.ts';
