/** The open questions of a running turn's skills, until the person has answered them. */
import type { UserQuestion } from '../../../client/define/index.ts';
import { readAnswer } from '../../../protocol/calls/index.ts';
import { AmpError } from '../../../protocol/errors.ts';
import type { ChatQuestion } from '../browser/chat-types.ts';

export interface TurnQuestions {
  onQuestion(question: UserQuestion): Promise<unknown>;
  /** An empty text declines. @throws AmpError AMP-2503 if the question is no longer open */
  reply(id: string, text: string): void;
}

export function openTurnQuestions(onChange: (open: readonly ChatQuestion[]) => void): TurnQuestions {
  const open = new Map<string, { readonly shown: ChatQuestion; resolve(answer: unknown): void }>();
  const showOpen = () => onChange([...open.values()].map(({ shown }) => shown));

  async function onQuestion({ id, from, text, schema, refusal, signal }: UserQuestion): Promise<unknown> {
    const { promise, resolve } = Promise.withResolvers<unknown>();
    const own = { shown: { id, from, text, schema, refusal }, resolve };
    signal.addEventListener('abort', () => resolve(undefined), { once: true });
    open.set(id, own);
    showOpen();

    const answer = await promise;
    if (open.get(id) === own) open.delete(id);
    showOpen();
    return answer;
  }

  function reply(id: string, text: string): void {
    const one = open.get(id);
    if (one === undefined) throw questionClosed();
    one.resolve(readAnswer(text.trim(), one.shown.schema));
  }

  return { onQuestion, reply };
}

export const questionClosed = () => new AmpError('AMP-2503', 'Nobody waits for this answer any longer.');
