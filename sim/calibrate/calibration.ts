/** Options for running one plan both on real nodes and in virtual time. */
import { AmpError } from '../../protocol/errors.ts';
import { checkDecisionPlan, type LiveGossipInit, type LivePlan, runLiveGossip } from '../live/index.ts';
import { calibrateDecisions, type DecisionComparison } from './compare-decisions.ts';
import { type Calibration, compareWithLive } from './compare-live.ts';

export interface CalibrationInit extends Omit<LiveGossipInit, 'lookups'> {
  /** Default 20. */
  readonly lookupCount?: number;
  /** The number of decisions per situation and roster size, tripled after a crash. 0 runs none. Default 8. */
  readonly decisionCount?: number;
  /** The roster sizes to test. Default 4 and 7. */
  readonly rosters?: readonly number[];
}

/** Number of closest peers that a lookup returns. */
const closest = 3;
/** Pause between decisions, so that the remaining messages of the previous one drain. */
const decisionPauseMs = 100;

/** @throws AmpError AMP-1903 for a plan that real nodes cannot follow, AMP-1906 when a worker fails. */
export async function runCalibration(plan: LivePlan, init: CalibrationInit = {}): Promise<Calibration> {
  if (plan.messageCount < 2) {
    throw new AmpError(
      'AMP-1903',
      'Publish at least two messages: half are used for fitting and half for checking.',
    );
  }
  const { lookupCount = 20, decisionCount = 8, rosters = [4, 7], ...live } = init;
  const decisionPlans = (decisionCount === 0 ? [] : rosters).map((memberCount) => ({
    seed: plan.seed,
    link: plan.link,
    memberCount,
    decisionCount,
    pauseMs: decisionPauseMs,
  }));
  decisionPlans.forEach(checkDecisionPlan);
  const run = await runLiveGossip(plan, {
    ...live,
    ...(lookupCount === 0 ? {} : { lookups: { count: lookupCount, closest } }),
  });
  init.progress?.('simulating the same scenario');
  const calibration = compareWithLive(plan, run, closest);
  const decisions: DecisionComparison[] = [];
  for (const decisionPlan of decisionPlans) decisions.push(await calibrateDecisions(decisionPlan, live));
  return { ...calibration, decisions };
}
