/** The questions that skills put to a person, during a turn of the chat or a call from a form. */
import type { UserQuestion } from '../../client/define/index.ts';
import { readAnswer } from '../../protocol/calls/index.ts';
import { AmpError } from '../../protocol/errors.ts';
import type { ChatQuestion, ChatReply, Dialogue } from './browser/chat-types.ts';

export interface OpenQuestions {
  onQuestion(question: UserQuestion): Promise<unknown>;
  /** An empty text declines. @throws AmpError AMP-2503 if the question is no longer open */
  reply(id: string, text: string): void;
}

export function openQuestions(onChange: (dialogue: Dialogue) => void): OpenQuestions {
  const open = new Map<string, { readonly shown: ChatQuestion; resolve(answer: unknown): void }>();
  let replies: readonly ChatReply[] | undefined;
  const show = () => onChange({ questions: [...open.values()].map(({ shown }) => shown), replies });

  async function onQuestion({ id, from, text, schema, refusal, signal }: UserQuestion): Promise<unknown> {
    const { promise, resolve } = Promise.withResolvers<unknown>();
    const own = { shown: { id, from, text, schema, refusal }, resolve };
    signal.addEventListener('abort', () => resolve(undefined), { once: true });
    open.set(id, own);
    show();

    const answer = await promise;
    if (open.get(id) === own) open.delete(id);
    show();
    return answer;
  }

  function reply(id: string, text: string): void {
    const openQuestion = open.get(id);
    if (openQuestion === undefined) throw questionClosed();

    const { from, text: question, schema } = openQuestion.shown;
    replies = [...(replies ?? []), { from, question, answer: text.trim() }];
    openQuestion.resolve(readAnswer(text.trim(), schema));
  }

  return { onQuestion, reply };
}

export const questionClosed = () => new AmpError('AMP-2503', 'Nobody waits for this answer any longer.');
