/** Jobs run by open teams: the requester's side and the expert's side. */

export { askDeadlineMs, type RunningJob, runJob } from './ask.ts';
export type { AskInit, JobResult, JoinedJob } from './ask-types.ts';
export type { OpenWork, VolunteerInit } from './attention.ts';
export { createCalls } from './calls.ts';
export { checkTeamOptions } from './choose-team.ts';
export { ask } from './equal-asks.ts';
export { runExpert, type StopServing } from './expert.ts';
export type {
  Action,
  Expert,
  ExpertInit,
  Intent,
  Offer,
  Seat,
  Situation,
  Verdict,
} from './expert-types.ts';
export type { JobOffer } from './gather-offers.ts';
export { isDeclined } from './hire.ts';
export type { JobSpending } from './job-budget.ts';
export { BudgetUsedUp } from './member-budget.ts';
export { keepProven } from './proven-offers.ts';
export { errorTextOf, withRetries } from './retry.ts';
export { findSavedParts, listSavedParts, type SavedPart, withCheckpoints } from './saved-parts.ts';
export { addSpending, type Spending } from './spending.ts';
export { type JobHandle, startJob } from './start-job.ts';
