/** Parts with a state of their own. */
import { type ComponentChildren, h } from 'preact';
import { useEffect, useErrorBoundary, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { iconButton } from './icons.ts';
import { button, div, failure, tag } from './tags.ts';

interface WithChildren {
  readonly children?: ComponentChildren;
}

interface ActFormProps extends WithChildren {
  /** The button labels, by the value that `onSend` receives. Only the first button validates the fields. */
  readonly buttons: Readonly<Record<string, string>>;
  readonly isQuiet?: boolean;
  /** Every button validates the fields. */
  readonly isAlwaysChecked?: boolean;
  /** Under this name, what was typed outlives a change of view. */
  readonly draft?: string;
  /** Empties the fields once they are sent. */
  readonly isCleared?: boolean;
  /** Replaces the buttons, when the form can no longer be sent. A refusal stays visible. */
  readonly receipt?: string | undefined;
  onSend(pressed: string, fields: FormData): Promise<unknown>;
}

export const drafts = new Map<string, Readonly<Record<string, unknown>>>();

/** A form that cannot be sent twice at once, and keeps what was typed when the node refuses. */
export function ActForm({
  buttons,
  isQuiet,
  isAlwaysChecked,
  isCleared,
  receipt,
  draft = '',
  onSend,
  children,
}: ActFormProps) {
  const ref = useRef<HTMLFormElement>(null);
  useLayoutEffect(() => {
    const form = ref.current!;
    const kept = drafts.get(draft);
    for (const field of kept === undefined
      ? []
      : form.querySelectorAll<HTMLInputElement>('[name]:not([name=choice])')) {
      if (field.type === 'checkbox' || field.type === 'radio') {
        field.checked = kept![field.name] === field.value;
      } else {
        field.value = String(kept![field.name] ?? '');
      }
    }
    return () => passFocusOn(form);
  }, []);
  const onInput = () => draft !== '' && drafts.set(draft, Object.fromEntries(new FormData(ref.current!)));
  const [{ isBusy, error }, setState] = useState<{ isBusy?: boolean; error?: string }>({});
  function onSubmit(event: SubmitEvent): void {
    event.preventDefault();
    if (isBusy || receipt !== undefined) return;
    const submitter = event.submitter as HTMLButtonElement | null;
    const blank = submitter?.formNoValidate ? undefined : findBlank(ref.current!);
    if (blank !== undefined) return setState({ error: `Fill in “${blank}”.` });

    setState({ isBusy: true });
    const pressed = submitter?.value ?? '';
    onSend(pressed, new FormData(event.currentTarget as HTMLFormElement)).then(
      () => {
        drafts.delete(draft);
        if (isCleared) ref.current?.reset();
        setState({});
      },
      ({ message }: Error) => setState({ error: message }),
    );
  }
  const row = Object.entries(buttons).map(([value, words], at) =>
    tag('button')(
      {
        value,
        class: at === 0 && !isQuiet ? 'primary' : '',
        formNoValidate: at > 0 && !isAlwaysChecked,
        'aria-disabled': isBusy,
        // The second click of a double click may hit a form that has only just moved under the pointer.
        onClick: (event: MouseEvent) => event.detail > 1 && event.preventDefault(),
      },
      words,
    ),
  );
  return tag('form')(
    { ref, onSubmit, onInput },
    children,
    receipt === undefined
      ? div('row', row, isBusy && div({ class: 'quiet', role: 'status' }, 'Sending…'))
      : div({ class: 'row', role: 'status' }, receipt),
    failure(error),
  );
}

/** When an element disappears with the focus, the main content gets it. That is inert until a dialog has gone. */
function passFocusOn(leaving: Element): void {
  if (!leaving.contains(document.activeElement)) return;
  queueMicrotask(() => {
    if (document.activeElement === document.body) {
      document.querySelector('main')?.focus({ preventScroll: true });
    }
  });
}

/** Returns the label of a required field with only spaces, which a browser takes as filled in. */
function findBlank(form: HTMLFormElement): string | undefined {
  const blank = [...form.querySelectorAll<HTMLInputElement>('[required]')].find(
    ({ value }) => value.trim() === '',
  );
  return blank?.labels?.[0]?.firstElementChild?.textContent ?? undefined;
}

interface ConfirmProps extends WithChildren {
  readonly words: string;
  readonly question: string;
  readonly look?: string;
  onConfirm(fields: FormData): Promise<unknown>;
}

/** A button whose action needs a confirmation. The children say what it does. */
export function ConfirmButton({ words, question, look, onConfirm, children }: ConfirmProps) {
  const [isOpen, setOpen] = useState(false);
  const opener = useRef<HTMLButtonElement>(null);
  useLayoutEffect(() => {
    const element = opener.current!;
    return () => (isOpen ? element.focus() : passFocusOn(element));
  }, [isOpen]);

  const onClose = () => setOpen(false);
  const onSend = async (pressed: string, fields: FormData) => {
    if (pressed === 'confirm') await onConfirm(fields);
    onClose();
  };
  return [
    tag('button')({ ref: opener, type: 'button', class: look, onClick: () => setOpen(true) }, words),
    isOpen &&
      h(
        Dialog,
        { title: question, onClose },
        h(ActForm, { buttons: { confirm: words, back: 'Back' }, onSend }, children),
      ),
  ];
}

export const textIn = (fields: FormData, name: string) => String(fields.get(name) ?? '').trim() || undefined;
export const numberIn = (fields: FormData, name: string) =>
  textIn(fields, name) === undefined ? undefined : Number(fields.get(name));

export function Dialog({
  title,
  tools,
  onClose,
  children,
}: WithChildren & { readonly title: string; readonly tools?: ComponentChildren; onClose(): void }) {
  const ref = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => ref.current?.showModal(), []);
  return tag('dialog')(
    { ref, onClose, class: 'card', 'aria-label': title },
    div(
      'row',
      tag('h2')('grow', title),
      tools,
      iconButton('close', 'Close', () => ref.current?.close()),
    ),
    children,
  );
}

/** Pictures are drawn at their real width, so that their words stay readable on a phone. */
export function AtWidth({ draw }: { draw(width: number): ComponentChildren }) {
  const ref = useRef<HTMLDivElement>(null);
  const [width, setWidth] = useState(0);
  useEffect(() => {
    const observer = new ResizeObserver(([entry]) => {
      const seen = Math.floor(entry!.contentRect.width);
      // A window has no width for a moment while it is printed or photographed.
      if (seen > 100) setTimeout(setWidth, 0, seen);
    });
    observer.observe(ref.current!);
    return () => observer.disconnect();
  }, []);
  return div({ ref }, width > 0 && draw(width));
}

/** Returns the first `step` items, and a button that shows more. */
export function useFirst<Item>(all: readonly Item[], step: number) {
  const [count, setCount] = useState(step);
  const more =
    all.length > count &&
    button(`Show more (${all.length - count} left)`, () => setCount(count + step), 'slight');
  return [all.slice(0, count), more] as const;
}

/** An error boundary, so that malformed agent content breaks one view and not the whole UI. */
export function Contained({ children }: WithChildren) {
  const [error] = useErrorBoundary();
  return error ? failure(`This cannot be shown: ${String(error)}`) : children;
}
