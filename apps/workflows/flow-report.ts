/**
 * Builds a run's report from its journal: each step's input, output, cost and certificates, and the pending approvals.
 */
import type { JsonObject } from '../../protocol/json.ts';
import type { FileReference } from '../../protocol/messages.ts';
import type { Flow, StepKind } from './definition/flow-fields.ts';
import type { FlowScope } from './definition/placeholders.ts';
import type { FlowCost, FlowEntry, FlowJournal, FlowQuestion, StepEnd } from './running/flow-journal.ts';

export interface StepReport extends Omit<StepEnd, 'state'> {
  readonly name: string;
  readonly kind: StepKind;
  readonly state: StepEnd['state'] | 'waiting' | 'working' | 'undone' | 'not undone';
  /** The values and earlier outputs that the step could read. */
  readonly input: Readonly<Record<string, unknown>>;
  /** Names of the agents that were given its tasks. */
  readonly by: readonly string[];
  readonly spent: FlowCost;
  readonly files: readonly FileReference[];
  /** The workers' `result` messages, as the workers signed them. */
  readonly certificates: readonly JsonObject[];
}

export interface FlowOutcome {
  readonly end: FlowEntry<'halted'>['end'];
  /** The flow's `result`, the text of an `end`, or the output of the last step that was done. */
  readonly output?: unknown;
  readonly reason?: string | undefined;
  /** The names of attached files that no agent read. */
  readonly unread?: readonly string[];
}

export interface FlowReport extends Partial<FlowOutcome> {
  readonly steps: readonly StepReport[];
  readonly questions: readonly (FlowQuestion & { readonly step: string })[];
  readonly spent: FlowCost;
  readonly entries: readonly FlowEntry[];
}

/**
 * The values and outputs visible to a step, or all of them if no name is given. A reviewed step provides its revised
 * output.
 */
export function scopeOfStep(
  { values, steps, earlier }: Flow,
  journal: FlowJournal,
  name?: string,
): FlowScope {
  const scope = new Map(values);
  for (const step of steps) {
    if (name !== undefined && !earlier.get(name)!.has(step.name)) continue;
    const { output = null } = journal.find('step', step.name) ?? {};
    scope.set(step.name, output);
    if (step.kind === 'review' && output !== null) scope.set(step.review, output);
  }
  return scope;
}

export function reportFlow(flow: Flow, journal: FlowJournal): FlowReport {
  const isOpen = ({ key }: FlowEntry) =>
    !journal.find('decided', key) && (key.includes('/undo/') || !journal.find('step', key.split('/')[0]!));
  const asked = new Map(
    journal
      .list('asked')
      .filter(isOpen)
      .map((question) => [question.id, question]),
  );
  const steps = flow.steps.map(({ name, kind }): StepReport => {
    const under = `${name}/`;
    const by = [...new Set(journal.list('given', under).map((entry) => entry.name))];
    const end = journal.find('step', name);
    const undone = journal.find('undone', name);
    const answers = journal.list('answered', under);

    let state: StepReport['state'] = end?.state ?? (by.length > 0 ? 'working' : 'waiting');
    if (undone) state = undone.problem === undefined ? 'undone' : 'not undone';

    return {
      name,
      kind,
      by,
      output: end?.output,
      author: end?.author,
      reason: undone?.problem ?? end?.reason,
      state,
      input: Object.fromEntries(scopeOfStep(flow, journal, name)),
      spent: journal.spent(under),
      files: answers.flatMap(({ files }) => files),
      certificates: answers.flatMap(({ output, certificate }) =>
        certificate ? [{ content: output, ...certificate } as JsonObject] : [],
      ),
    };
  });
  const questions = [...asked.values()].map(({ id, question, options, needsOperator, key }) => ({
    id,
    question,
    options,
    needsOperator,
    step: key.split('/')[0]!,
  }));
  return { steps, questions, spent: journal.spent(), entries: journal.entries };
}
