/** How a group decides: ballots, Byzantine agreement, certificates, and questions for a person. */
export type { ApprovalAnswer, ApprovalDesk, HeldListener, PendingApproval } from './approval-service.ts';
export type { ConsensusDesk, VoteFault } from './consensus-service.ts';
export type { DecisionDesk } from './decision-service.ts';
export { type DecisionOutcome, decisionBucket } from './decision-store.ts';
export { DecidingRoom } from './decisions-module.ts';
