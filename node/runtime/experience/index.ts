/** What was learned: outcomes, plays, and the standing that they give. */
export { ExperienceRoom } from './experience-room.ts';
export type { LearningDesk } from './learning-desk.ts';
export { OpenAsks } from './open-asks.ts';
export type { OutcomeDesk, OutcomeEvidence } from './outcome-desk.ts';
export { findUnfitInput } from './schema-check.ts';
export { withOutcomeSigned } from './team-outcome.ts';
