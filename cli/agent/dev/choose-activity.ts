/** Decides which lines about the agents' activity `ampmesh agent dev` prints beside the timeline. */
import type { ActivityFacts } from '../../../client/define/index.ts';

export interface ActivityFlags {
  /** Prints only the agents' logs and errors. */
  readonly quiet?: boolean;
  /** Adds only the timeline. */
  readonly timeline?: boolean;
  /** Adds every raw message. */
  readonly messages?: boolean;
}

/** By default, an event has one line: in the timeline, or else from the agent that began it. */
export function isActivityShown(
  { isDetail, caller }: ActivityFacts,
  flags: ActivityFlags,
  ownNames: readonly string[],
): boolean {
  if (flags.messages) return true;
  if (flags.quiet || flags.timeline || isDetail) return false;
  return caller === undefined || !ownNames.includes(caller);
}
