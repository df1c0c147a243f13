/** Runs a workflow's steps in dependency order. After a failure, it undoes finished steps in reverse order. */

import { findApprovalGates, isRefusedBy } from './definition/approval-gates.ts';
import type { Flow, FlowStep } from './definition/flow-fields.ts';
import { conditionHolds, fillIn, outputText } from './definition/placeholders.ts';
import { hasEffect, isStrictStep, undoOfStep } from './definition/step-references.ts';
import { type FlowOutcome, scopeOfStep } from './flow-report.ts';
import { performStep } from './patterns/perform-step.ts';
import type { StepEnd } from './running/flow-journal.ts';
import { giveTask, phraseTask } from './running/give-task.ts';
import { type FlowRun, reasonOfStep, type StepRun, stepFailure } from './running/run-context.ts';

const undoTries = 3;
/**
 * Time limit of an undo. It includes waiting for the original agent to return, since no other may be able to undo its
 * work.
 */
const undoMs = 600_000;

export async function runSteps(run: FlowRun, flow: Flow): Promise<FlowOutcome> {
  const { journal, cancelled } = run;
  const gates = findApprovalGates(flow);
  const halting = new AbortController();
  const signal = AbortSignal.any([run.lost, halting.signal]);

  function halt(end: FlowOutcome['end'], reason: string): void {
    if (!run.lost.aborted && journal.find('halted', '') === undefined) {
      journal.add('halted', '', { end, reason });
    }
    halting.abort(stepFailure('was stopped with the flow.'));
  }

  async function perform(step: FlowStep): Promise<StepEnd> {
    // A step with tasks assigned before a crash must still run, so that those tasks are awaited or cancelled.
    const isBegun = journal.list('given', `${step.name}/`).length > 0;
    if (signal.aborted && !isBegun) return { state: 'stopped' };
    const unapproved = [...gates.get(step.name)!.required].find((name) => {
      const { state, output } = journal.find('step', name)!;
      return state !== 'done' || isRefusedBy(output, name, step.name, flow);
    });
    if (unapproved !== undefined && !isBegun) {
      return { state: 'skipped', reason: `It was not approved in the step ${unapproved}.` };
    }
    const own = runOfStep(run, flow, step, signal);
    try {
      const isCutOff =
        step.after.length > 0 && step.after.every((name) => journal.find('step', name)!.state === 'skipped');
      if (isCutOff || step.if?.some((condition) => !conditionHolds(condition, own.scope))) {
        return { state: 'skipped' };
      }
      return { state: 'done', ...(await performStep(own, step)) };
    } catch (error) {
      const reason = reasonOfStep(error);
      return signal.aborted && !own.hasEffect ? { state: 'stopped' } : { state: 'failed', reason };
    }
  }

  const ends = new Map<string, Promise<void>>();
  async function runInTurn(step: FlowStep): Promise<void> {
    if (journal.find('step', step.name) !== undefined) return;
    await Promise.all([...flow.earlier.get(step.name)!].map((name) => ends.get(name)));
    const { state, output, reason } = journal.add('step', step.name, await perform(step));
    if (state === 'failed' && step.optional !== true) halt('failed', `${step.name}: ${reason}`);
    if (state === 'done' && step.kind === 'end') halt('complete', outputText(output));
  }

  const cancel = () => halt('cancelled', 'It was cancelled.');
  if (cancelled.aborted || journal.find('halted', '') !== undefined) cancel();
  cancelled.addEventListener('abort', cancel);
  for (const step of flow.steps) ends.set(step.name, runInTurn(step));
  await Promise.all(ends.values()).finally(() => cancelled.removeEventListener('abort', cancel));
  const outcome = await conclude(run, flow);
  await journal.kept();
  const answers = journal.list('answered');
  const unread = run.files
    .filter(({ sha256 }) => answers.length > 0 && answers.every((answer) => answer.unread?.includes(sha256)))
    .map(({ name }) => name);
  if (unread.length === 0) return outcome;
  return { ...outcome, unread, reason: `${outcome.reason ?? ''} No agent read ${unread.join(', ')}.`.trim() };
}

function runOfStep(run: FlowRun, flow: Flow, step: FlowStep, signal: AbortSignal): StepRun {
  const scope = scopeOfStep(flow, run.journal, step.name);
  const seen = step.with ?? [...scope.keys()];
  const made = run.journal
    .list('answered')
    .flatMap(({ key, files }) => (files.length > 0 && seen.includes(key.split('/')[0]!) ? files : []));
  const files = [
    ...new Map([...run.files, ...made].map((file) => [`${file.sha256} ${file.name}`, file])).values(),
  ];
  // A review's output is passed on only once, under the name of the step that it reviewed.
  const reviews = flow.steps.filter(({ kind }) => kind === 'review').map(({ name }) => name);
  return {
    ...run,
    key: step.name,
    terms: step,
    hasEffect: hasEffect(step),
    isStrict: isStrictStep(flow, step),
    undo: undoOfStep(step),
    scope,
    files,
    signal,
    withheld: reviews,
  };
}

async function conclude(run: FlowRun, flow: Flow): Promise<FlowOutcome> {
  const { journal } = run;
  const halted = journal.find('halted', '');
  if (halted?.end === 'complete') return { end: 'complete', output: halted.reason };
  if (halted === undefined) {
    const last = flow.steps
      .map(({ name }) => journal.find('step', name)!)
      .findLast(({ state }) => state === 'done');
    try {
      return {
        end: 'complete',
        output: flow.result === undefined ? last?.output : fillIn(flow.result, scopeOfStep(flow, journal)),
      };
    } catch (error) {
      return { end: 'complete', output: last?.output, reason: `result: ${reasonOfStep(error)}` };
    }
  }
  for (const { key } of journal.list('step').toReversed()) {
    const step = flow.steps.find(({ name }) => name === key)!;
    await undoStep(runOfStep(run, flow, step, run.lost), step);
  }
  const stuck = journal
    .list('undone')
    .flatMap(({ key, problem }) => (problem === undefined ? [] : [`${key} is NOT undone: ${problem}`]));
  return { end: halted.end, reason: [halted.reason, ...stuck].join(' ') };
}

/**
 * Undoes each task that finished or has an unknown outcome, using the agent and skill that ran it. `done` is the journal
 * that recorded the step.
 */
export async function undoStep(run: StepRun, step: FlowStep, done = run.journal): Promise<void> {
  const { journal } = run;
  if (step.kind !== 'ask' || step.undo === undefined || journal.find('undone', run.key) !== undefined) return;
  const mayHaveActed = (key: string) => !['failed', 'declined'].includes(done.find('failed', key)?.how ?? '');
  const actions = done.list('given', `${run.key}/do.`).filter(({ key }) => mayHaveActed(key));
  let problem: string | undefined;
  for (const [at, { key, to, skill, item, allowed }] of [...actions.entries()].reverse()) {
    const scope = new Map(run.scope).set(step.name, done.find('answered', key)?.output ?? null);
    if (item !== undefined) scope.set('item', item);
    const terms = {
      tries: undoTries,
      timeout: step.timeout ?? undoMs,
      with: step.with && [...step.with, step.name],
    };
    const own = {
      ...run,
      key: `${run.key}/undo`,
      scope,
      terms,
      isBeyondBudget: true,
      undo: undefined,
      allowed: run.undo && allowed,
    };
    try {
      await giveTask(own, {
        ...phraseTask(own, step.undo.ask),
        part: `${at}`,
        who: fillIn(step.undo.who ?? to, scope),
        skill: step.undo.who === undefined ? skill : undefined,
        read: (output) => output,
      });
    } catch (error) {
      problem = reasonOfStep(error);
    }
  }
  if (actions.length > 0) journal.add('undone', run.key, { problem });
}
