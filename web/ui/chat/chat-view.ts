/** The chat: an empty page with the question box, or one conversation with its open source. */
import { h } from 'preact';
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import type { Evidence } from '../../../protocol/job/messages.ts';
import type { ShownNow } from '../../../server/web-api/browser/api-types.ts';
import type { Chat, ChatTurn } from '../../../server/web-api/browser/chat-types.ts';
import { saveAs } from '../parts/agent-files.ts';
import { counted } from '../parts/format.ts';
import { CopyButton, icon, iconButton, labelledButton } from '../parts/icons.ts';
import { div, failure, h1, pageLink, para, small } from '../parts/tags.ts';
import { actInChat, useChat, useFolders } from './chat-calls.ts';
import { Composer } from './composer.ts';
import { SourcePanel } from './source-panel.ts';
import { toHtml } from './to-html.ts';
import { TurnView } from './turn-view.ts';

/** Within this distance of the end, the view follows a growing answer. */
const followPx = 80;

export function NewChat({ now }: { readonly now: ShownNow }) {
  const { value: folders } = useFolders();
  const [error, setError] = useState<string>();
  const fileCount = folders?.reduce((sum, folder) => sum + (folder.fileCount ?? 0), 0) ?? 0;
  const examples = (folders ?? []).filter(({ example, isPrivate }) => example && !isPrivate).slice(0, 3);
  const isAsking = useRef(false);

  function ask(question: string): void {
    if (isAsking.current) return;
    isAsking.current = true;
    actInChat({ act: 'ask', question }).then(
      ({ chat }) => location.assign(`#/chat/${chat}`),
      ({ message }: Error) => {
        isAsking.current = false;
        setError(message);
      },
    );
  }

  function describeSources() {
    if (folders === undefined) return '\u00a0';
    if (folders.length === 0) {
      return [`No folder is shared with you in ${now.mesh} yet. `, pageLink('shared', 'See what is shared')];
    }

    const counts = `${counted(fileCount, 'file')} in ${counted(folders.length, 'shared folder')}`;
    return ['Answers cite ', pageLink('shared', counts), '.'];
  }

  return div(
    'welcome',
    h1('', icon('logo'), 'What do you want to know?'),
    para('quiet', describeSources()),
    h(Composer, { chat: undefined, placeholder: 'Ask a question', isRunning: false, folders: undefined }),
    failure(error),
    div(
      'examples',
      now.hasLlm
        ? examples.map(({ example }) =>
            labelledButton('spark', `Summarise “${example}”`, () => ask(`Summarise “${example}”`)),
          )
        : small('No AI model is shared, so answers quote the passages that match your question.'),
    ),
  );
}

export function ChatView({ now, id }: { readonly now: ShownNow; readonly id: string }) {
  const { value: chat, error } = useChat(id);
  const [source, setSource] = useOpenSource();
  const scroller = useRef<HTMLDivElement>(null);
  const [isAtEnd, setAtEnd] = useState(true);
  const turns = chat?.turns ?? [];
  const last = turns.at(-1);
  const toEnd = () => scroller.current?.scrollTo({ top: scroller.current.scrollHeight });
  useLayoutEffect(
    () => void (isAtEnd && toEnd()),
    [last?.draft, last?.state, last?.steps.length, last?.questions?.length, now.waitingCount],
  );
  useLayoutEffect(toEnd, [turns.length]);
  useEffect(() => {
    if (chat !== undefined) document.title = `${chat.title} · ampmesh`;
    return () => void Object.assign(document, { title: 'ampmesh' });
  }, [chat?.title]);
  function onScroll(): void {
    const { scrollHeight, scrollTop, clientHeight } = scroller.current!;
    setAtEnd(scrollHeight - scrollTop - clientHeight < followPx);
  }
  if (chat === undefined && error !== undefined) {
    return div('welcome', failure(error), pageLink('chat', 'Start a new chat'));
  }
  const groups = groupVersions(turns);
  return div(
    'chat',
    div(
      'conversation',
      div(
        'chat-head',
        h1('cut grow', chat?.title ?? 'Loading…'),
        chat && [
          h(CopyButton, {
            text: toMarkdown(chat),
            html: () => toHtml(scroller.current!),
            words: 'Copy the conversation, to send it to a colleague',
          }),
          iconButton('download', 'Save as a text file', () => saveAs(`${chat.title}.md`, toMarkdown(chat))),
        ],
      ),
      div(
        { class: 'turns', ref: scroller, onScroll },
        groups.map((versions) =>
          h(TurnView, {
            key: versions.at(-1)!.id,
            now,
            chat: id,
            versions,
            isLast: versions === groups.at(-1),
            onOpen: (opened, claim, label) => setSource({ source: opened, claim, label }),
          }),
        ),
      ),
      div(
        'chat-foot',
        !isAtEnd && iconButton('down', 'Go to the end', toEnd, { class: 'tool to-end' }),
        failure(error),
        h(Composer, {
          chat: id,
          placeholder:
            last?.answer?.needsInput || last?.questions?.length ? 'Write your reply' : 'Ask a follow-up',
          isRunning: last?.state === 'running',
          openQuestion: last?.questions?.[0]?.id,
          folders: last?.folders,
          askOptions: last?.askOptions,
        }),
        div('hint', small('AI can be wrong. Click a number to check its source.')),
      ),
    ),
    source &&
      h(SourcePanel, {
        key: `${source.source.place} ${source.source.text}`,
        ...source,
        onClose: () => setSource(undefined),
      }),
  );
}

/** The open source is a step in the browser's history, so that Back closes it, and stays in the conversation. */
function useOpenSource() {
  const [source, setSource] = useState<{ source: Evidence; claim: string; label: string | undefined }>();
  useEffect(() => {
    const close = () => setSource(undefined);
    addEventListener('popstate', close);
    return () => removeEventListener('popstate', close);
  }, []);

  function change(next: typeof source): void {
    if (next === undefined && history.state === 'source') history.back();
    else if (next !== undefined && history.state !== 'source') history.pushState('source', '');
    setSource(next);
  }

  return [source, change] as const;
}

/** Each question with the versions that replaced it. */
function groupVersions(turns: readonly ChatTurn[]): readonly ChatTurn[][] {
  const groups: ChatTurn[][] = [];
  for (const turn of turns) {
    if (turn.isRevision && groups.length > 0) groups.at(-1)!.push(turn);
    else groups.push([turn]);
  }
  return groups;
}

function toMarkdown({ title, turns }: Chat): string {
  const latest = groupVersions(turns).map((versions) => versions.at(-1)!);
  const parts = latest.flatMap(({ question, answer, state }) => [
    `## ${question}`,
    answer?.text ?? `(${state})`,
    ...(answer?.open ?? []),
  ]);
  return `${[`# ${title}`, ...parts].join('\n\n')}\n`;
}
