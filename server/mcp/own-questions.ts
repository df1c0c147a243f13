/** Recognises an assistant's own questions. A detached job asks under a key of its own, so the sender does not show it. */
import type { DeliveredOf } from '../../client/connection/index.ts';
import { detachedMark } from '../../protocol/own-marks.ts';
import { type AssistantJob, shortenQuestion } from './asked-jobs.ts';

/** The returned function must see every broadcast, because only a job's first request names the job. */
export function watchOwnQuestions(listRunning: () => readonly AssistantJob[]) {
  const jobsByRequester = new Map<string, string>();

  return (message: DeliveredOf<'broadcast'> | DeliveredOf<'cfp'>): boolean => {
    const running = listRunning();
    for (const [requester, job] of jobsByRequester) {
      if (!running.some(({ id }) => id === job)) jobsByRequester.delete(requester);
    }

    const marked = message.ext?.[detachedMark];
    if (message.type === 'broadcast' && marked !== undefined) {
      // A fallback is a new job, whose request can arrive before its id does.
      const own = running.find(
        ({ id, job = id, question }) => job === marked || question === shortenQuestion(message.query),
      );
      if (own !== undefined) jobsByRequester.set(message.from, own.id);
    }
    return jobsByRequester.has(message.from);
  };
}
