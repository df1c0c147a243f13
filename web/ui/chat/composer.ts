/** The box in which a question is written, with its attachments and the choice of folders and of a vote. */
import { h } from 'preact';
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import type { AskOptions } from '../../../protocol/job/ask-options.ts';
import { ScopePickers } from '../explore/scope-pickers.ts';
import { counted } from '../parts/format.ts';
import { icon, iconButton } from '../parts/icons.ts';
import { Menu } from '../parts/menu.ts';
import { button, checkable, div, failure, loading, para, small, span, tag } from '../parts/tags.ts';
import { uploadFiles, useDroppedFiles } from '../parts/upload.ts';
import { actInChat, useFolders } from './chat-calls.ts';

interface ComposerProps {
  /** Absent before the first question. */
  readonly chat: string | undefined;
  readonly placeholder: string;
  readonly isRunning: boolean;
  /** The id of a skill's question, which the box then answers. */
  readonly openQuestion?: string | undefined;
  /** The folders of the latest question. */
  readonly folders: readonly string[] | undefined;
  /** The options of the latest question. */
  readonly askOptions?: AskOptions | undefined;
}

/** The vote that the button turns on. */
const usualVote: AskOptions['vote'] = 'auto';

/** Unsent questions outlive a change of view and a reload. */
const draftKey = (chat = 'new') => `ampmesh-draft-${chat}`;
/** On a touch screen, Enter makes a new line, and focus would open the keyboard over the answer. */
const hasKeyboard = () => matchMedia('(pointer: fine), (pointer: none)').matches;

export function Composer({
  chat,
  placeholder,
  isRunning,
  openQuestion,
  folders: earlier,
  askOptions,
}: ComposerProps) {
  const field = useRef<HTMLTextAreaElement>(null);
  const picker = useRef<HTMLInputElement>(null);
  const [text, setText] = useState(sessionStorage.getItem(draftKey(chat)) ?? '');
  const [files, setFiles] = useState<readonly File[]>([]);
  const [chosen, setChosen] = useState<readonly string[]>();
  const [changed, setOptions] = useState<AskOptions>();
  const options = changed ?? askOptions ?? {};
  const [{ isBusy, error }, setState] = useState<{ isBusy?: boolean; error?: string }>({});
  const add = (more: readonly File[]) => setFiles((old) => [...old, ...more]);
  const isOver = useDroppedFiles(add);
  const folders = chosen ?? earlier ?? [];
  const fail = ({ message }: Error) => setState({ error: message });
  useEffect(() => void (hasKeyboard() && field.current?.focus()), [openQuestion]);
  useLayoutEffect(() => {
    field.current!.style.height = 'auto';
    field.current!.style.height = `${field.current!.scrollHeight}px`;
    sessionStorage.setItem(draftKey(chat), text);
  }, [text]);

  async function reply(question: string): Promise<void> {
    if (text.trim() === '' || isBusy) return;
    setState({ isBusy: true });
    await actInChat({ act: 'reply', chat: chat!, question, text });
    setText('');
    setState({});
  }

  async function send(): Promise<void> {
    if (openQuestion !== undefined) return reply(openQuestion);
    const question = field.current!.value.trim() || (files.length > 0 ? 'Describe the attached files.' : '');
    if (question === '' || isBusy || isRunning) return;
    setState({ isBusy: true });
    const limits = { ...options, ...(folders.length > 0 && { folders: [...folders] }) };
    const asked = await actInChat({ act: 'ask', chat, question, files: await uploadFiles(files), ...limits });
    sessionStorage.removeItem(draftKey(chat));
    setText('');
    setFiles([]);
    setState({});
    location.assign(`#/chat/${asked.chat}`);
  }

  function onSubmit(event: Event): void {
    event.preventDefault();
    send().catch(fail);
  }

  function stop(): void {
    field.current?.focus();
    actInChat({ act: 'stop', chat: chat! }).catch(fail);
  }

  function onKeyDown(event: KeyboardEvent): void {
    if (event.key === 'Enter' && !event.shiftKey && !event.isComposing && hasKeyboard()) onSubmit(event);
    if (event.key === 'Escape' && isRunning) stop();
  }

  function onPaste(event: ClipboardEvent): void {
    // Office programs put a picture beside copied text.
    if (!event.clipboardData?.types.includes('text/plain')) add([...(event.clipboardData?.files ?? [])]);
  }

  function onPicked(): void {
    add([...picker.current!.files!]);
    picker.current!.value = '';
  }

  const isEmpty = text.trim() === '' && files.length === 0;
  return tag('form')(
    { class: 'composer', onSubmit },
    isOver && div('drop-cover', icon('file'), 'Drop files to attach them'),
    files.length > 0 &&
      div(
        'chips',
        files.map((file) =>
          span(
            'chip',
            icon('file'),
            span('cut', file.name),
            iconButton('close', `Remove ${file.name}`, () =>
              setFiles(files.filter((candidate) => candidate !== file)),
            ),
          ),
        ),
      ),
    tag('textarea')({
      ref: field,
      rows: 1,
      value: text,
      placeholder,
      'aria-label': 'Your question',
      dir: 'auto',
      onKeyDown,
      onPaste,
      onInput: () => setText(field.current!.value),
    }),
    div(
      'bar',
      tag('input')({ ref: picker, type: 'file', multiple: true, hidden: true, onChange: onPicked }),
      iconButton('plus', 'Attach files', () => picker.current!.click()),
      h(FolderChoice, { chosen: folders, onChoose: setChosen }),
      h(ScopePickers, { scope: options, onChange: (change) => setOptions({ ...options, ...change }) }),
      tag('button')(
        {
          type: 'button',
          class: options.vote === undefined ? 'tool' : 'tool chosen',
          title: 'Several AI agents answer independently, and then vote',
          'aria-pressed': options.vote !== undefined,
          onClick: () => setOptions({ ...options, vote: options.vote === undefined ? usualVote : undefined }),
        },
        'Vote',
      ),
      span(
        'grow',
        isBusy && files.length > 0 && small('Uploading…'),
        isRunning && !isEmpty && !openQuestion && small('You can send this when the answer has ended.'),
      ),
      isRunning && (isEmpty || !openQuestion)
        ? iconButton('stop', 'Stop', stop, { class: 'send' })
        : tag('button')(
            { class: 'send', title: 'Send', 'aria-label': 'Send', disabled: isEmpty || isBusy },
            icon('up'),
          ),
    ),
    failure(error),
  );
}

interface FolderProps {
  readonly chosen: readonly string[];
  onChoose(names: readonly string[]): void;
}

function FolderChoice(props: FolderProps) {
  const { chosen } = props;
  return h(Menu, {
    picture: 'folder',
    words: chosen.length > 2 ? counted(chosen.length, 'folder') : chosen.join(', ') || 'All folders',
    label: 'Folders to use',
    isChosen: chosen.length > 0,
    draw: () => h(FolderPanel, props),
  });
}

function FolderPanel({ chosen, onChoose }: FolderProps) {
  const { value: folders, error } = useFolders();
  const names = [...new Set([...(folders ?? []).map(({ name }) => name), ...chosen])];
  const toggle = (name: string) =>
    onChoose(chosen.includes(name) ? chosen.filter((other) => other !== name) : [...chosen, name]);
  return [
    para(
      '',
      small(
        folders?.length === 0 ? 'Nobody shares a folder with you yet.' : 'Answer only from these folders',
      ),
    ),
    folders === undefined && loading(error),
    names.map((name) =>
      checkable(name, { type: 'checkbox', checked: chosen.includes(name), onChange: () => toggle(name) }),
    ),
    chosen.length > 0 && button('Use all folders', () => onChoose([]), 'slight'),
  ];
}
