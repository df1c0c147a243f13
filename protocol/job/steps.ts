/** Which planned steps the team's calls of skills have served. Code decides that, and never the text of an answer. */
import type { PlannedStep, TeamToolCall } from './messages.ts';

export interface StepState extends PlannedStep {
  readonly hasRun: boolean;
  /** The call that has served it, or else the latest attempt. */
  readonly call?: TeamToolCall | undefined;
}

/** A call serves one step: an open one that was planned with its tool, or else the one that it names. */
export function matchSteps(
  steps: readonly PlannedStep[],
  calls: readonly TeamToolCall[],
): readonly StepState[] {
  const latest = new Map<number, TeamToolCall>();
  // A call that only names a step may have prepared it, so a later attempt overrules that call.
  const isSettled = (at: number) => {
    const call = latest.get(at);
    return call !== undefined && call.error === undefined && call.tool === steps[at]!.tool;
  };

  for (const call of calls) {
    const open = [...steps.keys()].filter((at) => !isSettled(at));
    const planned = open.filter((at) => steps[at]!.tool === call.tool);
    const named = (planned.length > 0 ? planned : open).find((at) => at === call.step);
    const at = named ?? planned[0];
    if (at !== undefined) latest.set(at, call);
  }

  return steps.map((step, at) => {
    const call = latest.get(at);
    return { ...step, hasRun: call !== undefined && call.error === undefined, call };
  });
}
