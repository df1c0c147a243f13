/** Puts the questions of nested agents to the person at the terminal, one at a time. */
import type { UserQuestion } from '../../client/define/index.ts';
import { describeAnswers, readAnswer } from '../../protocol/calls/index.ts';
import { askLine } from './confirm.ts';
import { note } from './screen.ts';

type OnQuestion = (question: UserQuestion) => Promise<unknown>;

/**
 * Returns `undefined` if nobody can answer.
 * @param given the answers of `--answer`, in turn
 */
export function openTerminalQuestions(given: readonly string[] = []): OnQuestion | undefined {
  if (given.length === 0 && !process.stdin.isTTY) return undefined;
  const left = [...given];
  let last: Promise<unknown> = Promise.resolve();

  async function ask({ from, text, schema, refusal, signal }: UserQuestion): Promise<unknown> {
    if (signal.aborted) return undefined;
    if (refusal !== undefined) note(refusal);

    const question = `${from} asks: ${text}${describeAnswers(schema)}`;
    if (left.length === 0 && process.stdin.isTTY) return readAnswer(await askLine(question, signal), schema);

    const line = left.shift();
    note(`${question} ${line ?? 'No --answer is left, so the question is declined.'}`);
    return readAnswer(line ?? '', schema);
  }

  return (question) => {
    last = last.then(() => ask(question));
    return last;
  };
}
