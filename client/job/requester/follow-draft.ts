/** Passes the lead's unfinished answer to the requester's `onText`, while the LLM writes it. */
import { readJobMessage } from '../../../protocol/job/messages.ts';
import type { Agent } from '../../connection/index.ts';
import type { Space } from '../../space/index.ts';
import type { AskInit } from './ask-types.ts';

/** Returns a function that stops. After a lost piece nothing more is shown until the draft starts again. */
export function followDraft(agent: Agent, space: Space, { onText, onTextReset }: AskInit): () => void {
  let length = 0;
  return agent.on('message', (message) => {
    const { draft } = readJobMessage(message);
    if (draft === undefined || message.space !== space.id) return;
    if (space.view().team?.bids.some((bid) => bid.agent === message.from) !== true) return;
    if (draft.offset === 0 && length > 0) onTextReset?.();
    else if (draft.offset !== length) return;
    length = draft.offset + draft.text.length;
    if (draft.text !== '') onText?.(draft.text);
  });
}
