/** What both modes share: the run and settle phases with observation and a stop condition, and churn. */
import { reportProgress } from '../behaviour/index.ts';
import type { SimKernel } from '../clock/kernel.ts';
import type { RandomStream } from '../clock/random.ts';
import { drawLengthMs } from '../network/churn.ts';
import { defaultStepMs } from '../steps/index.ts';
import type { OwnCode } from './own-code.ts';
import type { PeersScenario } from './peers-scenario.ts';

export interface PhasesInit {
  readonly scenario: PeersScenario;
  readonly kernel: SimKernel;
  /** When the boot phase began, in Unix ms. */
  readonly startMs: number;
  readonly own: OwnCode | undefined;
  isUp(agent: number): boolean;
  /** Called at each observation, with the time since the start. */
  look?(atMs: number, isLast: boolean): void;
  /** Called between the run phase and the settle phase. */
  onRunOver(): void;
}

/** Points of a time series. A run with a stop condition gets more, because it may use only the first few. */
const sampleCounts = { fixed: 50, stoppable: 200 };
const observeEveryMs = 100;
/** When a stepped model begins. Nodes need some time after joining to learn where the agents are. */
const firstStepMs = 5_000;

/** Observes between events, so that observing does not change the run. */
export function runPhases({ scenario, kernel, startMs, own, isUp, look, onRunOver }: PhasesInit): void {
  if (scenario.steps !== undefined) {
    kernel.runUntil(startMs + firstStepMs);
    own!.runSteps({ kernel, stepMs: scenario.stepMs ?? defaultStepMs, isUp });
    return onRunOver();
  }
  const { runMs, settleMs } = scenario.phases;
  const beginMs = kernel.nowMs();
  let lastMs = beginMs + runMs + settleMs;
  let settleSampleMs = Number.POSITIVE_INFINITY;
  const observe = (): void => {
    const atMs = kernel.nowMs() - startMs;
    reportProgress(atMs / 1_000);
    own?.observe(atMs);
    if (atMs >= settleSampleMs) {
      own?.figures.sample(atMs, false);
      settleSampleMs += settleMs / sampleCounts.fixed;
    }
    look?.(atMs, kernel.nowMs() >= lastMs);
  };
  const advance = (untilMs: number, mayStop: boolean): void => {
    const firstMs = kernel.nowMs() - (kernel.nowMs() % observeEveryMs) + observeEveryMs;
    for (let atMs = firstMs; atMs <= untilMs; atMs += observeEveryMs) {
      kernel.runUntil(atMs);
      observe();
      if (mayStop && own?.isDone()) return;
    }
    kernel.runUntil(untilMs);
  };
  const sampleCount = scenario.until === undefined ? sampleCounts.fixed : sampleCounts.stoppable;
  for (let i = 1; i <= sampleCount && !own?.isDone(); i++) {
    advance(beginMs + Math.round((i * runMs) / sampleCount), true);
    own?.figures.sample(Math.round(beginMs + (i * runMs) / sampleCount) - startMs);
  }
  const isEarly = kernel.nowMs() < beginMs + runMs;
  lastMs = kernel.nowMs() + settleMs;
  if (settleMs > 0) settleSampleMs = kernel.nowMs() - startMs;
  onRunOver();
  advance(lastMs, false);

  const wasEndObserved = lastMs % observeEveryMs === 0;
  // A run that stops early was observed before it was known to end, so that look was not marked as the last.
  const lacksLastLook = isEarly && settleMs === 0;
  if (!wasEndObserved) observe();
  else if (lacksLastLook) look?.(lastMs - startMs, true);
}

export interface ChurnTarget {
  readonly kernel: SimKernel;
  crash(index: number): void;
  boot(index: number): unknown;
}

/** Crashes and restarts nodes during the run phase. Returns a function that ends the churn early. */
export function scheduleChurn(
  target: ChurnTarget,
  { churn, peers, phases }: PeersScenario,
  random: RandomStream,
): () => void {
  const { kernel } = target;
  let endMs = kernel.nowMs() + phases.runMs;
  const at = (dueMs: number, action: () => void): void => {
    if (dueMs < endMs) kernel.schedule(dueMs, () => dueMs < endMs && action());
  };
  const leavers =
    churn === undefined ? [] : random.shuffle(Array.from({ length: peers }, (_, index) => index));
  for (const index of leavers.slice(0, Math.round((churn?.share ?? 0) * peers))) {
    const own = random.split(index);
    const next = (): void => {
      const downMs = kernel.nowMs() + drawLengthMs(churn!.session, own);
      const upMs = downMs + drawLengthMs(churn!.absence, own);
      at(downMs, () => target.crash(index));
      at(upMs, () => {
        target.boot(index);
        next();
      });
    };
    next();
  }
  return () => {
    endMs = 0;
  };
}
