/** Applies the node's record of health to the bidders of a coalition, and feeds that record from the coalition's events. */
import type { Did } from '../../protocol/brand.ts';
import type { AskerCandidate } from '../../protocol/coalition/index.ts';
import type { WorkEnd } from '../../protocol/work/index.ts';
import { type Agent, type HealthByWorker, trackWork } from '../connection/index.ts';
import type { CoalitionEvent } from './coalition/coalition-types.ts';

/** An avoided bidder keeps this share of its quality, so that it wins only what nobody else bids for. */
const avoidedShare = 0.001;
/** A difference in reputation that is more than one more good result. */
const clearLead = 0.1;

/** The part of a defined skill has a label of its own, which ends with that skill's tag. */
export const kindOfSkill = (skill: string) => /\[skill:[^\]]+\]$/.exec(skill)?.[0] ?? skill;

/** A bid that names nearly all the time that the call allows, as a default bid does, promises nothing. It gives 0. */
export function readPromisedMs(timeMs: number, allowedMs: number): number {
  return timeMs < 0.9 * allowedMs ? timeMs : 0;
}

export interface Preferences {
  /** The requester rates the results, so that reputation means their quality. */
  readonly isJudged: boolean;
  /** The requester has a budget of money. */
  readonly isPriced: boolean;
}

/**
 * Puts the avoided bidders last. A slow one stays if it is the cheapest, or its judged results are clearly the best.
 */
export function weighHealth(
  candidates: readonly AskerCandidate[],
  health: HealthByWorker,
  { isJudged, isPriced }: Preferences,
) {
  const healthy = candidates.filter(({ agent }) => health.get(agent)?.reason === undefined);
  const bestReputation = Math.max(...healthy.map(({ reputation }) => reputation));
  const isWorthWaitingFor = ({ agent, cost, reputation }: AskerCandidate) => {
    const rivals = healthy.filter((one) => one.agent !== agent);
    const isCheapest = isPriced && rivals.every((one) => cost.moneyMicros < one.cost.moneyMicros);
    const isBest = isJudged && rivals.every((one) => reputation > one.reputation + clearLead);
    return rivals.length > 0 && (isCheapest || isBest);
  };
  const excused = new Set(candidates.filter(isWorthWaitingFor).map(({ agent }) => agent));

  const weighed = candidates.map((candidate) => {
    const report = health.get(candidate.agent);
    if (report === undefined || healthy.length === 0) return candidate;
    // Its sickness has lowered its reputation, and without work it could never show that it has recovered.
    if (report.reason === undefined)
      return isJudged
        ? candidate
        : scale(candidate, bestReputation / Math.max(avoidedShare, candidate.reputation));
    if (report.reason === 'slow' && excused.has(candidate.agent)) return candidate;
    return { ...scale(candidate, avoidedShare), bonus: 0 };
  });
  return { weighed, excused };
}

function scale(candidate: AskerCandidate, factor: number): AskerCandidate {
  const qualities = Object.entries(candidate.qualities).map(([skill, quality]) => [
    skill,
    Math.min(1, factor * quality),
  ]);
  return {
    ...candidate,
    qualities: Object.fromEntries(qualities),
    reputation: Math.min(1, factor * candidate.reputation),
  };
}

export interface PartTrackerInit {
  promisedMsOf(member: Did): number | undefined;
  capabilityOf(member: Did, skill: string): string | undefined;
}

/** Returns a listener for the coalition's events. A part that its holder did not deliver also lowers its reputation. */
export function trackParts(agent: Agent, init: PartTrackerInit): (event: CoalitionEvent) => void {
  const held = new Map<string, { readonly worker: Did; readonly task: string; end(how: WorkEnd): void }>();

  function release(skill: string, how: WorkEnd, isAtFault = how === 'failed'): void {
    const part = held.get(skill);
    if (part === undefined) return;
    held.delete(skill);
    part.end(how);

    const { worker, task } = part;
    if (isAtFault)
      agent.tellNode({
        type: 'judge',
        task,
        agent: worker,
        score: 0,
        capability: init.capabilityOf(worker, skill),
      });
  }

  return (event) => {
    if (event.kind === 'accepted') release(event.skill, 'done');
    if (event.kind === 'ended')
      for (const skill of held.keys()) release(skill, 'abandoned', event.outcome.reason === 'expired');
    if (event.kind !== 'awarded' || held.get(event.skill)?.worker === event.agent) return;

    const { skill, agent: worker, task } = event;
    release(skill, 'failed');
    // The requester's own seat tracks the plain workers that it hires.
    if (worker === agent.did) return;
    const end = trackWork(agent, {
      kind: kindOfSkill(skill),
      worker,
      task,
      promisedMs: init.promisedMsOf(worker),
    });
    held.set(skill, { worker, task, end });
  };
}
