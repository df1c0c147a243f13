/** Sends a growing text as `draft` messages. */

import type { Agent } from '../../../client/connection/index.ts';
import { type JobMessage, jobMessage } from '../../../protocol/job/messages.ts';

/** A draft is of no use once the answer exists, so its pieces are not stored for long. */
const pieceTtlMs = 30_000;

export interface DraftAddress {
  readonly to: string;
  readonly task: string;
  readonly space?: string;
}

/**
 * Returns a function to call whenever the result of `read` has changed. It sends the change at once, or together with
 * the next ones while an earlier message is under way.
 */
export function createDraftWriter(
  send: (content: JobMessage) => Promise<unknown>,
  { read, signal }: { readonly read: () => string; readonly signal: AbortSignal },
): () => Promise<void> {
  let sent = '';
  let isSending = false;
  return async () => {
    if (isSending) return;
    isSending = true;
    try {
      for (let now = read(); now !== sent && !signal.aborted; now = read()) {
        const offset = now.startsWith(sent) ? sent.length : 0;
        sent = now;
        await send({ draft: { offset, text: now.slice(offset) } });
      }
    } finally {
      isSending = false;
    }
  };
}

/** Mails one piece of a draft. */
export function mailDraft(agent: Agent, { task, ...address }: DraftAddress, content: JobMessage) {
  return agent.send({ ...jobMessage(task, content), ...address, ttlMs: pieceTtlMs });
}
