/** Reads and answers the questions that the durable runs below a call have stored, so that those need no process. */
import type { StoredQuestion } from '../../../protocol/queue/task-record.ts';
import type { UserQuestion } from '../../request/index.ts';
import { KeyedCall, type KeyedCallInit } from '../keyed/keyed-call.ts';

interface StoredQuestionsInit extends Omit<KeyedCallInit, 'id'> {
  onQuestion(question: UserQuestion): unknown;
}

/** Calls `onQuestion` for each question, until the call has ended or `signal` aborts. */
export async function followStoredQuestions(
  init: StoredQuestionsInit,
  id: string,
  listener: string,
  signal: AbortSignal,
): Promise<void> {
  const call = new KeyedCall({ ...init, id });
  const open = new Map<string, AbortController>();
  const failed = Promise.withResolvers<never>();
  call.attach();

  async function ask(question: StoredQuestion): Promise<void> {
    const withdrawn = new AbortController();
    open.set(question.id, withdrawn);

    const asked = { ...question, isStored: true, signal: withdrawn.signal };
    const answer = await init.onQuestion(asked);
    if (!withdrawn.signal.aborted) await call.answer(listener, question.id, JSON.stringify(answer), signal);
  }

  async function follow(): Promise<void> {
    for (;;) {
      const { questions = [], hasEnded } = await call.readQuestions(
        { listener, known: [...open.keys()] },
        signal,
      );
      if (hasEnded || signal.aborted) return;

      for (const [known, withdrawn] of open) {
        if (questions.some((question) => question.id === known)) continue;
        open.delete(known);
        withdrawn.abort();
      }
      for (const question of questions) if (!open.has(question.id)) ask(question).catch(failed.reject);
    }
  }

  const withdrawAll = () => {
    for (const withdrawn of open.values()) withdrawn.abort();
  };
  signal.addEventListener('abort', withdrawAll);
  await Promise.race([follow(), failed.promise]).finally(withdrawAll);
}
