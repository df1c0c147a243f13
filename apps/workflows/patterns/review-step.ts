/** The `review` step: other agents judge a step's output, and its author revises it until they accept it. */
import { oneLine } from '../../../protocol/models/fence.ts';
import type { FlowStep } from '../definition/flow-fields.ts';
import { fillIn } from '../definition/placeholders.ts';
import { giveTask, phraseTask } from '../running/give-task.ts';
import { allEnded, type StepRun, stepFailure } from '../running/run-context.ts';
import { bareStart } from './answer-forms.ts';
import { listSeats } from './ask-step.ts';

export async function runReviewStep(run: StepRun, step: FlowStep<'review'>) {
  const author = run.journal.find('step', step.review)?.author;
  if (author === undefined) throw stepFailure(`${step.review} gave nothing to review.`);
  const asked = run.journal.list('given', `${step.review}/`)[0]!.text;
  const { [step.review]: _, ...context } = phraseTask(run, '').given;
  const seats = listSeats(run, step.by);
  let work = run.scope.get(step.review);
  for (let round = 1; ; round++) {
    const given = { ...context, asked, work };
    const verdicts = await allEnded(
      seats.map((sought, at) =>
        giveTask(run, {
          ...sought,
          part: `review.${round}.${at}`,
          without: [author],
          text: `Review the work: is it what was asked? ${fillIn(step.for ?? '', run.scope)}`.trim(),
          given,
          answer: 'ACCEPT, or CHANGE: and what must change.',
          read: (output) =>
            /^(accept(ed)?|changes?)\b/i.test(bareStart(output)) ? bareStart(output) : undefined,
        }),
      ),
    );
    const changes = verdicts
      .filter(({ value }) => !/^accept/i.test(value))
      .map(({ value }) => value.replace(/^changes?[:\s]*/i, ''));
    if (changes.length < (step.until === 'majority' ? seats.length / 2 : 1)) return { output: work, author };
    if (round === step.rounds) {
      throw stepFailure(
        `${step.review} was not accepted in the last round (${round}): ${oneLine(changes.join('; '), 500)}`,
      );
    }
    ({ value: work } = await giveTask(run, {
      part: `revise.${round}`,
      who: author,
      text: 'Revise your work with these changes, and give all of it again.',
      given: { ...given, changes },
      read: (output) => output,
    }));
  }
}
