/** A question of a skill that works for the running turn. */
import { h } from 'preact';
import { describeAnswers } from '../../../protocol/calls/typed-answer.ts';
import type { ChatQuestion } from '../../../server/web-api/browser/chat-types.ts';
import { checkable, div, labelled, para, small, tonedCard } from '../parts/tags.ts';
import { ActForm, textIn } from '../parts/widgets.ts';
import { actInChat } from './chat-calls.ts';

export function QuestionCard({ chat, question }: { readonly chat: string; readonly question: ChatQuestion }) {
  const { id, from, text, schema = {}, refusal } = question;
  const isYesOrNo = schema.type === 'boolean';
  const options: readonly unknown[] | undefined = Array.isArray(schema.enum) ? schema.enum : undefined;

  function onSend(pressed: string, fields: FormData) {
    const typed = pressed === 'send' ? textIn(fields, 'text') : undefined;
    return actInChat({ act: 'reply', chat, question: id, text: isYesOrNo ? pressed : (typed ?? '') });
  }

  const field =
    options
      ?.map(String)
      .map((value) => checkable(value, { type: 'radio', name: 'text', value, required: true })) ??
    labelled(`Your answer${describeAnswers(schema)}`, { name: 'text', required: true });
  const buttons = isYesOrNo ? { yes: 'Yes', no: 'No' } : { send: 'Answer', decline: 'Decline' };
  return div(
    { role: 'group', 'aria-label': `${from} asks` },
    tonedCard(
      'warning',
      `${from} asks`,
      para('said', text),
      refusal && small(refusal),
      h(ActForm, { buttons, draft: id, onSend }, !isYesOrNo && field),
    ),
  );
}
