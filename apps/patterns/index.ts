/** Ways for agents to work together: fan-out, task trees, merging, negotiation, debates and decision tiers. */

export {
  type Argument,
  type DebateAnswer,
  type DebateEnd,
  type DebateInit,
  type DebateTurn,
  debate,
  onDebate,
} from './debate.ts';
export { type DecideTierInit, decideTier, type TierOutcome, type TierReport } from './decide-tier.ts';
export {
  type DividedResult,
  type DivideInit,
  divideWork,
  type TaskTree,
  type TreeResults,
} from './divide-work.ts';
export {
  type FanOut,
  type FanOutInit,
  type FanOutReport,
  type FanOutUpdate,
  fanOut,
} from './fan-out.ts';
export {
  type Candidate,
  type MergedResult,
  type MergePolicy,
  mergeResults,
} from './merge-results.ts';
export {
  announceIntention,
  type BargainEnd,
  type BargainInit,
  bargain,
  expectClashes,
  type HeldResource,
  type Preferences,
  requestResource,
  type SettledConflict,
  serveBargains,
  settleOrAsk,
  stewardResource,
} from './negotiate.ts';
