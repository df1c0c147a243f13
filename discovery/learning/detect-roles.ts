/**
 * Infers roles from agents' behaviour instead of assigning them. A detected role gives a bonus in the next team
 * formation.
 * @see R. M. Belbin, Management teams, 1981; Bonabeau, Theraulaz and Deneubourg, response thresholds, 1996
 */
import type { Did } from '../../protocol/brand.ts';
import { compareText } from '../../protocol/bytes.ts';

export type EmergedRole = 'coordinator' | 'specialist' | 'gap-filler' | 'mediator';

/** Counts of one agent's actions over a window that the caller chooses. */
export interface ObservedConduct {
  readonly agent: Did;
  /** Number of others' contributions that build on this agent's, plus the awards and answers that it gave. */
  readonly ledCount: number;
  /** Items done well, by skill. */
  readonly doneBySkill: Readonly<Record<string, number>>;
  /** Items that the agent took after other agents had refused them, dropped them or never bid for them. */
  readonly rescuedCount: number;
  /** Conflicts between other agents that the agent settled, and contributions that join two rival contributions. */
  readonly settledCount: number;
}

export interface RoleFinding {
  readonly agent: Did;
  readonly role: EmergedRole;
  /** From 0 to 1: the agent's share of the group's actions of this kind or, for a specialist, how specialized it is. */
  readonly strength: number;
}

/** Minimum number of actions needed to infer a role. A heuristic value. */
export const actionsMin = 5;
/** An agent gets a role if it has at least this share of such actions, and twice an equal share. A heuristic value. */
export const roleShareMin = 0.3;
/** A specialist does at least this share of its work in one skill. A heuristic value. */
export const specialistShareMin = 0.7;

/** At most one finding per agent and role, strongest first. */
export function detectRoles(behaviours: readonly ObservedConduct[]): readonly RoleFinding[] {
  const findings = [
    ...findLeaders(behaviours, 'coordinator', (b) => b.ledCount),
    ...findLeaders(behaviours, 'gap-filler', (b) => b.rescuedCount),
    ...findLeaders(behaviours, 'mediator', (b) => b.settledCount),
    ...behaviours.flatMap(findSpecialty),
  ];
  return findings.sort((a, b) => b.strength - a.strength || compareText(a.agent, b.agent));
}

function findLeaders(
  all: readonly ObservedConduct[],
  role: EmergedRole,
  count: (b: ObservedConduct) => number,
): RoleFinding[] {
  const total = all.reduce((sum, behaviour) => sum + count(behaviour), 0);
  if (total < actionsMin) return [];
  const shareMin = Math.max(roleShareMin, Math.min(0.9, 2 / all.length));
  return all
    .map((behaviour) => ({ agent: behaviour.agent, role, strength: count(behaviour) / total }))
    .filter((finding) => finding.strength >= shareMin);
}

function findSpecialty({ agent, doneBySkill }: ObservedConduct): RoleFinding[] {
  const counts = Object.values(doneBySkill);
  const total = counts.reduce((a, b) => a + b, 0);
  if (total < actionsMin) return [];
  const strength = Math.max(...counts) / total;
  return strength >= specialistShareMin ? [{ agent, role: 'specialist', strength }] : [];
}
