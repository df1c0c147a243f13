/**
 * The signed outcome of a coalition, and the bodies of the messages in its space. `protocol/auction/` chooses the members.
 *
 * @example
 * const outcome = concludeTeam({ mesh, coalition, asker, goal, members, items, spent, isStarted, reason, startedAt, atMs });
 */
export {
  coalitionSizeMax,
  outcomeDomain,
  outcomeSignature,
  type TeamOutcome,
  teamOutcomeSchema,
  teamSkillsMax,
  type UnsignedOutcome,
  type WorkItem,
} from './bodies.ts';
export { concludeTeam } from './conclude-team.ts';
