/** The stored state of a coalition's requester, and the invitation that describes it to a member. */
import type { Did } from '../brand.ts';
import type { Result } from '../contract-net/bodies.ts';
import type { Persist } from '../machine.ts';
import type { AskerCandidate, AskerEffect, AskerInit } from './asker-types.ts';
import type { Invite, UnsignedOutcome } from './bodies.ts';
import type { TeamItem } from './conclude-team.ts';
import { dealItems } from './deal-items.ts';
import type { RosterSeat } from './team-seats.ts';

export const askerBucket = 'coalition-asker';

export interface Item extends TeamItem {
  fencing: number;
  holder: Did | null;
  /** A result whose award has not arrived yet. */
  parked: { from: Did; body: Result } | null;
  judging: number;
  shortfall: string | null;
  accepted: TeamItem['accepted'];
}

export interface AskerState {
  phase: 'new' | 'forming' | 'working' | 'ended';
  round: number;
  version: number;
  term: number;
  coordinators: Did[];
  startedAt: number;
  candidates: AskerCandidate[];
  refused: Did[];
  seats: RosterSeat[];
  items: Item[];
  outcome: UnsignedOutcome | null;
}

/** Returns the saved state, or the initial state of a new coalition. */
export function loadAskerState(init: AskerInit): AskerState {
  if (init.saved) return JSON.parse(init.saved) as AskerState;
  return {
    phase: 'new',
    round: 0,
    version: 1,
    term: 0,
    coordinators: [],
    startedAt: 0,
    candidates: [],
    refused: [],
    seats: [],
    outcome: null,
    items: init.items.map(({ task, skill }) => ({
      task,
      skill,
      fencing: 0,
      holder: null,
      parked: null,
      judging: 0,
      shortfall: null,
      accepted: null,
    })),
  };
}

/** Returns the roster, the term and the accepted items, with the budget grant of one seat. */
export function invitationFor(
  init: AskerInit,
  state: AskerState,
  members: readonly RosterSeat[],
  { grant }: RosterSeat,
): Invite {
  const seated = state.candidates.filter(({ agent }) => members.some(({ member }) => member.agent === agent));
  const winners = dealItems(
    seated,
    init.items.map(({ skill }) => skill),
  );
  // Earlier releases refuse a new field, but ignore the id of an item among a member's skills.
  const listWon = (agent: Did) => init.items.flatMap(({ task }, at) => (winners[at] === agent ? task : []));
  return {
    coalition: init.coalition,
    goal: init.goal,
    items: [...init.items],
    version: state.version,
    asker: init.self,
    term: state.term,
    members: members.map(({ member }) => ({
      ...member,
      skills: [...member.skills, ...listWon(member.agent)],
    })),
    ...(state.term > 0 ? { coordinator: state.coordinators.at(-1)! } : {}),
    accepted: state.items.filter((item) => item.accepted).map((item) => item.task),
    grant,
    depth: init.depth ?? 0,
    leaseMs: init.leaseMs,
    itemMs: init.itemMs,
    endsAt: init.endsAt,
  };
}

/** Returns the effect that stores the state. */
export function persistState({ coalition }: AskerInit, state: AskerState): Persist {
  return { type: 'persist', bucket: askerBucket, key: coalition, value: JSON.stringify(state) };
}

/** Returns the effect that sends the outcome to everybody who was invited. */
export function dissolveEffect(
  { coalition }: AskerInit,
  state: AskerState,
  outcome: UnsignedOutcome,
): AskerEffect {
  const to = state.seats.map((seat) => seat.member.agent);
  return { type: 'dissolve-team', to, body: { coalition, reason: outcome.reason }, outcome };
}
