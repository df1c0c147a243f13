/** One question with its answer: the team's steps, the text, the sources, and what the user can do with it. */

import { type ComponentChildren, h } from 'preact';
import { useRef, useState } from 'preact/hooks';
import { listCitations, withdrawnNotice } from '../../../apps/documents/client/index.ts';
import type { Evidence } from '../../../protocol/job/messages.ts';
import { describePartial } from '../../../protocol/job/verdict.ts';
import type { ShownNow } from '../../../server/web-api/browser/api-types.ts';
import type { ChatAnswer, ChatTurn } from '../../../server/web-api/browser/chat-types.ts';
import type { ChatAct } from '../../../server/web-api/chat/chats.ts';
import { describeTimes } from '../explore/scope-pickers.ts';
import { ApprovalCard, drawInboxItem } from '../inbox-view.ts';
import { FileList } from '../parts/agent-files.ts';
import { counted, durationText, momentText, shortly } from '../parts/format.ts';
import { CopyButton, type IconName, icon, iconButton, labelledButton } from '../parts/icons.ts';
import { Prose } from '../parts/markdown.ts';
import {
  button,
  div,
  failure,
  labelled,
  li,
  para,
  small,
  span,
  strong,
  type Tone,
  tag,
  ul,
} from '../parts/tags.ts';
import { ActForm, Dialog, textIn, useFirst } from '../parts/widgets.ts';
import { actInChat } from './chat-calls.ts';
import { drawHow } from './how-picture.ts';
import { drawReplies, QuestionCard } from './question-card.ts';
import { nameSource } from './source-panel.ts';
import { toHtml } from './to-html.ts';

interface TurnProps {
  readonly now: ShownNow;
  readonly chat: string;
  /** The oldest first. */
  readonly versions: readonly ChatTurn[];
  readonly isLast: boolean;
  /** `claim` is the part of the answer that cites the source. */
  onOpen(source: Evidence, claim: string, label?: string): void;
}

const notice = (tone: Tone, name: IconName, ...children: ComponentChildren[]) =>
  div(`notice ${tone}`, icon(name), div('', ...children));

const relations = {
  newer: 'may be out of date. A later file is on the same subject',
  corrected: 'is a correction of this document',
  correction: 'has a correction that this answer does not use',
};

function focusForm(box: HTMLElement | null): void {
  // The element is not yet in the document.
  queueMicrotask(() => box?.querySelector<HTMLElement>('textarea, button')?.focus());
  queueMicrotask(() => box?.scrollIntoView({ block: 'nearest' }));
}

export function TurnView({ now, chat, versions, isLast, onOpen }: TurnProps) {
  const [shownAt, setShownAt] = useState(versions.length - 1);
  const [form, setForm] = useState<'edit' | 'correct' | 'gap' | 'how'>();
  const [error, setError] = useState<string>();
  const article = useRef<HTMLElement>(null);
  const turn = versions[shownAt]!;
  const { id, question, files, folders, state, answer, draft, withdrawn, space, note, build } = turn;
  const isRunning = state === 'running';
  const scope = turn.askOptions ?? {};
  const mayRedo = versions.at(-1)!.state !== 'running';
  const act = (wanted: ChatAct) =>
    void actInChat(wanted).then(
      () => setError(undefined),
      ({ message }: Error) => setError(message),
    );
  /** Later answers rest on an earlier one, so it stays, and its question is asked again at the end. */
  const redo = (text: string): ChatAct => ({
    ...turn.askOptions,
    act: 'ask',
    chat,
    question: text,
    isRevision: isLast,
    folders: folders && [...folders],
    files: files.map(({ mediaType: _, ...file }) => file),
  });
  const rate = (rating: 'good' | 'bad', words: string) =>
    iconButton(rating, words, () => act({ act: 'rate', chat, turn: id, rating }), {
      'aria-pressed': turn.rating === rating,
    });

  function drawForm(send: string, toAct: (text: string) => ChatAct, ...children: ComponentChildren[]) {
    async function onSend(pressed: string, fields: FormData): Promise<void> {
      if (pressed === 'send') await actInChat(toAct(textIn(fields, 'text') ?? ''));
      setForm(undefined);
    }
    return div(
      { class: 'inline-form', key: form, ref: focusForm },
      h(ActForm, { buttons: { send, cancel: 'Cancel' }, onSend }, ...children),
    );
  }

  return tag('article')(
    {
      class: build ? 'turn build' : 'turn',
      ref: article,
      'aria-label': shortly(question, 80),
      'aria-busy': isRunning,
    },
    form === 'edit'
      ? drawForm(
          'Ask again',
          redo,
          labelled('Edit your question', { name: 'text', rows: 3, required: true, defaultValue: question }),
        )
      : div(
          'asked',
          div({ class: 'bubble said', dir: 'auto' }, question),
          div(
            'chips',
            div(
              'on-hover',
              h(CopyButton, { text: question, words: 'Copy the question' }),
              mayRedo &&
                iconButton('pencil', isLast ? 'Edit the question' : 'Edit and ask again', () =>
                  setForm('edit'),
                ),
            ),
            small(momentText(turn.at)),
            folders && span('chip', icon('folder'), span('cut', `Only ${folders.join(', ')}`)),
            (scope.since ?? scope.until) && span('chip', icon('clock'), span('cut', describeTimes(scope))),
            scope.on && span('chip', icon('machine'), span('cut', scope.on)),
            files.map(({ name }) => span('chip', icon('file'), span('cut', name))),
          ),
        ),
    drawSteps(turn),
    isRunning &&
      withdrawn &&
      tag('details')(
        { class: 'withdrawn', open: !draft },
        tag('summary')('', 'This draft is being replaced'),
        tag('del')('said', withdrawn),
      ),
    draft &&
      div(isRunning ? 'writing' : '', h(Prose, { text: draft, cite: (number) => span('cite', number) })),
    isRunning &&
      space !== undefined && [
        now.approvals
          .filter((approval) => (approval.work ?? approval.space) === space)
          .map((approval) =>
            h(ApprovalCard, {
              key: approval.id,
              approval,
              nameOf: (did) => (did === now.me.did ? 'you' : 'an agent'),
            }),
          ),
        now.inbox.filter((item) => item.space === space).map(drawInboxItem),
      ],
    drawReplies(turn),
    turn.questions?.map((chatQuestion) =>
      h(QuestionCard, {
        key: chatQuestion.id,
        question: chatQuestion,
        onReply: (text) => actInChat({ act: 'reply', chat, question: chatQuestion.id, text }),
      }),
    ),
    answer &&
      h(AnswerView, {
        answer,
        onOpen,
        onGap: turn.isPrivate || turn.receipt ? undefined : () => setForm('gap'),
      }),
    isLast &&
      build?.step === 'plan' &&
      state === 'done' &&
      div(
        'row',
        button('Start the build', () => act({ act: 'ask', chat, question: 'Yes' })),
      ),
    state === 'stopped' &&
      notice(
        'plain',
        'stop',
        draft
          ? 'Stopped. This text is unfinished, and was not checked against its sources.'
          : `Stopped.${build && build.step !== 'plan' ? ' Agents with a workspace continue the build. Send /build to resume it here.' : ''}`,
      ),
    state === 'failed' && div({ role: 'alert' }, notice('fault', 'warning', turn.error)),
    state === 'erased' &&
      notice(
        'plain',
        'lock',
        'This answer came from a private folder, and has been erased. That happens when the folder or its audience changes.',
      ),
    turn.receipt &&
      div(
        { role: 'status' },
        notice(
          'good',
          'check',
          turn.receipt,
          note?.correction && tag('blockquote')({ class: 'said', dir: 'auto' }, note.correction),
          note &&
            div(
              'row',
              note.correction && button('Edit', () => setForm('correct'), 'slight'),
              button('Withdraw', () => act({ act: 'withdraw', note: note.id }), 'slight'),
            ),
        ),
      ),
    !isRunning &&
      div(
        'actions',
        versions.length > 1 && [
          iconButton('left', 'Earlier version', () => setShownAt(shownAt - 1), { disabled: shownAt === 0 }),
          small(`${shownAt + 1}/${versions.length}`),
          iconButton('right', 'Later version', () => setShownAt(shownAt + 1), {
            disabled: shownAt === versions.length - 1,
          }),
        ],
        (answer ?? draft) &&
          h(CopyButton, {
            text: answer?.text ?? draft!,
            html: () => toHtml(article.current!),
            words: 'Copy the answer',
          }),
        answer && !build && [rate('good', 'Good answer'), rate('bad', 'Bad answer')],
        mayRedo &&
          build?.step !== 'start' &&
          (answer ? iconButton : labelledButton)('again', isLast ? 'Regenerate' : 'Ask again', () =>
            act(redo(question)),
          ),
        answer &&
          !build && [
            labelledButton('pencil', 'Correct this', () => setForm('correct')),
            labelledButton('logo', 'How was this answered?', () => setForm('how')),
          ],
        turn.isPrivate &&
          span({ class: 'chip', title: 'This answer uses a private folder.' }, icon('lock'), 'Private'),
      ),
    failure(error),
    form === 'correct' &&
      drawForm(
        'Save the correction',
        (text) => ({ act: 'correct', chat, turn: id, text }),
        labelled('What is the right answer, and how do you know?', {
          name: 'text',
          rows: 2,
          required: true,
          maxLength: 2_000,
          defaultValue: note?.correction,
        }),
        para(
          '',
          small(
            'Colleagues who can open these sources will see your name, this question and your correction. The document does not change.',
          ),
        ),
      ),
    form === 'gap' &&
      drawForm(
        'Send',
        () => ({ act: 'publish-gap', chat, turn: id }),
        para(
          '',
          'The owners of the shared folders and their readers will see this question, with your name.',
        ),
      ),
    form === 'how' &&
      h(
        Dialog,
        { title: 'How was this answered?', onClose: () => setForm(undefined) },
        drawHow(turn, answer!),
      ),
  );
}

function drawSteps({ steps, state, draft, durationMs = 0 }: ChatTurn) {
  const isRunning = state === 'running';
  const doing = draft ? 'Writing' : (steps.at(-1) ?? 'Starting');
  const summary = isRunning
    ? span({ class: 'cut shimmer', role: 'status' }, `${doing}…`)
    : span('', `${counted(steps.length, 'step')} in ${durationText(durationMs)}`);
  return (
    (isRunning || steps.length > 0) &&
    tag('details')(
      'steps',
      tag('summary')('', icon('logo'), summary, icon('right')),
      tag('ol')(
        '',
        steps.map((step) => li('', step)),
      ),
    )
  );
}

function AnswerView({
  answer,
  onOpen,
  onGap,
}: Pick<TurnProps, 'onOpen'> & { readonly answer: ChatAnswer; readonly onGap: (() => void) | undefined }) {
  const { body, sources, outcome, open, notes, files, needsInput, related = [] } = answer;
  const [shown, more] = useFirst(sources, 6);
  function show(number: number): void {
    const sentences = [...new Intl.Segmenter(undefined, { granularity: 'sentence' }).segment(body)].map(
      ({ segment }) => segment,
    );
    onOpen(
      sources[number - 1]!,
      sentences.filter((sentence) => listCitations(sentence).includes(number)).join(' ') || body,
      answer.label?.join(),
    );
  }
  function cite(number: number) {
    const source = sources[number - 1];
    if (source === undefined) return `[${number}]`;
    const label = `Source ${number}: ${nameSource(source).title}`;
    return tag('button')(
      {
        class: 'cite',
        'aria-label': label,
        title: `${label}\n${shortly(source.text, 300)}`,
        onClick: () => show(number),
      },
      number,
    );
  }
  function findAction(paragraph: string) {
    const at = sources.findIndex(({ by, place }) => `${paragraph}.`.startsWith(`Source: ${by}: ${place}.`));
    return at < 0 ? undefined : () => show(at + 1);
  }
  const cards = shown.map((source, at) => {
    const { title, where, isCorrection } = nameSource(source);
    return li(
      '',
      tag('button')(
        { class: isCorrection ? 'source correction' : 'source', onClick: () => show(at + 1) },
        span('cite', at + 1),
        strong(title),
        small(where),
      ),
    );
  });
  const isIncomplete = outcome === 'partial' || outcome === 'failed';
  return [
    h(Prose, { text: body, files, cite, findAction }),
    needsInput && notice('busy', 'inbox', 'Please reply, so that the work can go on.'),
    isIncomplete &&
      !needsInput &&
      notice(
        'warning',
        'warning',
        strong(outcome === 'failed' ? 'An agent or its LLM failed' : describePartial(answer)),
        ul(
          '',
          open.map((line) => li('', line)),
        ),
      ),
    outcome === 'not-found' &&
      notice(
        'warning',
        'search',
        strong('No shared document answers this. '),
        onGap && button('Tell the owners', onGap, 'slight'),
      ),
    sources.some(({ notices }) => notices?.includes(withdrawnNotice)) &&
      notice('warning', 'warning', withdrawnNotice),
    related.map(({ source, number, relation }) =>
      notice(
        relation === 'corrected' ? 'plain' : 'warning',
        relation === 'corrected' ? 'file' : 'warning',
        `Source ${number} ${relations[relation]}: `,
        button(nameSource(source).title, () => onOpen(source, body), 'slight'),
        relation === 'correction' && tag('blockquote')({ class: 'said', dir: 'auto' }, source.text),
      ),
    ),
    files.length > 0 && div('card', h(FileList, { files })),
    cards.length > 0 && ul({ class: 'sources', 'aria-label': 'Sources' }, cards),
    more,
    notes.length > 0 && div('notes', h(Prose, { text: notes.join('\n\n') })),
  ];
}
