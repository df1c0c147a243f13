/** Builds the outcome record of a team, for its requester to sign. */
import type { Did, MessageId } from '../brand.ts';
import type { Amount } from '../budget/amount.ts';
import type { UnsignedOutcome } from './bodies.ts';

/** A part of the work when the team ends. */
export interface TeamItem {
  readonly task: MessageId;
  readonly skill: string;
  readonly fencing: number;
  /** Why the result being judged, or accepted, is not all that was asked for. */
  readonly shortfall: string | null;
  readonly accepted: { agent: Did; fencing: number; quality: number | null } | null;
}

export interface EndedTeam {
  readonly mesh: string;
  readonly coalition: MessageId;
  readonly asker: Did;
  readonly goal: string;
  readonly members: readonly Did[];
  readonly items: readonly TeamItem[];
  readonly spent: Amount;
  /** True if the team was formed and began work. */
  readonly isStarted: boolean;
  /** Why the team ends; `done` when every item is accepted. */
  readonly reason: string;
  /** Integer Unix ms, as `atMs`. */
  readonly startedAt: number;
  readonly atMs: number;
}

export function concludeTeam(team: EndedTeam): UnsignedOutcome {
  const { mesh, coalition, asker, goal, members, items, spent, startedAt, reason, atMs } = team;
  const shortfall = items.find((item) => item.accepted && item.shortfall !== null)?.shortfall;
  return {
    record: 'team-outcome',
    mesh,
    coalition,
    asker,
    goal,
    kind: kindOf(team, shortfall !== undefined),
    reason: reason === 'done' ? (shortfall ?? reason) : reason,
    members: [...members],
    coordinators: [],
    items: items.map(describeItem),
    spent,
    startedAt,
    at: atMs,
  };
}

function kindOf({ items, isStarted }: EndedTeam, isShort: boolean): UnsignedOutcome['kind'] {
  const doneCount = items.filter((item) => item.accepted).length;
  if (doneCount === items.length && !isShort) return 'result';
  if (doneCount > 0) return 'partial';
  return isStarted ? 'failure' : 'void';
}

function describeItem({
  task,
  skill,
  fencing,
  accepted,
  shortfall,
}: TeamItem): UnsignedOutcome['items'][number] {
  return {
    task,
    skill,
    fencing,
    ...(accepted ? { agent: accepted.agent } : {}),
    ...(accepted && shortfall !== null ? { shortfall } : {}),
    ...(accepted?.quality == null ? {} : { quality: accepted.quality }),
  };
}
