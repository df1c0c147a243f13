/** A button that opens a small panel. Escape, a click elsewhere and leaving it by keyboard close it. */
import type { ComponentChildren } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { type IconName, icon } from './icons.ts';
import { div, span, tag } from './tags.ts';

interface MenuProps {
  readonly picture: IconName;
  /** The current choice. */
  readonly words: string;
  readonly label: string;
  readonly isChosen: boolean;
  draw(close: () => void): ComponentChildren;
}

export function Menu({ picture, words, label, isChosen, draw }: MenuProps) {
  const ref = useRef<HTMLDetailsElement>(null);
  const [isOpen, setOpen] = useState(false);
  useEffect(() => {
    const gone = new AbortController();
    const leave = ({ target }: Event) =>
      ref.current?.contains(target as Node) || ref.current?.removeAttribute('open');
    for (const type of ['pointerdown', 'focusin']) addEventListener(type, leave, { signal: gone.signal });
    return () => gone.abort();
  }, []);

  function close(): void {
    ref.current!.open = false;
    ref.current!.querySelector('summary')!.focus();
  }

  const onKeyDown = ({ key }: KeyboardEvent) => key === 'Escape' && close();
  return tag('details')(
    { ref, class: 'menu', onKeyDown, onToggle: () => setOpen(ref.current!.open) },
    tag('summary')(
      { class: isChosen ? 'tool chosen' : 'tool', title: words },
      icon(picture),
      span('cut', words),
    ),
    isOpen && div({ class: 'popup', role: 'group', 'aria-label': label, tabIndex: -1 }, draw(close)),
  );
}
