/** What was learned: outcomes, plays, and the standing that they give. */

export type { LearningDesk } from './learning-service.ts';
export { OpenAsks } from './open-asks.ts';
export type { OutcomeDesk, OutcomeEvidence } from './outcome-service.ts';
export { ExperienceRoom } from './reputation-module.ts';
export { findUnfitInput } from './schema-check.ts';
export { withOutcomeSigned } from './team-outcome.ts';
