/**
 * The context digest that is attached to a message in a space.
 *
 * @example
 * const context = { digest: digestContext({ space, parent, membersVersion, view, entries }) };
 */
export {
  type ContextDigest,
  type DigestFacts,
  digestContext,
  digestedTypes,
  digestLengths,
  excerptOf,
  referencesOf,
} from './context-digest.ts';
export { GoalTracker } from './goal-tracker.ts';
