/** Extracts a step's task text, agents and references, for any kind of step. */
import type { Flow, FlowStep } from './flow-fields.ts';
import { listPlaceholders, readCondition } from './placeholders.ts';

export interface FlowMember {
  readonly who: string;
  readonly team?: Readonly<Record<string, FlowMember>> | undefined;
}

/** The text under the field that gives the step its kind. */
export function taskOfStep(step: FlowStep): string {
  return Reflect.get(step, step.kind);
}

/** The agents that a step finds by semantic search. */
export function listSought(
  step: FlowStep,
): readonly { readonly who: string; readonly count?: number; readonly isTask?: boolean }[] {
  const withTeam = (member: FlowMember): readonly FlowMember[] => [
    member,
    ...Object.values(member.team ?? {}).flatMap(withTeam),
  ];
  const by = 'by' in step && typeof step.by === 'string' ? [{ who: step.by }] : [];
  if (step.kind === 'ask') return [...(step.who ?? [{ who: step.ask, isTask: true }]), ...by];
  if (step.kind === 'review') return step.by;
  if (step.kind === 'supervise') return withTeam(step);
  return 'among' in step ? [...Object.values(step.among), ...by] : [];
}

/** The steps and values that it reads, each with the field that names it. */
export function listUsedNames(step: FlowStep): readonly (readonly [field: string, name: string])[] {
  const paths: Record<string, readonly string[]> = {};
  for (const [field, value] of Object.entries(step)) {
    paths[field] = listPlaceholders(JSON.stringify(value) ?? '');
  }
  paths.if = [
    ...(paths.if ?? []),
    ...(step.if ?? []).flatMap((condition) => readCondition(condition)?.path ?? []),
  ];
  paths.with = step.with ?? [];
  if (step.kind === 'handoff') {
    paths.among = [...paths.among!, ...Object.values(step.among).flatMap(({ sees }) => sees ?? [])];
  }
  if (step.kind === 'ask' && typeof step.each === 'string' && paths.each!.length === 0) {
    paths.each = [step.each];
  }
  return Object.entries(paths).flatMap(([field, all]) =>
    all.map((path) => [field, path.split('.')[0]!] as const),
  );
}

/**
 * Whether a step needs a well-matching agent: it is in a loop, has a side effect, or follows an approval or a side
 * effect.
 */
export function isStrictStep({ loop, steps }: Flow, step: FlowStep): boolean {
  return (
    loop !== undefined ||
    hasEffect(step) ||
    steps.some(
      (flowStep) => step.after.includes(flowStep.name) && (flowStep.kind === 'person' || hasEffect(flowStep)),
    )
  );
}

/** Returns the task text of a step's undo, if the undo goes to the same agent. */
export function undoOfStep(step: FlowStep): string | undefined {
  return step.kind === 'ask' && step.undo?.who === undefined ? step.undo?.ask : undefined;
}

/** Whether a step has a side effect. Such a step is neither retried nor aborted unless the workflow allows it. */
export function hasEffect(step: FlowStep): boolean {
  const hasUndo = step.kind === 'ask' && step.undo !== undefined;
  return step.does !== undefined || step.kind === 'call' || hasUndo;
}
