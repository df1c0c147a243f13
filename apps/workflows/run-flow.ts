/** Runs workflows and single patterns in-process. Such runs are not durable and end with the caller. */

import type { Agent } from '../../client/connection/index.ts';
import { neverAborted, readWorkScope, runInWorkScope, signalIn } from '../../client/internal.ts';
import { AmpError } from '../../protocol/errors.ts';
import { checkFlow } from './definition/check-flow.ts';
import type { StepKind, WrittenFlow, WrittenStep } from './definition/flow-fields.ts';
import { type FlowOutcome, type FlowReport, reportFlow } from './flow-report.ts';
import { followRules } from './mesh-rules.ts';
import type { StartFlowInit } from './open-flows.ts';
import { runSteps } from './run-steps.ts';
import { FlowJournal } from './running/flow-journal.ts';
import { WorkerLoad } from './running/worker-load.ts';

export interface RunFlowInit extends Omit<StartFlowInit, 'id'> {
  /** Cancels the run and undoes its finished steps. */
  readonly signal?: AbortSignal | undefined;
}

/** @throws AmpError AMP-2601 for a mistake in the flow; AMP-2602 unless it ends complete, with `facts.report`. */
export async function runFlow(
  agent: Agent,
  written: WrittenFlow,
  { set, files = [], signal }: RunFlowInit = {},
): Promise<FlowReport & FlowOutcome> {
  const rules = followRules(agent, checkFlow(written, { set }).rules);
  const flow = checkFlow(written, { set, rules: await rules() });
  if (flow.on !== undefined) {
    throw new AmpError('AMP-2601', 'A flow with "on" must be stored in the mesh. Start it with openFlows.');
  }
  const lost = new AbortController();
  const stop = agent.on('over', (error) => lost.abort(error));
  const journal = new FlowJournal({ lost: lost.signal });
  const run = {
    id: agent.name,
    name: flow.name,
    agent,
    journal,
    files,
    rules,
    notes: () => [],
    onNotes: () => () => undefined,
    load: new WorkerLoad(),
    seeking: new Set<string>(),
  };
  // A handler's Stop cancels the run. The run's steps keep only the account, because undo steps must still run.
  const scope = readWorkScope();
  const cancelled = signalIn(scope, signal ?? neverAborted());
  const forSteps = scope && { ...scope, signal: neverAborted(), deadlineAt: undefined };

  try {
    const outcome = await runInWorkScope(forSteps, () =>
      runSteps({ ...run, lost: lost.signal, cancelled }, flow),
    );
    const report = { ...reportFlow(flow, journal), ...outcome };
    if (outcome.end !== 'complete') throw new AmpError('AMP-2602', outcome.reason!, { report });
    return report;
  } finally {
    stop();
    lost.abort();
  }
}

/** Runs steps in sequence, unless a step has its own `after`. Steps whose `if` is false are skipped. */
export function runSequence(agent: Agent, steps: Readonly<Record<string, WrittenStep>>, init?: RunFlowInit) {
  const names = Object.keys(steps);
  return runFlow(
    agent,
    {
      steps: Object.fromEntries(
        names.map((name, at) => [name, { after: names.slice(0, at), ...steps[name]! }]),
      ),
    },
    init,
  );
}

function patternOf<Kind extends StepKind>(kind: Kind) {
  return (agent: Agent, step: WrittenStep<Kind>, init?: RunFlowInit) =>
    runFlow(agent, { steps: { [kind]: step } }, init);
}

export const runConcurrent = patternOf('ask');
export const runSupervisor = patternOf('supervise');
export const runGroupChat = patternOf('chat');
export const runHandoff = patternOf('handoff');
