/**
 * Finds the agents that a job is waiting for, and why. An agent that only waits for another's part is not a blocker.
 */
import { listGivenUp } from '../../../protocol/job/coordination.ts';
import type { JobView } from '../../../protocol/job/job-view.ts';
import { holderOf } from '../../../protocol/job/roles.ts';
import { teamAnswer } from '../../../protocol/job/team.ts';
import type { Envelope } from '../../../protocol/messages.ts';

export interface HoldUp {
  readonly agent: string;
  /** Follows the agent's name. */
  readonly why: string;
  /** The agent's last reported activity. */
  readonly doing?: string | undefined;
  readonly sinceMs: number;
  /** The agents that cannot start until this one is done. */
  readonly blocks: readonly string[];
}

export function findHoldUps(view: JobView, entries: readonly Envelope[], nowMs: number): readonly HoldUp[] {
  if (view.isDissolved) return [];
  const givenUp = listGivenUp(view);
  const required = view.requirements.filter(({ id, state }) => state === 'open' && !givenUp.has(id));
  const running = (view.team?.plan?.tasks ?? []).filter(({ id }) => holderOf(view, id, nowMs) !== undefined);
  const parts = [...required.filter(({ id }) => id !== teamAnswer.id), ...running];
  // The lead counts as a blocker only if it is not waiting for another agent.
  const open = parts.length > 0 ? parts : required;
  const blocked = view.blocked.filter(({ on }) => open.some(({ id }) => on.includes(id)));
  const free = open.filter(({ id }) => !blocked.some(({ about }) => about.includes(id)));
  // Parts that wait for each other in a circle all hold it up.
  const missing = (free.length > 0 ? free : open).flatMap(({ id, text }) => {
    const holder = holderOf(view, id, nowMs);
    // The requester sends heartbeats on behalf of an agent that it hired.
    const isLeftToProviders = holder === undefined || holder === view.asker;
    const providersMax = id === teamAnswer.id ? 1 : undefined;
    const makers = isLeftToProviders ? (view.providers.get(id) ?? []).slice(0, providersMax) : [holder];
    return makers.map((agent) => ({
      agent,
      why: `has not delivered “${text}”`,
      doing: entries
        .filter(({ from }) => from === agent)
        .map(doingOf)
        .findLast(Boolean),
      sinceMs: entries[0]?.at ?? nowMs,
      blocks: blocked.filter(({ on }) => on.includes(id)).map((blocker) => blocker.agent),
    }));
  });
  const doubted = view.contributions.flatMap(
    ({ id, author, supersededBy, changes, acceptedBy, at }): HoldUp[] => {
      if (supersededBy !== undefined) return [];
      const concern = view.concerns.find(
        (jobConcern) =>
          jobConcern.isOpen &&
          jobConcern.severity !== 'note' &&
          jobConcern.about.includes(id) &&
          !givenUp.has(jobConcern.id),
      );
      const objection = concern ?? changes[0];
      if (objection !== undefined) {
        return [
          {
            agent: author,
            why: 'has not answered an objection to its part',
            sinceMs: objection.at,
            blocks: [],
          },
        ];
      }
      const reviewer = acceptedBy.length === 0 ? holderOf(view, id, nowMs) : undefined;
      return reviewer === undefined
        ? []
        : [{ agent: reviewer, why: 'is reviewing a part', sinceMs: at, blocks: [] }];
    },
  );
  return [...missing, ...doubted];
}

export function doingOf(entry: Envelope): string | undefined {
  const doing = entry.type === 'progress' && typeof entry.content === 'object' && entry.content.doing;
  return typeof doing === 'string' ? doing : undefined;
}
