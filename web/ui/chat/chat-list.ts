/** The user's conversations in the sidebar, to search, pin, rename and delete. */
import { h } from 'preact';
import { useState } from 'preact/hooks';
import type { ChatHead } from '../../../server/web-api/browser/chat-types.ts';
import { iconButton } from '../parts/icons.ts';
import { useNode } from '../parts/node-data.ts';
import { div, labelled, li, para, small, span, tag, ul } from '../parts/tags.ts';
import { ActForm, Dialog, textIn, useFirst } from '../parts/widgets.ts';
import { actInChat } from './chat-calls.ts';

const dayMs = 86_400_000;

export function ChatList({ current }: { readonly current: string | undefined }) {
  const [sought, setSought] = useState('');
  const { value: all = [] } = useNode<readonly ChatHead[]>('page/chats');
  // A search reads every conversation, so it is not repeated often.
  const { value: found } = useNode<readonly ChatHead[]>(
    sought === '' ? undefined : `page/chats?q=${encodeURIComponent(sought)}`,
    { pace: 'slow' },
  );
  const [shown, more] = useFirst(sought === '' ? all : (found ?? []), 100);
  const [dialog, setDialog] = useState<{ act: 'rename' | 'delete'; head: ChatHead }>();
  const [warning, setWarning] = useState<string>();
  const onInput = ({ currentTarget }: { currentTarget: HTMLInputElement }) =>
    setSought(currentTarget.value.trim().toWellFormed());

  async function onSend(pressed: string, fields: FormData): Promise<void> {
    const chat = dialog!.head.id;
    if (pressed === 'rename') await actInChat({ act: 'rename', chat, title: textIn(fields, 'title') ?? '' });
    if (pressed === 'delete' && chat === current) location.assign('#/chat');
    if (pressed === 'delete') setWarning((await actInChat({ act: 'delete', chat })).warning);
    setDialog(undefined);
  }

  const pin = ({ id, isPinned }: ChatHead) =>
    void actInChat({ act: 'pin', chat: id, isPinned: !isPinned }).catch(({ message }: Error) =>
      setWarning(message),
    );
  const drawHead = (head: ChatHead) =>
    li(
      { key: head.id, class: head.id === current ? 'current' : '' },
      tag('a')(
        {
          href: `#/chat/${head.id}`,
          class: 'cut',
          title: head.title,
          'aria-current': head.id === current && 'page',
        },
        head.title,
      ),
      head.isRunning && span({ class: 'pulse', title: 'Answering' }),
      iconButton('pin', `Pin “${head.title}”`, () => pin(head), {
        title: head.isPinned ? 'Unpin' : 'Pin',
        'aria-pressed': head.isPinned === true,
      }),
      iconButton('pencil', `Rename “${head.title}”`, () => setDialog({ act: 'rename', head }), {
        title: 'Rename',
      }),
      iconButton('trash', `Delete “${head.title}”`, () => setDialog({ act: 'delete', head }), {
        title: 'Delete',
      }),
    );
  return tag('section')(
    { class: 'history', 'aria-label': 'Conversations' },
    (all.length > 0 || sought !== '') &&
      tag('input')({ placeholder: 'Search chats', 'aria-label': 'Search chats', onInput }),
    warning && para({ class: 'notice warning', role: 'alert' }, warning),
    div(
      'groups',
      [...Map.groupBy(shown, ({ at, isPinned }) => (isPinned ? 'Pinned' : nameDay(at)))].map(
        ([day, heads]) => [div('day', day), ul('', heads.map(drawHead))],
      ),
      found?.length === 0 && div('day', small('No conversation has these words.')),
      more,
    ),
    dialog &&
      h(
        Dialog,
        {
          title: dialog.act === 'rename' ? 'Rename the conversation' : 'Delete the conversation?',
          onClose: () => setDialog(undefined),
        },
        h(
          ActForm,
          {
            buttons: { [dialog.act]: dialog.act === 'rename' ? 'Rename' : 'Delete', cancel: 'Cancel' },
            onSend,
          },
          dialog.act === 'rename'
            ? labelled('Title', {
                name: 'title',
                defaultValue: dialog.head.title,
                required: true,
                maxLength: 200,
                autofocus: true,
              })
            : para(
                '',
                `“${dialog.head.title}” and its answers are erased on every machine. Attached files, and excerpts in the knowledge graph, remain. You cannot undo this.`,
              ),
        ),
      ),
  );
}

function nameDay(atMs: number): string {
  const days = Math.ceil((new Date().setHours(0, 0, 0, 0) - atMs) / dayMs);
  if (days <= 7) return ['Today', 'Yesterday'][Math.max(0, days)] ?? 'Previous 7 days';
  return new Date(atMs).toLocaleDateString('en', { month: 'long', year: 'numeric' });
}
