/** Group decisions: voting, BFT consensus, certificates and human approvals. */
export type { ApprovalAnswer } from '../../../protocol/decisions/index.ts';
export {
  type ApprovalService,
  describeDenial,
  type HeldListener,
  type PendingApproval,
} from './approval-service.ts';
export type { ConsensusService, VoteFault } from './consensus-service.ts';
export { recordRules } from './decision-opening.ts';
export type { DecisionService } from './decision-service.ts';
export { type DecisionOutcome, decisionBucket } from './decision-store.ts';
export { DecisionsModule } from './decisions-module.ts';
export { answerBallotQuery } from './direct-ballots.ts';
export type { VoterChoice } from './list-voters.ts';
