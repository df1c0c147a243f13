/** How many inputs of a batch were done at each time. It is a part of the progress, so it keeps its size and loses detail. */

export interface BatchPace {
  readonly sinceMs: number;
  readonly untilMs: number;
  readonly stepMs: number;
  /** The inputs that were done at `sinceMs`, and then at the end of each step. The last step ends at `untilMs`. */
  readonly doneCounts: readonly number[];
}

const firstStepMs = 2_000;
const stepsMax = 48;

/** Nothing has been done since the last call, except in the current step. So a pause shows as a rate of zero. */
export function advancePace(earlier: BatchPace | undefined, doneCount: number, nowMs: number): BatchPace {
  const { sinceMs = nowMs } = earlier ?? {};
  // The clock of the next runner may be behind.
  const untilMs = Math.max(nowMs, earlier?.untilMs ?? nowMs);
  let { stepMs = firstStepMs, doneCounts = [doneCount] } = earlier ?? {};

  while (untilMs - sinceMs > stepsMax * stepMs) {
    doneCounts = doneCounts.filter((_, at, all) => at % 2 === 0 || at === all.length - 1);
    stepMs *= 2;
  }

  const length = Math.max(1, Math.ceil((untilMs - sinceMs) / stepMs));
  const ended = Array.from({ length }, (_, at) => doneCounts[at] ?? doneCounts.at(-1)!);
  return { sinceMs, untilMs, stepMs, doneCounts: [...ended, doneCount] };
}

/** The inputs done each second, by the end of each step. A short last step joins the one before it. */
export function listRates({ sinceMs, untilMs, stepMs, doneCounts }: BatchPace) {
  const points = doneCounts.map((doneCount, at) => ({
    doneCount,
    atMs: Math.min(untilMs, sinceMs + at * stepMs),
  }));
  if (points.length > 2 && untilMs - points.at(-2)!.atMs < stepMs / 2) points.splice(-2, 1);

  return points.slice(1).map(({ doneCount, atMs }, at) => {
    const before = points[at]!;
    return {
      atMs,
      perSecond: (1_000 * Math.max(0, doneCount - before.doneCount)) / Math.max(1, atMs - before.atMs),
    };
  });
}
