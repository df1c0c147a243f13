/** Composes a readable answer from a team's contributions. */
export {
  type AnswerPart,
  type ComposeInit,
  composeAnswer,
  continueConversation,
  findDeliverable,
  isPassagesOnly,
  type JobAnswer,
  type JobFacts,
  listTurns,
} from './compose-answer.ts';
export {
  adviseOnRecords,
  describeChecked,
  describeEvidence,
  describeShortfall,
} from './describe-evidence.ts';
export { describeRuns } from './describe-runs.ts';
export { firstParagraph, inlineText } from './markdown-text.ts';
export { readableText, readableTitle } from './readable.ts';
export { type OfferFacts, type RankedPart, rankParts } from './relevance.ts';
export { reportTeam, type TeamReport } from './team-report.ts';
