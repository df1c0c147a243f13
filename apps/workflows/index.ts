/**
 * Workflows with durable execution. `definition/` validates a workflow, `run-steps.ts` orders its steps, `patterns/`
 * implements the step kinds, `running/` assigns their tasks, `recurring/` repeats a workflow, and `flow-runner.ts` runs
 * it on a node.
 *
 * @example
 *   const flows = openFlows(agent);
 *   const { output } = await flows.result(await flows.start({ steps: { notes: { ask: 'Write release notes' } } }));
 */

export type { CallHistory } from './call-history.ts';
export { listApprovalWarnings, listIgnoredApprovals } from './definition/approval-gates.ts';
export { type CheckFlowInit, checkFlow, checkRules, FlowMistakes } from './definition/check-flow.ts';
export { mustAdvice, mustForm } from './definition/constraints.ts';
export {
  type Flow,
  type FlowStep,
  flowForm,
  flowNameForm,
  type StepKind,
  stepForms,
  stepKinds,
  type WrittenFlow,
  type WrittenRules,
  type WrittenStep,
} from './definition/flow-fields.ts';
export { fillIn, listPlaceholders, outputText } from './definition/placeholders.ts';
export { isStrictStep, listSought } from './definition/step-references.ts';
export { describeFlowRun, describeFlowState, describeListedRun } from './describe-run.ts';
export type { FlowReport, StepReport } from './flow-report.ts';
export { carryFlows } from './flow-runner.ts';
export { followRules, readMeshRules, setMeshRules } from './mesh-rules.ts';
export { type FlowShown, type Flows, listEffects, openFlows } from './open-flows.ts';
export { runConcurrent, runFlow, runGroupChat, runHandoff, runSequence, runSupervisor } from './run-flow.ts';
export { findFitting } from './running/find-worker.ts';
export type { FlowCost, FlowEntry } from './running/flow-journal.ts';
