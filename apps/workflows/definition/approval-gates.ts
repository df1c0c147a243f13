/**
 * Which approvals each step needs. A step that follows a `person` step, directly or through other steps, runs only after a
 * yes. There are two exceptions, and `listApprovalWarnings` reports both: a step that handles the refusal, and a step where
 * branches merge.
 */

import { fieldsOf } from '../../../protocol/fields-of.ts';
import { isAlwaysRun } from './constraints.ts';
import type { Flow, FlowStep } from './flow-fields.ts';
import { plainAnswer, readCondition } from './placeholders.ts';
import { hasEffect, listUsedNames } from './step-references.ts';

/** The reserved option of a `person` step that counts as a denial for steps that do not read the choice. */
const refusingOption = 'no';

export interface ApprovalGates {
  /** The `person` steps that must have ended with a yes. */
  readonly required: ReadonlySet<string>;
  /** The `person` steps that an earlier step needs and this one does not, each with the reason. */
  readonly bypassed: ReadonlyMap<string, string>;
}

/** Returns the gates of each step, by its name. */
export function findApprovalGates({ steps }: Pick<Flow, 'steps'>): ReadonlyMap<string, ApprovalGates> {
  const approvals = new Set(steps.filter(({ kind }) => kind === 'person').map(({ name }) => name));
  const gates = new Map<string, ApprovalGates>();
  for (const step of steps) {
    const inputs = new Set([...step.after, ...listUsedNames(step).map(([, name]) => name)]);
    const required = new Set([...inputs].flatMap((name) => [...(gates.get(name)?.required ?? [])]));
    for (const name of inputs) if (approvals.has(name)) required.add(name);
    const bypassed = new Map<string, string>();
    for (const approval of required) {
      // A side effect merges only real alternatives: a step that always runs would open the gate every time.
      const isOtherBranch = (name: string) => {
        const opensGateAlways = () => hasEffect(step) && isAlwaysRun(name, steps);
        return gates.get(name)?.required.has(approval) === false && !opensGateAlways();
      };
      const branch = inputs.has(approval) ? undefined : step.after.find(isOtherBranch);
      const condition = step.if?.find((written) => handlesRefusal(written, approval, step));
      if (condition === undefined && branch === undefined) continue;
      required.delete(approval);
      bypassed.set(
        approval,
        condition === undefined ? `it also follows ${branch}` : `it has "if: ${condition}"`,
      );
    }
    gates.set(step.name, { required, bypassed });
  }
  return gates;
}

/**
 * "approve is not hold" is also true if the approval timed out, so a side effect must test `is not approved` or `is
 * ""`.
 */
function handlesRefusal(condition: string, approval: string, step: FlowStep): boolean {
  const { path, test, wanted = '' } = readCondition(condition) ?? {};
  if (path === approval && test === 'is') return plainAnswer(wanted) === '';
  const isNegative = path === approval && (test === 'is not' || test === 'lacks');
  return isNegative && (!hasEffect(step) || plainAnswer(wanted) === 'approved');
}

/** Describes every path on which a step is reached although an approval before it got no yes. */
export function listApprovalWarnings(flow: Pick<Flow, 'steps' | 'earlier'>): readonly string[] {
  const { steps } = flow;
  const gates = findApprovalGates(flow);
  const casesWithoutYes = (approval: string) =>
    [
      ...(isAlwaysRun(approval, steps) ? [] : ['when nobody was asked']),
      ...(steps.find(({ name }) => name === approval)!.optional ? ['after a denial or a timeout'] : []),
    ].join(', or ');
  const paths = steps.flatMap(({ name, after }) => {
    const { required, bypassed } = gates.get(name)!;
    const runs = [...bypassed]
      .filter(([approval]) => casesWithoutYes(approval) !== '')
      .map(
        ([approval, why]) =>
          `${name} bypasses ${approval}: it also runs ${casesWithoutYes(approval)}, because ${why}.`,
      );
    const skips = [...required].flatMap((approval) => {
      const other = after.find((other) => other !== approval && !gates.get(other)!.required.has(approval));
      return other === undefined || casesWithoutYes(approval) === ''
        ? []
        : `Through ${other}, ${name} would also run ${casesWithoutYes(approval)}. In that case it is skipped, because it needs the approval of ${approval}.`;
    });
    return [...runs, ...skips];
  });
  return [...paths, ...listIgnoredApprovals(flow)];
}

/** The warnings that are almost always mistakes: the person's answer has no effect on a step. */
export function listIgnoredApprovals(flow: Pick<Flow, 'steps' | 'earlier'>): readonly string[] {
  return listIgnoredChoices(flow).map(({ step, what }) => `${step} ${what}.`);
}

interface IgnoredChoice {
  readonly step: string;
  /** A sentence without its subject. */
  readonly what: string;
}

export function listIgnoredChoices(flow: Pick<Flow, 'steps' | 'earlier'>): readonly IgnoredChoice[] {
  return flow.steps.flatMap((step) => (step.kind === 'person' ? listIgnoredAnswers(step, flow) : []));
}

/** Lists the steps that run whichever option the person chooses. */
function listIgnoredAnswers(
  { name: approval, options = [] }: FlowStep<'person'>,
  flow: Pick<Flow, 'steps' | 'earlier'>,
): readonly IgnoredChoice[] {
  const accepted = options.filter((option) => plainAnswer(option) !== refusingOption);
  if (accepted.length < 2) return [];

  const what = `runs for each of these options of ${approval}: ${accepted.join(', ')}. Add a condition such as "if: ${approval} is ${accepted[0]}", or "with: ${approval}" if its agent reads the choice`;
  return listChoiceIgnorers(approval, flow).map((step) => ({ step, what }));
}

/**
 * Lists the side effects that stand below an approval in the file, but would not wait for it. A step with
 * `after: []` is meant to start at once, and so is one with any `after` if other steps wait for the approval.
 * @param written the steps as they stand in the file
 */
export function listUnapprovedEffects(
  { steps, earlier }: Pick<Flow, 'steps' | 'earlier'>,
  written: Readonly<Record<string, unknown>>,
): readonly { readonly step: string; readonly approval: string }[] {
  const order = Object.keys(written);
  const isAfter = (later: string, other: string) => earlier.get(later)?.has(other) === true;
  const approvals = steps.filter(({ kind }) => kind === 'person').map(({ name }) => name);

  return steps.filter(hasEffect).flatMap(({ name: step }) => {
    if (approvals.some((approval) => isAfter(step, approval))) return [];

    const { after } = fieldsOf(written[step]);
    const approval = approvals.findLast((approval) => {
      const isUnused = !steps.some(({ name }) => isAfter(name, approval));
      const hasOwnOrder = after !== undefined && (fieldsOf(after).length === 0 || !isUnused);
      return order.indexOf(approval) < order.indexOf(step) && !isAfter(approval, step) && !hasOwnOrder;
    });
    return approval === undefined ? [] : { step, approval };
  });
}

/** Lists the steps behind an approval that do not depend on which option the person chose. */
function listChoiceIgnorers(approval: string, { steps, earlier }: Pick<Flow, 'steps' | 'earlier'>): string[] {
  const isAfter = (later: string, other: string) => earlier.get(later)?.has(other) === true;
  const readers = steps.filter((step) => listUsedNames(step).some(([, name]) => name === approval));
  return steps
    .filter((step) => isAfter(step.name, approval) && (hasEffect(step) || readers.length === 0))
    .map(({ name }) => name)
    .filter((name) => !readers.some((reader) => reader.name === name || isAfter(name, reader.name)));
}

/** Whether the option that a person chose at `approval` is a refusal for `step`. */
export function isRefusedBy(choice: unknown, approval: string, step: string, flow: Flow): boolean {
  return plainAnswer(choice) === refusingOption && listChoiceIgnorers(approval, flow).includes(step);
}
