/** A question of a skill that works for the person. */
import { h } from 'preact';
import { describeAnswers } from '../../../protocol/calls/typed-answer.ts';
import type { ChatQuestion, Dialogue } from '../../../server/web-api/browser/chat-types.ts';
import { checkable, div, labelled, para, small, tonedCard } from '../parts/tags.ts';
import { ActForm, textIn } from '../parts/widgets.ts';

interface QuestionProps {
  readonly question: ChatQuestion;
  /** An empty text declines. */
  onReply(text: string): Promise<unknown>;
}

/** The questions that the person has answered, each with the answer. */
export function drawReplies({ replies = [] }: Dialogue) {
  return replies.map(({ from, question, answer }) =>
    div(
      'reply',
      small(`${from} asked`),
      div('said', question),
      div('said answer', answer || 'You declined.'),
    ),
  );
}

export function QuestionCard({ question, onReply }: QuestionProps) {
  const { id, from, text, schema = {}, refusal } = question;
  const isYesOrNo = schema.type === 'boolean';
  const options: readonly unknown[] | undefined = Array.isArray(schema.enum) ? schema.enum : undefined;

  function onSend(pressed: string, fields: FormData) {
    const typed = pressed === 'send' ? textIn(fields, 'text') : undefined;
    return onReply(isYesOrNo ? pressed : (typed ?? ''));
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
