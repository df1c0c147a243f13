/** For the inbox: the person's running calls from any form or tab, and the chats in which a skill asks something. */
import { h } from 'preact';
import type { ShownNow } from '../../../server/web-api/browser/api-types.ts';
import { card, pageLink, para, tonedCard } from '../parts/tags.ts';
import { useLasting } from '../parts/use-lasting.ts';
import { CallResult } from './call-result.ts';

export function OpenCalls({ now }: { readonly now: ShownNow }) {
  // The inbox shows the approvals itself.
  const withoutApprovals = { ...now, approvals: [] };
  const calls = useLasting(now.calls).map(({ item: { id, skill, environment } }) =>
    card(
      `Your call of ${skill}`,
      h(CallResult, { key: id, now: withoutApprovals, id, environment, label: `Call of ${skill}` }),
    ),
  );

  const chats = now.questions.flatMap(({ text, chat }) =>
    chat === undefined
      ? []
      : tonedCard(
          'warning',
          'A skill asks in a chat',
          para('said', text),
          pageLink(`chat/${chat}`, 'Answer in the chat'),
        ),
  );
  return [calls, chats];
}
