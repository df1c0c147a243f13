/** A question of a skill that works for the person. */

import { h } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';
import type { ChatQuestion, Dialogue } from '../../../server/web-api/browser/chat-types.ts';
import { drawField, useTyped } from '../agents/schema-fields.ts';
import { buildField, readField } from '../agents/schema-form.ts';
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

  const [typed, onType] = useTyped(id);
  const structure =
    (schema.type === 'object' || schema.type === 'array') && buildField(schema, typed, 'Your answer');
  const ref = useRef<HTMLElement>(null);
  useLayoutEffect(() => followFocus(ref.current!), []);

  async function onSend(pressed: string, fields: FormData) {
    if (isYesOrNo) return onReply(pressed);
    if (pressed !== 'send') return onReply('');
    return onReply(structure ? JSON.stringify(readField(structure)) : (textIn(fields, 'text') ?? ''));
  }

  const field =
    options
      ?.map(String)
      .map((value) => checkable(value, { type: 'radio', name: 'text', value, required: true })) ??
    labelled('Your answer', { name: 'text', required: true });
  const buttons = isYesOrNo ? { yes: 'Yes', no: 'No' } : { send: 'Answer', decline: 'Decline' };
  return div(
    { ref, class: 'question', role: 'group', tabIndex: -1, 'aria-label': `${from} asks` },
    tonedCard(
      'warning',
      `${from} asks`,
      para('said', text),
      refusal && small(refusal),
      h(
        ActForm,
        { buttons, draft: id, onSend },
        structure ? drawField(structure, onType) : !isYesOrNo && field,
      ),
    ),
  );
}

/** The focus goes from an answered question to the next. Until the same call asks again, its result holds the focus. */
function followFocus(question: HTMLElement): () => void {
  const call = question.closest<HTMLElement>('.call-result');
  // No button gets it, because a second Enter would then answer.
  const focus = (next: HTMLElement) =>
    (next.querySelector<HTMLElement>('input, textarea, select') ?? next).focus();
  if (call !== null && call === document.activeElement) focus(question);

  return () => {
    if (call === null || !question.contains(document.activeElement)) return;

    const all = [...document.querySelectorAll<HTMLElement>('.call-result .question')];
    const following = all[all.indexOf(question) + 1];
    queueMicrotask(() => {
      const next = call.querySelector<HTMLElement>('.question') ?? following;
      if (next?.isConnected) focus(next);
      else call.focus({ preventScroll: true });
    });
  };
}
