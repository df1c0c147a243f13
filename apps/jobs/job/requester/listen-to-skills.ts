/** Takes the events and questions of the skills that work for a job, and of their nested work. */
import type { Agent } from '../../../../client/connection/index.ts';
import { listen, QuestionHandler, RunWatcher } from '../../../../client/internal.ts';
import { toListenerId } from '../../../../protocol/calls/index.ts';
import type { TeamBrief } from '../../../../protocol/job/messages.ts';
import type { AskInit } from './ask-types.ts';

export function describeListener({ onEvent, onQuestion, mayApprove }: AskInit): TeamBrief['listener'] {
  if ((onEvent ?? onQuestion) === undefined) return undefined;

  const takesQuestions = onQuestion !== undefined;
  return {
    takesEvents: onEvent !== undefined,
    takesQuestions,
    takesApprovals: takesQuestions && mayApprove === true,
  };
}

/** Returns the function that stops, and that withdraws the open questions. */
export function listenToSkills(agent: Agent, init: AskInit, space: string): () => void {
  const { onEvent, onQuestion, onProblem } = init;
  if (describeListener(init) === undefined) return () => undefined;

  const runs =
    onEvent &&
    new RunWatcher((event) => void (async () => onEvent(event))().catch((error) => onProblem?.(error)));
  const questions = onQuestion && new QuestionHandler(onQuestion);
  const stop = listen(agent, toListenerId(space), async (note, signal) => {
    const { report, question } = note;
    if (report) runs?.take(report);
    return question && questions ? questions.take(question, note, signal) : { state: 'open' };
  });

  return () => {
    stop();
    questions?.close();
    runs?.close();
  };
}
