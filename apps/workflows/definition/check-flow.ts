/** Validates a workflow definition. The result is a runnable workflow, or all errors with their locations. */
import { Cron } from 'croner';
import type * as z from 'zod';
import { reasonOf } from '../../../client/internal.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { listIgnoredChoices, listUnapprovedEffects } from './approval-gates.ts';
import { findBreach } from './constraints.ts';
import {
  type Flow,
  type FlowRules,
  type FlowStep,
  flowForm,
  rulesForm,
  stepForms,
  stepKinds,
  suggestName,
} from './flow-fields.ts';
import { type BindingRules, describeRuling, findRuling } from './flow-rules.ts';
import { listPlaceholders, plainAnswer, readCondition } from './placeholders.ts';
import { hasEffect, listSought, listUsedNames, taskOfStep } from './step-references.ts';

type Path = readonly PropertyKey[];
type ReportMistake = (path: Path, what: string) => void;

export interface FlowMistake {
  readonly path: Path;
  /** A sentence that begins with the field's name. */
  readonly what: string;
}

export class FlowMistakes extends AmpError {
  readonly mistakes: readonly FlowMistake[];

  constructor(mistakes: readonly FlowMistake[]) {
    super(
      'AMP-2601',
      mistakes
        .map(({ what }) => what)
        .slice(0, 20)
        .join('\n'),
    );
    this.mistakes = mistakes;
  }
}

export interface CheckFlowInit {
  /** Values for `{{name}}`, which override the flow's own `set`. */
  readonly set?: Readonly<Record<string, unknown>> | undefined;
  readonly rules?: readonly BindingRules[] | undefined;
  /** The workflow has been accepted before, so only a problem that keeps it from running is an error. */
  readonly isStored?: boolean;
}

/** @throws FlowMistakes */
export function checkFlow(written: unknown, init: CheckFlowInit = {}): Flow {
  const { set, steps: own, ...rest } = collect((tell) => parse(flowForm, written, tell))!;
  const place = rest.loop === undefined ? ['steps'] : ['loop', 'actions'];
  const at =
    (tell: ReportMistake, name: string): ReportMistake =>
    (path, what) =>
      tell([...place, name, ...path], what);
  const said = rest.loop?.actions ?? own ?? {};
  const values = new Map(Object.entries({ ...(rest.goal && { goal: rest.goal }), ...set, ...init.set }));
  const rules = [...(init.rules ?? []), ...(rest.rules ? [rest.rules] : [])];
  const names = Object.keys(own ?? {});
  const known = [...values.keys(), ...names, ...(rest.on ? ['event'] : [])];
  const reported = new Set<string>();
  /** A name without a value is one mistake, however many steps use it. */
  const isNewUnknown = (name: string, valid: readonly string[]): boolean => {
    if (valid.includes(name) || reported.has(name)) return false;
    reported.add(name);
    return true;
  };
  return collect((tell) => {
    const hasSteps = own !== undefined;
    const hasLoop = rest.loop !== undefined;
    if (hasSteps === hasLoop) tell([], 'needs either "steps:" or "loop:"');
    const read = Object.entries(said).flatMap(([name, written]) => readStep(name, written, at(tell, name)));
    const others = rest.loop === undefined ? read : [];
    for (const step of read) {
      if (values.has(step.name)) at(tell, step.name)([], 'is also the name of a value: rename one of them');
      checkStepNames(step, names, at(tell, step.name));
      const usable = [...known, ...(rest.loop ? ['gap', 'gap-id'] : []), ...('each' in step ? ['item'] : [])];
      for (const [field, name] of listUsedNames(step)) {
        if (isNewUnknown(name, usable)) at(tell, step.name)([field], describeUnknown(name, usable));
      }
      checkSense(step, others, at(tell, step.name));
      checkAllowed(step, rules, at(tell, step.name));
      if (rest.loop && step.kind === 'person') {
        at(tell, step.name)(
          [],
          'would block the loop while it waits for a person: name the action under "rules: { person: … }" instead',
        );
      }
    }
    for (const [field, text] of Object.entries({
      result: rest.result,
      loop: rest.loop?.look,
      tell: rest.tell?.ask,
    })) {
      for (const [name] of listPlaceholders(text ?? '').map((path) => path.split('.'))) {
        if (isNewUnknown(name!, known)) tell([field], describeUnknown(name!, known));
      }
    }
    const flow = {
      ...rest,
      values,
      ...putInOrder(read, others, (path, what) => tell([...place, ...path], what)),
    };
    checkTimes(flow, tell);
    for (const { step, approval } of init.isStored ? [] : listUnapprovedEffects(flow, own ?? {})) {
      at(tell, step)(
        [],
        `has a side effect, but does not wait for ${approval}. Add "after: ${approval}", or "after: []" if it needs no approval`,
      );
    }
    for (const { step, what } of init.isStored ? [] : listIgnoredChoices(flow)) {
      if (read.some((flowStep) => flowStep.name === step && hasEffect(flowStep))) at(tell, step)([], what);
    }
    for (const [index, must] of flow.must.entries()) {
      const breach = findBreach(must, flow);
      if (breach !== undefined) tell(['must', index], `"${must}" is not met: ${breach}`);
    }
    return flow;
  });
}

/** @throws FlowMistakes */
export function checkRules(written: unknown): FlowRules {
  return collect((tell) => parse(rulesForm, written, tell))!;
}

function collect<Value>(check: (tell: ReportMistake) => Value): Value {
  const mistakes: FlowMistake[] = [];
  const value = check((path, what) => {
    const field =
      path.filter((key, at) => typeof key === 'string' && key !== path[at - 2]).join('.') || 'The file';
    mistakes.push({ path, what: `${field} ${what.trim()}`.replace(/(?<![.?])$/, '.') });
  });
  if (mistakes.length > 0) throw new FlowMistakes(mistakes);
  return value;
}

function parse<Value>(form: z.ZodType<Value>, said: unknown, tell: ReportMistake): Value | undefined {
  const { data, error } = form.safeParse(said);
  for (const issue of error?.issues ?? []) {
    tell(issue.code === 'unrecognized_keys' ? [...issue.path, issue.keys[0]!] : issue.path, issue.message);
  }
  return data;
}

function readStep(name: string, said: unknown, tell: ReportMistake): readonly FlowStep[] {
  const keys = typeof said === 'object' && said !== null ? Object.keys(said) : [];
  const kind = stepKinds.find((stepKind) => keys.includes(stepKind));
  if (kind === undefined) {
    tell(
      [],
      `must say what kind of step it is, like { ask: Write it }. ${suggestName(keys[0] ?? '', stepKinds)}`,
    );
  }
  // After an unknown field, still check the other fields, so that one pass finds all errors.
  const step =
    kind && (parse<object>(stepForms[kind], said, tell) ?? stepForms[kind].strip().safeParse(said).data);
  return step === undefined ? [] : [{ ...step, kind, name } as FlowStep];
}

function describeUnknown(name: string, known: readonly string[]): string {
  return `uses "${name}", which is not a step and has no value. Give it one with --set ${name}=… or under "set:". ${suggestName(name, known)}`;
}

function checkStepNames(step: FlowStep, names: readonly string[], tell: ReportMistake): void {
  for (const [field, all] of Object.entries({
    after: step.after,
    review: step.kind === 'review' ? [step.review] : [],
  })) {
    for (const name of all) {
      if (!names.includes(name)) {
        tell([field], `names "${name}", which is not a step. ${suggestName(name, names)}`);
      }
    }
  }
}

function checkSense(step: FlowStep, steps: readonly FlowStep[], tell: ReportMistake): void {
  const find = (name: string | undefined) => steps.find((flowStep) => flowStep.name === name);
  for (const condition of (step.if ?? []).map(readCondition)) {
    const about = find(condition?.path);
    const options = about !== undefined && 'options' in about ? about.options?.map(plainAnswer) : undefined;
    if (condition === undefined) {
      tell(['if'], 'must look like "triage is billing", with is, is not, contains, lacks, <, <=, > or >=');
    } else if (
      condition.test.startsWith('is') &&
      !condition.wanted.includes('{{') &&
      options?.includes(plainAnswer(condition.wanted)) === false
    ) {
      tell(
        ['if'],
        `names "${condition.wanted}", which is not an option of ${condition.path}. ${suggestName(condition.wanted, options)}`,
      );
    }
  }
  const needsChooser = step.kind === 'chat' && (step.speaker === 'model' || step.speaker === 'moderator');
  const namesChooser = step.kind === 'chat' && step.by !== undefined;
  if (needsChooser !== namesChooser) {
    tell(
      ['speaker'],
      'the speaker modes "model" and "moderator" need "by", the agent that chooses the speakers; other modes must not have it',
    );
  }
  if ('among' in step && Object.keys(step.among).length < 2) {
    tell(['among'], 'must name at least two participants');
  }
  const reviewed = step.kind === 'review' ? find(step.review) : undefined;
  if (
    reviewed !== undefined &&
    (hasEffect(reviewed) || !['ask', 'supervise', 'handoff', 'chat'].includes(reviewed.kind))
  ) {
    tell(
      ['review'],
      'must name a step that its author can revise: ask, supervise, handoff or chat, without "undo" and "does"',
    );
  }
  if (step.kind === 'call' && step.tries !== undefined) {
    tell(['tries'], 'does not apply to "call", which runs once');
  }
  if (step.kind !== 'ask') return;
  const count =
    (step.who?.reduce((sum, member) => sum + member.count, 0) ?? 1) *
    (typeof step.each === 'string' ? Infinity : (step.each?.length ?? 1));
  const isSynthesis = step.merge === 'synthesis';
  const namesCombiner = step.by !== undefined;
  if (isSynthesis !== namesCombiner) {
    tell(['by'], 'names the agent that combines the answers, and needs "merge: synthesis"');
  }
  if (step.merge !== undefined && step.each === undefined && count < 2) {
    tell(['merge'], 'needs several answers: add "each", or who: { count: 3, who: … }');
  }
  if ((step.quorum ?? 0) > count) {
    tell(['quorum'], `must be at most ${count}, the number of agents that are asked`);
  }
}

function checkAllowed(step: FlowStep, rules: readonly BindingRules[], tell: ReportMistake): void {
  if (step.kind === 'person' || step.kind === 'end' || step.kind === 'fail') return;
  const undo = step.kind === 'ask' ? (step.undo?.ask ?? '') : '';
  const ruling = findRuling(rules, [
    taskOfStep(step),
    undo,
    ...(step.does ?? []),
    ...listSought(step).map(({ who }) => who),
  ]);
  if (ruling?.kind === 'never') {
    tell([], `violates ${describeRuling(ruling)}. Remove the step, or have the rule changed`);
  }
}

function checkTimes({ on, loop, tell: teller }: Flow, tell: ReportMistake): void {
  if (on === undefined) {
    if (loop ?? teller) tell([loop ? 'loop' : 'tell'], 'needs "on:" beside it, like on: { every: 1h }');
    return;
  }
  if (!(on.cron ?? on.every ?? on.memory ?? on.queue ?? on.files)) {
    tell(['on'], 'needs one of cron, every, memory, queue, files');
  }
  try {
    if (new Cron(on.cron ?? '0 0 * * *', { timezone: on.timezone }).nextRun(new Date(0)) === null) {
      tell(['on', 'cron'], 'does not match any future time');
    }
  } catch (error) {
    tell(['on'], `must look like { cron: "0 3 * * MON", timezone: Europe/Berlin }: ${reasonOf(error)}`);
  }
}

/** Sorts steps by dependency. A step waits for its `after` and for every step whose output it reads. */
function putInOrder(
  read: readonly FlowStep[],
  others: readonly FlowStep[],
  tell: ReportMistake,
): Pick<Flow, 'steps' | 'earlier'> {
  const byName = new Map(others.map((step) => [step.name, step]));
  const earlier = new Map<string, Set<string>>();
  const steps: FlowStep[] = [];
  function visit(step: FlowStep, way: readonly string[]): void {
    const { name } = step;
    if (way.includes(name)) {
      tell(
        [name],
        `depends on itself: ${[...way.slice(way.indexOf(name)), name].join(' → ')}. Remove one of these dependencies`,
      );
    }
    if (earlier.has(name)) return;
    const before = new Set<string>();
    earlier.set(name, before);
    const named = step.kind === 'review' ? [step.review, ...step.after] : step.after;
    const used = listUsedNames(step).flatMap(([field, usedName]) => {
      const isOwnUndo = field === 'undo' && usedName === name;
      return byName.has(usedName) && !isOwnUndo ? [usedName] : [];
    });
    for (const other of [...new Set([...named, ...used])].flatMap(
      (earlierName) => byName.get(earlierName) ?? [],
    )) {
      visit(other, [...way, name]);
      for (const earlierName of [...earlier.get(other.name)!, other.name]) before.add(earlierName);
    }
    steps.push({ ...step, after: [...new Set(named.length > 0 ? named : used)] });
  }
  for (const step of read) visit(step, []);
  return { steps, earlier };
}
