/** Who could take the place of a member of a team. */
import type { Did } from '../brand.ts';
import { type Ceiling, fitsCeiling } from '../budget/amount.ts';
import type { Item } from './asker-state.ts';
import type { AskerCandidate } from './asker-types.ts';
import type { RosterSeat } from './team-seats.ts';

interface Team {
  readonly items: readonly Item[];
  readonly seats: readonly RosterSeat[];
  readonly candidates: readonly AskerCandidate[];
  readonly refused: readonly Did[];
}

/** The bidders that have not had a seat yet. */
export function listReserves({ seats, candidates, refused }: Team): readonly AskerCandidate[] {
  const seated = new Set(seats.map(({ member }) => member.agent));
  return candidates.filter(({ agent }) => !seated.has(agent) && !refused.includes(agent));
}

/** Whether another member or a reserve has each of its skills that are still needed. */
export function canReplace(team: Team, seat: RosterSeat): boolean {
  const others = team.seats.filter((one) => one !== seat && one.status !== 'gone');
  const available = new Set([
    ...others.flatMap(({ member }) => member.skills),
    ...listReserves(team).flatMap(({ qualities }) => Object.keys(qualities)),
  ]);
  return team.items.every(({ accepted, skill }) => accepted || available.has(skill));
}

/** The open item for which a substitute is most needed when this member leaves. */
export function findVacantItem({ items }: Team, { member }: RosterSeat): Item | undefined {
  const open = items.filter((item) => !item.accepted);
  return (
    open.find((one) => one.holder === member.agent) ??
    open.find((one) => member.skills.includes(one.skill)) ??
    open[0]
  );
}

/** Whether a coordinator that cannot do its item should give up its seat: it has no other work, and a reserve fits the budget. */
export function mustMakeWay(team: Team, item: Item, budget: Ceiling): boolean {
  const hasOtherWork = team.items.some((one) => one !== item && one.holder === item.holder && !one.accepted);
  const fits = ({ qualities, cost }: AskerCandidate) => item.skill in qualities && fitsCeiling(cost, budget);
  return !hasOtherWork && listReserves(team).some(fits);
}
