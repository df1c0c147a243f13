/** Votes, debates, and questions for a person. */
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
  type AskPersonInit,
  askPerson,
  type DecideInit,
  type DecideOutcome,
  type DecideRule,
  decide,
  gate,
  onBallot,
  type PersonAnswer,
  type Question,
} from './decide.ts';
export { type DecideTierInit, decideTier, type TierOutcome, type TierReport } from './decide-tier.ts';
