/** A detached job's runner is its requester, so it passes the draft on to the agent that started the job. */

import type { Agent } from '../../../client/connection/index.ts';
import { makeId } from '../../../client/internal.ts';
import { readJobMessage } from '../../../protocol/job/messages.ts';
import {
  type AskInit,
  createDraftReader,
  createDraftWriter,
  type DraftAddress,
  mailDraft,
} from '../job/index.ts';

type DraftListeners = Pick<AskInit, 'onText' | 'onTextReset'>;

/** Pass `draftTo` to `start`. The pieces are provisional: only the job's result is the answer. */
export function listenToDraft(agent: Agent, listeners: DraftListeners) {
  const draftTo: DraftAddress = { to: agent.did, task: makeId() };
  const receive = createDraftReader(listeners);
  const stop = agent.on('message', (message) => {
    const { draft } = readJobMessage(message);
    if (draft !== undefined && 'task' in message && message.task === draftTo.task) receive(draft);
  });
  return { draftTo, stop };
}

/** The options with which the runner asks. */
export function relayDraft(
  asker: Agent,
  { to, task }: DraftAddress,
  { signal, onProblem }: { readonly signal: AbortSignal; readonly onProblem: (problem: unknown) => void },
): DraftListeners {
  let text = '';
  const flush = createDraftWriter((piece) => mailDraft(asker, { to, task }, piece), {
    read: () => text,
    signal,
  });
  function show(next: string): void {
    text = next;
    flush().catch(onProblem);
  }
  return { onText: (piece) => show(text + piece), onTextReset: () => show('') };
}
