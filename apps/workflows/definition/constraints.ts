/** Constraints on a workflow's structure, such as "person before publish". They are checked before it runs. */
import { type Flow, type FlowStep, stepKinds } from './flow-fields.ts';
import { readMentions } from './flow-rules.ts';
import { listSought, taskOfStep } from './step-references.ts';

export const mustForm = /^(?:at most (\d+) steps?|(has|no|undo for) (.+)|(.+) before (.+))$/;
export const mustAdvice =
  'Write "has X", "no X", "X before Y", "undo for X" or "at most 8 steps". X is a kind of step, a step\'s name, or words from its task';

/** How the flow breaks the condition; `undefined` when it holds. */
export function findBreach(must: string, { steps, earlier }: Flow): string | undefined {
  const [isKnown, count, verb, what = '', first = '', second = ''] = mustForm.exec(must) ?? [];
  const find = (words: string) => steps.filter((step) => isMeant(step, words));
  if (isKnown === undefined) return `it is not a valid condition. ${mustAdvice}`;
  if (count !== undefined) {
    return steps.length > Number(count) ? `there are ${steps.length} steps` : undefined;
  }
  if (verb === 'no') return find(what).map(({ name }) => `remove the step ${name}`)[0];
  // A constraint that matches no step fails. Otherwise, renaming the step would bypass it.
  const meant = find(what || second);
  if (meant.length === 0) return `no step matches "${what || second}"`;
  if (verb === 'has') return undefined;
  if (verb !== undefined) {
    return meant.filter((step) => !('undo' in step)).map(({ name }) => `give the step ${name} an undo`)[0];
  }
  const isSure = (guard: FlowStep, step: FlowStep) =>
    earlier.get(step.name)!.has(guard.name) &&
    guard.optional !== true &&
    (isAlwaysRun(guard.name, steps) || step.after.join() === guard.name);
  const guards = find(first);
  return meant
    .filter((step) => !guards.some((guard) => isSure(guard, step)))
    .map(({ name }) => `put the step ${name} after a step "${first}" that always runs`)[0];
}

/** False if a condition, on this step or on all paths to it, can skip it. */
export function isAlwaysRun(step: string, steps: readonly FlowStep[]): boolean {
  const always = new Set<string>();
  for (const { name, after, if: conditions } of steps) {
    const followsAlwaysRun = after.length === 0 || after.some((earlierName) => always.has(earlierName));
    if (conditions === undefined && followsAlwaysRun) {
      always.add(name);
    }
  }
  return always.has(step);
}

function isMeant(step: FlowStep, words: string): boolean {
  if (stepKinds.some((kind) => kind === words)) return step.kind === words;
  if (step.kind === 'person' || step.kind === 'review') return step.name === words;
  return readMentions([
    step.name,
    taskOfStep(step),
    ...(step.does ?? []),
    ...listSought(step).map(({ who }) => who),
  ])(words);
}
