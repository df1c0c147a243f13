/** Compares decisions on real nodes with those of simulated peers: rounds, and duration in units of the link delay. */

import { meanOf, quantileOf } from '../../analysis/statistics.ts';
import { countWhole, measureGap } from '../gossip/published-histogram.ts';
import {
  type DecisionPlan,
  type HeardDecision,
  type LiveDecisionsInit,
  type LiveLateness,
  meanLinkMs,
  runLiveDecisions,
} from '../live/index.ts';
import { runVirtualDecisions } from './virtual-decisions.ts';

export interface DecisionSide {
  /** The number of decisions, and of those that ended `undecided`. The other metrics exclude undecided ones. */
  readonly decisionCount: number;
  readonly undecidedCount: number;
  /** The mean number of rounds per decision. */
  readonly rounds: number;
  /** Time from the proposal until a member learns the decision, in mean link delays. */
  readonly medianDelays: number;
  readonly p95Delays: number;
}

export interface DecisionRow {
  /** The fault that was injected, if any. */
  readonly situation: string;
  readonly live: DecisionSide;
  readonly virtual: DecisionSide;
  /** The largest differences between the two cumulative distributions. */
  readonly roundsGap: number;
  readonly delaysGap: number;
  /** The virtual median divided by the real median. */
  readonly medianRatio: number;
}

export interface DecisionComparison {
  readonly memberCount: number;
  /** The mean link delay in ms, which is the unit of the durations. */
  readonly meanLinkMs: number;
  /** How late the link emulator forwarded data, relative to its schedule. */
  readonly lateness: LiveLateness;
  readonly rows: readonly DecisionRow[];
}

/** Simulated decisions per real one. They are cheap, and more of them give a smoother distribution. */
const virtualScale = 5;
/** Histogram bucket width, in mean link delays. */
const delayStep = 0.1;

/** @throws AmpError AMP-1903 for a plan that real nodes cannot follow, AMP-1906 when a worker fails. */
export async function calibrateDecisions(
  plan: DecisionPlan,
  init: LiveDecisionsInit = {},
): Promise<DecisionComparison> {
  const live = await runLiveDecisions(plan, init);
  init.progress?.('simulating the same decisions');
  return compareDecisions(plan, live, runVirtualDecisions(plan, virtualScale));
}

export function compareDecisions(
  plan: DecisionPlan,
  live: { readonly heard: readonly HeardDecision[]; readonly lateness: LiveLateness },
  virtual: readonly HeardDecision[],
): DecisionComparison {
  const unitMs = meanLinkMs(plan);
  const rows = rowNames.flatMap(({ situation, isRow }): DecisionRow[] => {
    const allReal = live.heard.filter(isRow);
    const allModelled = virtual.filter(isRow);
    const real = allReal.filter(isDecided);
    const modelled = allModelled.filter(isDecided);
    // A crashed member may by chance never have been the proposer.
    if (real.length === 0 || modelled.length === 0) return [];
    const realDelays = delaysOf(real, unitMs);
    const modelledDelays = delaysOf(modelled, unitMs);
    return [
      {
        situation,
        live: describeSide(allReal, realDelays),
        virtual: describeSide(allModelled, modelledDelays),
        roundsGap: measureGap(countWhole(roundsOf(real)), countWhole(roundsOf(modelled))),
        delaysGap: measureGap(countSteps(realDelays), countSteps(modelledDelays)),
        medianRatio: quantileOf(modelledDelays, 0.5) / quantileOf(realDelays, 0.5),
      },
    ];
  });
  return { memberCount: plan.memberCount, meanLinkMs: unitMs, lateness: live.lateness, rows };
}

const rowNames: readonly {
  readonly situation: string;
  readonly isRow: (decision: HeardDecision) => boolean;
}[] = [
  { situation: 'all well', isRow: ({ situation }) => situation === 'all well' },
  { situation: 'first proposer silent', isRow: ({ situation }) => situation === 'first proposer silent' },
  {
    situation: 'one crashed, not the first proposer',
    isRow: ({ situation, isProposerDown }) => situation === 'one crashed' && !isProposerDown,
  },
  {
    situation: 'the first proposer crashed',
    isRow: ({ situation, isProposerDown }) => situation === 'one crashed' && isProposerDown,
  },
];

function isDecided({ rounds }: HeardDecision): boolean {
  return rounds > 0;
}

function describeSide(heard: readonly HeardDecision[], delays: readonly number[]): DecisionSide {
  const rounds = roundsOf(heard.filter(isDecided));
  const decisionCount = new Set(heard.map(({ decision }) => decision)).size;
  return {
    decisionCount,
    undecidedCount: decisionCount - rounds.length,
    rounds: meanOf(rounds),
    medianDelays: quantileOf(delays, 0.5),
    p95Delays: quantileOf(delays, 0.95),
  };
}

/** The rounds of each decision: the minimum over the members' certificates. */
function roundsOf(heard: readonly HeardDecision[]): readonly number[] {
  const rounds = new Map<string, number>();
  for (const { decision, rounds: count } of heard) {
    rounds.set(decision, Math.min(count, rounds.get(decision) ?? Number.POSITIVE_INFINITY));
  }
  return [...rounds.values()];
}

/** Returns the durations in units of `unitMs`, in ascending order. */
function delaysOf(heard: readonly HeardDecision[], unitMs: number): readonly number[] {
  return heard.map(({ tookMs }) => tookMs / unitMs).sort((a, b) => a - b);
}

function countSteps(delays: readonly number[]): readonly number[] {
  return countWhole(delays.map((delay) => delay / delayStep));
}
