/** The effects with which a requester answers a result. */
import type { Did } from '../brand.ts';
import type { Content } from '../contract-net/bodies.ts';
import type { Item } from './asker-state.ts';
import type { AskerEffect } from './asker-types.ts';

type SendReview = AskerEffect & { type: 'send-review' };

/** Announces that the item's result is accepted. */
export function sendReview({ task, accepted }: Item, to: readonly Did[]): SendReview {
  return { type: 'send-review', to, body: { of: task, fencing: accepted!.fencing, verdict: 'accept' } };
}

/** Asks for a change, which `content` may describe. */
export function sendReturn(
  { task, fencing }: Item,
  to: readonly Did[],
  content: Content | undefined,
): SendReview {
  return {
    type: 'send-review',
    to,
    body: { of: task, fencing, verdict: 'change', ...(content !== undefined && { content }) },
  };
}
