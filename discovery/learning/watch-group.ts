/**
 * Monitors a group for stalled progress, concentration of work on one agent, repeated work and failed handoffs. It
 * raises a concern, and asks for a decision if the concern persists.
 */
import type { Did } from '../../protocol/brand.ts';
import { compareText } from '../../protocol/bytes.ts';
import { type Ignored, ignore, type Machine } from '../../protocol/machine.ts';

/** The share of work on one agent above which a concern is raised. */
export const concentrationMax = 0.8;
/** Heuristic: shares computed from fewer actions are not meaningful. */
export const sampleMin = 5;
export const repeatedShareMax = 0.3;
export const failedHandoffShareMax = 0.5;
/** Heuristic: a concern that persists for this many consecutive checks needs a decision. */
export const checksBeforeDecision = 3;
/** Number of checks without progress that count as a standstill. */
export const standstillChecks = 3;
/** The window size. Older actions are dropped. */
export const actionsMax = 200;

export type Action =
  | {
      readonly action: 'work';
      readonly agent: Did /** Identifies the content of the work. Equal values count as repeated work. */;
      readonly what: string;
    }
  | { readonly action: 'handoff'; readonly ok: boolean };

export type WatcherInput =
  | { readonly type: 'action-seen'; readonly atMs: number; readonly action: Action }
  /** Share (0 to 1) of the goal's requirements that are met, once per round. */
  | { readonly type: 'look'; readonly atMs: number; readonly metShare: number };

export type ConcernKind = 'concentration' | 'repeated-work' | 'failed-handoffs' | 'standstill';

export type WatcherEffect =
  | Ignored
  | {
      readonly type: 'raise-concern';
      readonly kind: ConcernKind;
      readonly measure: number;
      readonly about?: Did;
    }
  | {
      readonly type: 'ask-decision';
      readonly kind: ConcernKind;
      readonly measure: number;
      readonly about?: Did;
    };

export interface GroupMeasures {
  readonly topWorker: Did | undefined;
  readonly concentration: number;
  readonly repeatedShare: number;
  readonly failedHandoffShare: number;
}

/** Computes the group's measures from the given actions. A measure is 0 if there are too few actions. */
export function measureGroup(actions: readonly Action[]): GroupMeasures {
  const work = actions.filter((action) => action.action === 'work');
  const handoffs = actions.filter((action) => action.action === 'handoff');
  const counts = new Map<Did, number>();
  for (const { agent } of work) counts.set(agent, (counts.get(agent) ?? 0) + 1);
  const top = [...counts].sort((a, b) => b[1] - a[1] || compareText(a[0], b[0]))[0];
  const isEnough = work.length >= sampleMin;
  return {
    topWorker: top?.[0],
    concentration: isEnough ? top![1] / work.length : 0,
    repeatedShare: isEnough ? 1 - new Set(work.map((action) => action.what)).size / work.length : 0,
    failedHandoffShare:
      handoffs.length >= sampleMin ? handoffs.filter((action) => !action.ok).length / handoffs.length : 0,
  };
}

export function createGroupWatch(): Machine<WatcherInput, WatcherEffect> {
  const actions: Action[] = [];
  const standing = new Map<ConcernKind, number>();
  let bestMet = 0;
  let stillCount = 0;
  return { step };

  function step(input: WatcherInput): readonly WatcherEffect[] {
    switch (input.type) {
      case 'action-seen':
        actions.push(input.action);
        if (actions.length > actionsMax) actions.shift();
        return ignore('noted');
      case 'look':
        return look(input.metShare);
    }
  }

  function look(metShare: number): readonly WatcherEffect[] {
    stillCount = metShare > bestMet || metShare >= 1 ? 0 : stillCount + 1;
    bestMet = Math.max(bestMet, metShare);
    const { topWorker, concentration, repeatedShare, failedHandoffShare } = measureGroup(actions);
    const effects = [
      ...weigh('concentration', concentration, concentration >= concentrationMax, topWorker),
      ...weigh('repeated-work', repeatedShare, repeatedShare > repeatedShareMax),
      ...weigh('failed-handoffs', failedHandoffShare, failedHandoffShare > failedHandoffShareMax),
      ...weigh('standstill', 1 - metShare, stillCount >= standstillChecks),
    ];
    return effects.length > 0 ? effects : ignore('all-well');
  }

  /** Raises a concern once when it begins, and asks for a decision once when it has persisted. */
  function weigh(kind: ConcernKind, measure: number, isBad: boolean, about?: Did): readonly WatcherEffect[] {
    const looks = isBad ? (standing.get(kind) ?? 0) + 1 : 0;
    standing.set(kind, looks);
    const named = about === undefined ? {} : { about };
    if (looks === 1) return [{ type: 'raise-concern', kind, measure, ...named }];
    return looks === checksBeforeDecision ? [{ type: 'ask-decision', kind, measure, ...named }] : [];
  }
}
