/** How a group decides: ballots, Byzantine agreement, certificates, and questions for a person. */
export type { ApprovalAnswer, ApprovalService, HeldListener, PendingApproval } from './approval-service.ts';
export type { ConsensusService, VoteFault } from './consensus-service.ts';
export type { DecisionService } from './decision-service.ts';
export { type DecisionOutcome, decisionBucket } from './decision-store.ts';
export { DecisionsModule } from './decisions-module.ts';
