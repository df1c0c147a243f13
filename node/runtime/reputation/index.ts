/** Reputation and learning: task outcomes, team records, and the scores derived from them. */

export type { TrackRecord } from '../../../discovery/learning/index.ts';
export type { HealthService } from './health-service.ts';
export { applyRules, type LearningRules, type OnRuleFailure, readLearningRules } from './learning-rules.ts';
export type { LearningService } from './learning-service.ts';
export { OpenAsks } from './open-asks.ts';
export type { OutcomeEvidence, OutcomeService } from './outcome-service.ts';
export { ReputationModule } from './reputation-module.ts';
export { checkContent, findUnfitInput } from './schema-check.ts';
export { withOutcomeSigned } from './team-outcome.ts';
