/** Passes the lead's unfinished answer to the requester's `onText`, while the LLM writes it. */

import type { Agent } from '../../../../client/connection/index.ts';
import type { Space } from '../../../../client/space/index.ts';
import { type JobMessage, readJobMessage } from '../../../../protocol/job/messages.ts';
import type { AskInit } from './ask-types.ts';

/** Returns a function that stops. */
export function followDraft(
  agent: Agent,
  space: Space,
  receive: ReturnType<typeof createDraftReader>,
): () => void {
  return agent.on('message', (message) => {
    const { draft } = readJobMessage(message);
    if (draft === undefined || message.space !== space.id) return;
    if (space.view().team?.bids.some((bid) => bid.agent === message.from) === true) receive(draft);
  });
}

/** Joins the pieces of a draft. After a lost piece nothing more is shown until the draft starts again. */
export function createDraftReader({ onText, onTextReset }: Pick<AskInit, 'onText' | 'onTextReset'>) {
  let length = 0;
  return ({ offset, text }: NonNullable<JobMessage['draft']>): void => {
    if (offset === 0 && length > 0) onTextReset?.();
    else if (offset !== length) return;
    length = offset + text.length;
    if (text !== '') onText?.(text);
  };
}
