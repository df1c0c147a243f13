/**
 * Coalitions: teams formed by bidding, chosen by value within budget and size, and led by a member. If a member or the
 * coordinator goes silent, its work or role is reassigned. There are two pure state machines, one for the requester and
 * one for each member.
 *
 * @example
 *   const asker = createAsker({ self, mesh, coalition, goal, items, budget, sizeMax: 5, leaseMs, itemMs, formingMs, endsAt });
 *   asker.step({ type: 'form-team', atMs, candidates }); // persist, set-timer, open-grant …, send-invite …
 */
export { createAsker, formingRoundsMax } from './asker.ts';
export { askerBucket } from './asker-state.ts';
export type { AskerCandidate, AskerEffect, AskerInit, AskerInput } from './asker-types.ts';
export {
  coalitionSizeMax,
  type Invite,
  outcomeDomain,
  outcomeSignature,
  type TeamOutcome,
  teamOutcomeSchema,
  type UnsignedOutcome,
  type WorkItem,
} from './bodies.ts';
export { chooseTeam, type TeamCandidate, teamSkillsMax } from './choose-team.ts';
export { concludeTeam } from './conclude-team.ts';
export { dealItems } from './deal-items.ts';
export { createMember } from './member.ts';
export { memberBucket } from './member-state.ts';
export type { MemberEffect, MemberInput } from './member-types.ts';
export { type NestingPlan, nestingDepthMax, planNesting } from './nest-coalition.ts';
