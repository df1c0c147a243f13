/** Dispatches a step to the implementation of its kind. */

import type { FlowStep } from '../definition/flow-fields.ts';
import { fillIn } from '../definition/placeholders.ts';
import { awaitPerson } from '../running/await-approval.ts';
import type { StepEnd } from '../running/flow-journal.ts';
import { markOfFacts, type StepRun, stepFailure } from '../running/run-context.ts';
import { runAskStep } from './ask-step.ts';
import { runCallStep } from './call-step.ts';
import { runChatStep } from './chat-step.ts';
import { runHandoffStep } from './handoff-step.ts';
import { runReviewStep } from './review-step.ts';
import { runSuperviseStep } from './supervise-step.ts';
import { runTeamStep } from './team-step.ts';

/** @throws AmpError AMP-2602 or AMP-2603 when the step fails. */
export async function performStep(run: StepRun, step: FlowStep): Promise<Omit<StepEnd, 'state'>> {
  switch (step.kind) {
    case 'ask':
      return runAskStep(run, step);
    case 'review':
      return runReviewStep(run, step);
    case 'supervise':
      return runSuperviseStep(run, step);
    case 'chat':
      return runChatStep(run, step);
    case 'handoff':
      return runHandoffStep(run, step);
    case 'team':
      return runTeamStep(run, step);
    case 'call':
      return runCallStep(run, step);
    case 'person':
      return runPersonStep(run, step);
    case 'end':
      return { output: fillIn(step.end, run.scope) };
    case 'fail':
      throw stepFailure(fillIn(step.fail, run.scope));
  }
}

async function runPersonStep(run: StepRun, { person, options, timeout }: FlowStep<'person'>) {
  // An approval that chooses none of the options is no answer: the question is put again.
  for (let count = 0; ; count++) {
    const asked = { id: markOfFacts(run.id, run.key, count), question: fillIn(person, run.scope), options };
    const { isApproved, text } = await awaitPerson(run, asked, timeout);
    if (!isApproved) throw stepFailure(`It was not approved${text && `: ${text}`}.`);
    if (options === undefined) return { output: 'approved', reason: text || undefined };
    if (options.includes(text)) return { output: text };
  }
}
